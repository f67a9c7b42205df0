# shellcheck shell=bash
# The functions that the scripts of a failoverCase use on the nodes.

# --- Preparing a machine.

rename_nic() {
	ip link set "$1" down
	ip link set "$1" name "$2" up
}

# fresh_machine undoes what an earlier case has left in the network namespace, which outlives a boot.
fresh_machine() {
	[ ! -e /sys/class/net/eth1 ] || rename_nic eth1 link1
	ip -4 address flush dev link1 secondary
	ln -s /bin/false /usr/sbin/modprobe # the agent Filesystem insists on one, and a container must load no module
	mkdir -p "$SHARED"
	echo welcome | tee "$SHARED/index.html" >/var/www/html/index.html
}

# unit NAME SETTING... installs a systemd service.
unit() {
	printf '%s\n' '[Service]' "${@:2}" >"/etc/systemd/system/$1.service"
	systemctl daemon-reload
}

# haproxy_with_tls gives all nodes the same configuration and the same certificate.
haproxy_with_tls() {
	openssl req -x509 -newkey ed25519 -nodes -subj /CN=site -keyout - >"$SHARED/$HOSTNAME.pem"
	ln "$SHARED/$HOSTNAME.pem" "$SHARED/site.pem" || true # the first node wins
	cp "$SHARED/site.pem" /etc/ssl/private/
	cat >>/etc/haproxy/haproxy.cfg <<-END
		frontend site
		  bind :443 ssl crt /etc/ssl/private/site.pem
		  http-request return status 200 content-type text/plain string welcome
	END
}

haproxy_on_shared_storage() {
	haproxy_with_tls
	mkdir /srv/proxy
	[ "$HOSTNAME" != "$ACTIVE" ] || cp /etc/haproxy/haproxy.cfg "$SHARED/"
	unit proxy Type=notify RuntimeDirectory=haproxy 'ExecStart=/usr/sbin/haproxy -Ws -f /srv/proxy/haproxy.cfg'
}

redis_listens() {
	printf '%s\n' 'bind 0.0.0.0' 'protected-mode no' 'repl-diskless-sync-delay 0' >>/etc/redis/redis.conf
}

# --- Writing the CIB, before Pacemaker starts.

begin_cib() {
	cibadmin --empty >/root/cib.xml
	CIB_file=/root/cib.xml crm_attribute --type crm_config --name dc-deadtime --update 2s
}

# conf adds a line in the language of "crm configure".
conf() { echo "$*" >>/root/cib.crm; }

pcs() { command pcs -f /root/cib.xml "$@"; }

end_cib() {
	conf location home vip 1000: "$ACTIVE"
	CIB_file=/root/cib.xml crm --force configure load update /root/cib.crm
	cp /root/cib.xml "$SHARED/"
}

start_pacemaker() {
	install -o hacluster -g haclient -m 600 "$SHARED/cib.xml" /var/lib/pacemaker/cib/
	systemctl start pacemaker
}

# bmc prints the address of a node's BMC.
bmc() {
	local variable=BMC_$1
	echo "${!variable}"
}

# ipmi NODE PARAMETER... adds the node's fence device. PLACE is the device's score on that node.
ipmi() {
	conf primitive "ipmi-$1" stonith:fence_ipmilan params "ip=$(bmc "${BMC_OF:-$1}")" "$BMC_LOGIN" lanplus=1 cipher=3 \
		"pcmk_host_list=${HOST_LIST:-$1}" "${@:2}" op monitor "interval=${INTERVAL:-60s}"
	conf location "ipmi-$1-place" "ipmi-$1" "${PLACE:--inf}:" "$1"
}

ipmi_for_all() {
	local node
	for node in $MEMBERS; do
		ipmi "$node"
	done
}

kdump() {
	conf primitive "kdump-$1" stonith:fence_kdump params "nodename=$1" "pcmk_host_list=$1" pcmk_host_check=static-list \
		pcmk_reboot_action=off pcmk_monitor_action=metadata pcmk_reboot_retries=1 timeout=3
}

vip() { conf primitive vip IPaddr2 params "ip=$VIP" cidr_netmask=24 "$@" op monitor interval=10s; }

# web_group takes further parameters of the address.
web_group() {
	vip "$@"
	conf primitive web systemd:nginx op monitor interval=10s
	conf group site vip web
}

shared_haproxy_group() {
	vip
	conf primitive data Filesystem params "device=$SHARED" directory=/srv/proxy fstype=none options=bind
	conf primitive proxy systemd:proxy op monitor interval=10s
	conf group site data vip proxy
}

# redis_clone takes further meta attributes of the clone.
redis_clone() {
	vip
	conf primitive redis redis op monitor interval=20s role=Promoted timeout=60s op monitor interval=45s timeout=60s
	conf clone redis-clone redis meta promotable=true "$@"
	conf location primary-home redis-clone role=Promoted 5000: "$ACTIVE"
	conf colocation together inf: vip redis-clone:Promoted
	conf order promote-first Mandatory: redis-clone:promote vip:start
}

website_from_scratch() {
	pcs resource create vip ocf:heartbeat:IPaddr2 "ip=$VIP" cidr_netmask=24 op monitor interval=30s
	pcs resource defaults update resource-stickiness=100
	pcs resource create WebSite ocf:heartbeat:apache configfile=/etc/apache2/apache2.conf \
		statusurl=http://localhost/server-status op monitor interval=1min
	pcs resource op defaults update timeout=240s
	pcs constraint colocation add WebSite with vip INFINITY
	pcs constraint order vip 'then' WebSite
}

# --- Clients.

get() { curl --silent --show-error --fail --max-time 1 "$@" | grep welcome; }

redis_has_order() { timeout 2 redis-cli -h "$VIP" get order | grep paid; }

# --- Conditions.

is_idle() {
	local dc
	dc=$(crmadmin --timeout 2s --quiet --dc_lookup 2>&1) &&
		crmadmin --timeout 2s --status "$dc" 2>&1 | grep S_IDLE
}

# has_reacted succeeds when Pacemaker has missed the crashed node, and either has nothing left to do or has failed to fence it.
has_reacted() {
	local state
	state=$(timeout 5 crm_mon --output-as=xml --fence-history=3)
	grep "<node name=\"$ACTIVE\".* online=\"false\"" <<<"$state"
	grep '<fence_event.* status="failed"' <<<"$state" || is_idle
}
