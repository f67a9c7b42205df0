//go:build linux && node

package pacemaker

// failedFailovers are clusters whose service does not survive the crash of $ACTIVE. A source that begins with "derived from"
// describes the mechanism or a related failure, but not this very set-up.
var failedFailovers = []failoverCase{
	// Fencing.
	{
		name:      "host-list-has-other-names",
		source:    "derived from https://github.com/ClusterLabs/PAF/issues/80 and Red Hat's solution 2619961",
		configure: `web_group; ipmi $STANDBY; HOST_LIST=$ACTIVE.example.com ipmi $ACTIVE`,
	},
	{
		name:      "bmc-login-may-not-switch",
		source:    "derived from ipmipower(8), on the privileges that power commands need",
		configure: `web_group; ipmi $STANDBY; ipmi $ACTIVE privlvl=user pcmk_reboot_timeout=10s`,
	},
	{
		name:      "agent-delay-exceeds-timeout",
		source:    "derived from https://github.com/ClusterLabs/crmsh/issues/1739",
		configure: `web_group; ipmi $STANDBY; ipmi $ACTIVE delay=15; conf property stonith-timeout=10s`,
	},
	{
		name:      "kdump-is-the-only-device",
		source:    "derived from https://github.com/ClusterLabs/fence-agents/issues/1 and fence_kdump(8)",
		configure: `web_group; ipmi $STANDBY; kdump $ACTIVE`,
	},
	{
		name:      "only-the-victim-reaches-its-bmc",
		source:    "derived from https://github.com/Seagate/cortx-prvsnr/pull/718",
		configure: `web_group; ipmi $STANDBY; PLACE=100 ipmi $ACTIVE pcmk_reboot_timeout=10s`,
		standby:   `nft "table ip site { chain out { type filter hook output priority 0; ip daddr $(bmc $ACTIVE) udp dport 623 drop; }; }"`,
	},
	{
		name:      "device-has-the-wrong-bmc",
		source:    "derived from https://github.com/ClusterLabs/PAF/issues/89",
		configure: `web_group; ipmi $STANDBY; BMC_OF=$STANDBY ipmi $ACTIVE`,
	},

	// Quorum.
	{
		name:       "votes-of-a-removed-node",
		source:     "https://github.com/canonical/hotsos/issues/511",
		threeNodes: true,
		configure:  `web_group; ipmi_for_all`,
		standby:    `corosync-quorumtool -e 4`,
	},
	{
		name:      "qdevice-is-dead-on-the-standby",
		source:    "derived from https://github.com/corosync/corosync-qdevice/issues/21",
		commands:  []string{"qdevice add $THIRD"},
		prepare:   `[ $HOSTNAME != $THIRD ] || systemctl disable --now corosync`,
		configure: `web_group; ipmi_for_all`,
		standby:   `systemctl stop corosync-qdevice`,
	},
	{
		name:       "last-man-standing-of-two",
		source:     "https://github.com/corosync/corosync/issues/803",
		threeNodes: true,
		commands:   []string{"conf set quorum.last_man_standing 1 --restart --yes --accept second-quorum:last-man-standing"},
		configure:  `web_group; ipmi_for_all`,
		third:      `systemctl stop pacemaker corosync`,
		ready:      `corosync-quorumtool -s | grep 'Expected votes: *2'`,
	},

	// The target cannot run the service.
	{
		name:      "apache-config-is-broken",
		source:    "https://www.redhat.com/archives/linux-cluster/2009-April/msg00044.html (with rgmanager)",
		configure: `vip; ipmi_for_all; conf primitive web apache params configfile=/etc/apache2/apache2.conf; conf group site vip web`,
		standby:   `echo 'RewriteEngine On' >>/etc/apache2/sites-available/000-default.conf`,
	},
	{
		name:   "user-has-another-uid",
		source: "https://github.com/chef/chef-server/issues/132 (with another cluster manager)",
		prepare: `useradd --uid 20${HOSTNAME#n} shop
			[ $HOSTNAME != $ACTIVE ] || { chown -R shop $SHARED; chmod 700 $SHARED; }
			mkdir /srv/shop
			unit shop User=shop WorkingDirectory=/srv/shop 'ExecStart=/usr/bin/python3 -m http.server 8080'`,
		configure: `vip; ipmi_for_all
			conf primitive data Filesystem params device=$SHARED directory=/srv/shop fstype=none options=bind
			conf primitive shop systemd:shop op monitor interval=10s
			conf group site data vip shop`,
		client: `get http://$VIP:8080/`,
	},
	{
		name:      "nic-has-another-name",
		source:    "https://github.com/ClusterLabs/pcs/issues/144",
		prepare:   `[ $HOSTNAME != $STANDBY ] || rename_nic link1 eth1`,
		configure: `web_group nic=link1; ipmi_for_all`,
	},
	{
		name:      "nic-has-no-carrier",
		source:    "derived from https://github.com/ClusterLabs/resource-agents/issues/2047",
		configure: `web_group nic=link1; ipmi_for_all`,
		unplugged: true,
	},
	{
		name:      "certificate-was-not-copied",
		source:    "derived from https://github.com/Juniper/contrail-charms/issues/72",
		prepare:   `haproxy_with_tls; [ $HOSTNAME != $STANDBY ] || rm /etc/ssl/private/site.pem`,
		configure: `vip; ipmi_for_all; conf primitive proxy systemd:haproxy op monitor interval=10s; conf group site vip proxy`,
		client:    `get --insecure https://$VIP/`,
	},
	{
		name:    "storage-has-another-path",
		source:  "derived from https://github.com/LINBIT/drbd/issues/64",
		prepare: `if [ $HOSTNAME = $ACTIVE ]; then ln -s $SHARED /srv/disk-a; else ln -s $SHARED /srv/disk-b; fi`,
		configure: `vip; ipmi_for_all
			conf primitive data Filesystem params device=/srv/disk-a directory=/var/www/html fstype=none options=bind
			conf primitive web systemd:nginx op monitor interval=10s
			conf group site data vip web`,
	},
	{
		name:      "redis-never-replicated",
		source:    "derived from https://github.com/ClusterLabs/resource-agents/issues/1319",
		prepare:   `redis_listens`,
		configure: `redis_clone; ipmi_for_all`,
		ready:     `redis-cli -h $VIP set order paid | grep OK`,
		client:    `redis_has_order`,

		firstFinding: "redis",
	},

	// Constraints and attributes.
	{
		name:   "service-starts-before-its-address",
		source: "https://github.com/inverse-inc/packetfence/issues/2834 (with MariaDB)",
		prepare: `echo "server { listen $VIP:80; root /var/www/html; }" >/etc/nginx/sites-available/default
			[ $HOSTNAME != $ACTIVE ] || { ip address add $VIP/24 dev link1; systemctl start nginx; }`,
		configure: `vip; ipmi_for_all; conf primitive web systemd:nginx op monitor interval=10s; conf group site web vip`,
	},
	{
		name:      "ban-is-left-from-a-move",
		source:    "https://lists.clusterlabs.org/pipermail/users/2016-March/018855.html",
		configure: `web_group; ipmi_for_all`,
		standby:   `crm_resource --ban --resource site --node $STANDBY`,
		reason:    "left over from a manual move or ban",
	},
	{
		name:   "ping-target-is-the-victim",
		source: "derived from Red Hat, Moving Resources Due to Connectivity Changes",
		configure: `web_group; ipmi_for_all
			conf primitive ping ocf:pacemaker:ping params host_list=$ACTIVE dampen=1s attempts=1 timeout=1 op monitor interval=3s
			conf clone ping-clone ping
			conf location connected site rule -inf: not_defined pingd or pingd lt 1`,
		noticed: `crm_attribute --quiet --query --lifetime reboot --name pingd | grep -x 0`,
	},
	{
		name:   "standby-runs-a-rival",
		source: "derived from https://github.com/ClusterLabs/pcs/issues/117",
		configure: `web_group; ipmi_for_all
			conf primitive cache systemd:haproxy op monitor interval=10s
			conf location cache-home cache inf: $STANDBY
			conf colocation apart -inf: site cache`,
		reason: "constraint apart prevents the resource from running alongside cache",
	},
	{
		name:      "shared-config-names-a-local-file",
		source:    "a variant of certificate-was-not-copied",
		prepare:   `haproxy_on_shared_storage; [ $HOSTNAME != $STANDBY ] || rm /etc/ssl/private/site.pem`,
		configure: `shared_haproxy_group; ipmi_for_all`,
		client:    `get --insecure https://$VIP/`,
		reason:    "/etc/ssl/private/site.pem is missing",
	},
	{
		name:   "path-has-a-space",
		source: "a variant of certificate-was-not-copied",
		prepare: `mkdir '/srv/our site'; sed -i 's|root /var/www/html|root "/srv/our site"|' /etc/nginx/sites-available/default
			[ $HOSTNAME = $STANDBY ] || cp /var/www/html/index.html '/srv/our site'`,
		configure: `web_group; ipmi_for_all`,
		reason:    "/srv/our site",
	},
	{
		name:      "disk-is-full",
		source:    "no report",
		prepare:   `mount -t tmpfs -o nr_inodes=9 logs /var/log/nginx; [ $HOSTNAME != $STANDBY ] || touch /var/log/nginx/{1..8}`,
		configure: `web_group; ipmi_for_all`,
		reason:    "/var/log/nginx is full",
	},
}

// soundClusters follow the guides, with Debian's paths and the lab's BMCs. A bind mount stands in for a shared disk.
var soundClusters = []failoverCase{
	{
		name:      "apache-with-pcs",
		source:    "Clusters from Scratch, Add Apache HTTP Server as a Cluster Service",
		configure: `ipmi_for_all; website_from_scratch`,
	},
	{
		name:    "apache-on-a-file-system",
		source:  "Clusters from Scratch, the chapter on shared storage, without DRBD",
		prepare: `rm /var/www/html/*`,
		configure: `ipmi_for_all; website_from_scratch
			pcs resource create WebFS ocf:heartbeat:Filesystem device=$SHARED directory=/var/www/html fstype=none options=bind
			pcs constraint location WebFS prefers $ACTIVE=1000
			pcs constraint colocation add WebSite with WebFS
			pcs constraint order WebFS then WebSite`,
	},
	{
		name:   "nginx-follows-the-gateway",
		source: "Red Hat, Moving Resources Due to Connectivity Changes",
		configure: `ipmi_for_all
			pcs resource create vip ocf:heartbeat:IPaddr2 ip=$VIP cidr_netmask=24 --group site
			pcs resource create Webserver ocf:heartbeat:nginx configfile=/etc/nginx/nginx.conf op monitor interval=10s --group site
			pcs resource create ping ocf:pacemaker:ping dampen=5s multiplier=1000 host_list=$THIRD clone
			pcs constraint location Webserver rule score=-INFINITY pingd lt 1 or not_defined pingd`,
		ready: `cibadmin --query --scope status | grep -c 'name="pingd" value="1000"' | grep -x 2; get http://$VIP/`,
	},
	{
		name:      "group-with-a-unit",
		source:    "SUSE's Administration Guide, Creating resource groups",
		configure: `web_group; ipmi_for_all; conf op_defaults timeout=60`,
	},
	{
		name:      "haproxy-on-shared-storage",
		source:    "shared-config-names-a-local-file, repaired",
		prepare:   `haproxy_on_shared_storage`,
		configure: `shared_haproxy_group; ipmi_for_all`,
		client:    `get --insecure https://$VIP/`,
	},
	{
		name:   "kdump-then-ipmi",
		source: "SUSE's Administration Guide, Fencing and STONITH",
		configure: `web_group; ipmi_for_all; kdump $ACTIVE; kdump $STANDBY
			conf fencing_topology $ACTIVE: kdump-$ACTIVE ipmi-$ACTIVE $STANDBY: kdump-$STANDBY ipmi-$STANDBY`,
	},
	{
		name:      "two-nodes-and-qdevice",
		source:    "SUSE's Administration Guide, QDevice and QNetd",
		commands:  []string{"qdevice add $THIRD"},
		prepare:   `[ $HOSTNAME != $THIRD ] || systemctl disable --now corosync`,
		configure: `web_group; ipmi_for_all`,
	},
	{
		name:    "haproxy-with-a-fence-delay",
		source:  "derived from Ubuntu Server, Pacemaker resource agents, and LINBIT, 2-node Pacemaker Clusters",
		prepare: `haproxy_with_tls`,
		configure: `vip; ipmi $ACTIVE pcmk_delay_base=5s; ipmi $STANDBY
			conf primitive proxy systemd:haproxy op monitor interval=10s
			conf colocation together inf: proxy vip
			conf order address-first Mandatory: vip proxy`,
		client: `get --insecure https://$VIP/`,
	},
	{
		name:      "promotable-redis",
		source:    "SUSE's Administration Guide, Creating promotable clones, with the agent for Redis",
		prepare:   `redis_listens`,
		configure: `redis_clone notify=true; ipmi_for_all`,
		ready:     `redis-cli -h $VIP set order paid; redis-cli get order | grep paid`,
		client:    `redis_has_order`,
	},
	{
		name:       "template-and-utilization",
		source:     "SUSE's Administration Guide, Creating resource templates, and Placing resources based on their load impact",
		threeNodes: true,
		configure: `vip; ipmi_for_all
			conf node 1: $ACTIVE utilization hv_memory=4000
			conf node 2: $STANDBY utilization hv_memory=4000
			conf node 3: $THIRD utilization hv_memory=2000
			conf property placement-strategy=balanced
			conf rsc_template server ocf:heartbeat:apache params configfile=/etc/apache2/apache2.conf op monitor interval=15s timeout=60s
			conf primitive web @server utilization hv_memory=3500 meta priority=10
			conf group site vip web`,
	},
	{
		name:       "cloned-apache",
		source:     "SUSE's Administration Guide, Creating clone resources, and the hourly monitor of Creating STONITH resources",
		threeNodes: true,
		configure: `vip; INTERVAL=60m ipmi_for_all
			conf primitive Apache apache op monitor timeout=20s interval=10s
			conf clone cl-apache Apache
			conf colocation together inf: vip cl-apache`,
	},
}
