package failover_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/risk"
)

type places = map[string]string

func TestRisks(t *testing.T) {
	web, apache := primitive("web", "systemd:web"), primitive("web", "server", "config=/srv/web/a.conf")
	mount, galera := primitive("fs", "Filesystem", "device=/dev/drbd0", "directory=/srv/web"), in("master", primitive("db", "galera"))
	address := func(more ...string) string { return primitive("ip", "IPaddr2", append(more, "ip=198.51.100.9")...) }
	config, disk := paths("file /srv/web/a.conf f 644 root root"), paths("file /dev/drbd0 b 600 root root")
	redis := in("master", primitive("db", "redis", "port=6379"))
	noUnit := records{"units": "LoadState=not-found"}
	listens := func(on, unit string) records {
		return records{"listeners": "tcp LISTEN 0 1 " + on + ` *:* users:(("d",pid=7,fd=3))`, "owners": "/proc/7/cgroup:0::/system.slice/" + unit}
	}
	banBelowOne := func(name string) string {
		return `<rsc_location id="rule" rsc="web"><rule score="-INFINITY"><expression attribute="` + name + `" operation="lt" value="1"/></rule></rsc_location>`
	}
	pings := func(hosts, value string) scene {
		return scene{resources: web + in("clone", primitive("ping", "ping", "host_list="+hosts)), constraints: banBelowOne("pingd"),
			status: attributes("pingd=" + value), before: places{"ping": "n1 n2"}}
	}
	synchronous := func(setting, left string) scene {
		return scene{resources: in("master", primitive("db", "pgsqlms")), before: places{"db": "n1 n2- n3-"}, after: places{"db": left},
			all: records{"postgres:postgres,/usr/bin,/tmp,5432": setting}}
	}
	enforcing, automount := records{"selinux": "enforce 1\n"}, records{"mounts": "/srv autofs\n/srv/web nfs"}
	nginx, typo := records{"units": "Program=/usr/sbin/nginx\n", "paths": paths("file /usr/sbin/nginx f 755")["paths"]}, "-unknown directive in /etc/a:1"
	tests := func(resources, here, there string) scene {
		return scene{resources: resources, all: nginx, n1: records{"config-test:0": here}, n2: records{"config-test:0": there}}
	}
	sharedNginx := in("group", mount, primitive("web", "nginx", "configfile=/srv/web/a.conf"))
	const failedProbe = `<lrm_rsc_op id="web_last_0" operation="monitor" rc-code="5" op-status="0"/>`
	for name, c := range map[string]struct {
		scene
		want string // "": no risk
	}{
		"a sound unit":    {scene{resources: web}, ""},
		"a missing unit":  {scene{resources: in("group", web, primitive("z", "Dummy")), n2: noUnit}, "no cannot-fail-over [web z] web cannot start on n2"},
		"a third node":    {scene{resources: web, n2: noUnit, retried: places{"web": "n3"}}, ""},
		"an agent's word": {scene{resources: apache, n1: config, retried: places{"web": "n3"}}, "depends on how the start fails"},
		"on-fail=block": {scene{resources: strings.Replace(web, "</p", `<operations><op name="start" on-fail="block"/></operations></p`, 1),
			n2: noUnit, retried: places{"web": "n3"}}, "may not try another node"},
		"a tool times out": {scene{resources: web, n2: records{"listeners": "!"}}, "unknown not-known [web]"},
		"no CIB":           {scene{resources: web, n1: records{"cib": "!"}}, "unknown not-known"},
		"an unknown class": {scene{resources: primitive("web", "upstart:web")}, "unknown unread-setting"},

		"a missing file":        {scene{resources: apache, n1: config}, "no cannot-fail-over [web] web cannot start on n2: /srv/web/a.conf is missing"},
		"missing on both nodes": {scene{resources: apache}, ""},
		"a template": {scene{resources: strings.ReplaceAll(primitive("t", "server", "config=/srv/web/a.conf"), "primitive", "template") +
			`<primitive id="web" template="t"/>`, n1: config}, "a.conf is missing"},
		"a default": {scene{resources: primitive("web", "server"), n1: config,
			all: records{"agent:/usr/lib/ocf/resource.d/heartbeat/server": "default config /srv/web/a.conf"}}, "a.conf is missing"},
		"a value for each node": {scene{resources: strings.Replace(apache, "<instance_attributes>", `<instance_attributes><rule>
			<expression attribute="#uname" operation="eq" value="n2"/></rule><nvpair name="config" value="/etc/b"/></instance_attributes><instance_attributes>`, 1),
			n1: config, n2: paths("file /etc/b f 644 root root")}, ""},
		"a file on a mount":        {scene{resources: in("group", mount, apache), all: disk, n1: config}, ""},
		"a mount that goes astray": {scene{resources: mount + apache, after: places{"fs": "n3"}}, "(fs) would not be running on that node"},
		"a mount in no order":      {scene{resources: mount + apache}, "no constraint makes it start after resource fs"},
		"a missing disk":           {scene{resources: mount, n1: disk}, "/dev/drbd0 is missing"},
		"a provided disk":          {scene{resources: in("group", primitive("r0", "drbd"), mount), n1: disk}, ""},
		"a library": {scene{resources: primitive("web", "server", "binary=/bin/a"), all: paths("file /bin/a f 755"),
			n2: records{"libraries": "/bin/a libb.so"}}, "library libb.so"},
		"a script in a home":  {scene{resources: web, all: records{"units": "Arguments=/home/a/b"}, n1: paths("file /home/a/b f 644")}, "/home/a/b is missing"},
		"a runtime directory": {scene{resources: web, all: records{"units": "RuntimeDirectory=a\nWorkingDirectory=/run/a"}}, ""},
		"a local image": {scene{resources: primitive("web", "podman", "image=a:1"), n1: records{"podman-image:a:1": ""},
			n2: records{"podman-image:a:1": "-"}}, "image a:1 is missing"},
		"a pid file":        {scene{resources: primitive("web", "server", "pid=>/run/a/p"), n1: paths("file /run/a/p f", "file /run/a d")}, ""},
		"a log's directory": {scene{resources: primitive("web", "server", "log=>/srv/a/l"), n1: paths("file /srv/a/l f", "file /srv/a d")}, "directory /srv/a"},
		"a certificate": {scene{resources: apache, all: paths("file /srv/web/a.conf f 644", "mention /srv/web/a.conf /etc/a.pem"),
			n1: paths("file /etc/a.pem f 600")}, "/etc/a.pem is missing"},
		"another configuration": {scene{resources: apache, all: config, n1: paths("sums /srv/web/a.conf 1~2"), n2: paths("sums /srv/web/a.conf 3~4")}, "differs"},
		"only another own name": {scene{resources: apache, all: config, n1: paths("sums /srv/web/a.conf 1~2"), n2: paths("sums /srv/web/a.conf 3~2")}, ""},
		"another owner": {scene{resources: apache, n1: paths("file /srv/web/a.conf f 600 app app"), n2: paths("file /srv/web/a.conf f 600 root root")},
			"user app is missing permissions"},
		"another uid": {scene{resources: in("group", mount, web), all: records{"units": "User=app"},
			n1: records{"user:app": "uid=1(app)"}, n2: records{"user:app": "uid=2(app)"}}, "uid=2 on n2"},
		"a failed probe":            {scene{resources: apache, status: failedProbe}, "the last probe"},
		"a probe without the mount": {scene{resources: in("group", mount, apache), status: failedProbe}, ""},

		"a shared file names a local one": {scene{resources: in("group", mount, apache), all: records{"shared": "mention\t/srv/web/a.conf\t/etc/a.pem"},
			n1: paths("file /etc/a.pem f 600")}, "/etc/a.pem is missing"},
		"shared storage hangs": {scene{resources: in("group", mount, apache), n1: records{"shared": "!"}}, "unknown not-known"},
		"a path with a space":  {scene{resources: apache, n1: paths("spaced /srv/web/a.conf /srv/web/a.conf~2 7")}, `a.conf 2" is missing`},
		"a missing automount":  {scene{resources: apache, n1: automount}, "automount /srv is missing"},
		"a dead file server":   {scene{resources: apache, n2: records{"mounts": "/srv nfs 192.0.2.99", "hangs:/srv": ""}}, "is not responding"},
		"an automount":         {scene{resources: apache, all: automount}, ""},
		"a full disk":          {scene{resources: web, n2: records{"disks": "/ 0 9 9"}}, "/ is full"},
		"no inodes":            {scene{resources: web, n2: records{"disks": "/ 9 9 0"}}, "/ is full"},
		"btrfs":                {scene{resources: web, n2: records{"disks": "/ 9 0 0\n/boot 0 9 9"}}, ""},
		"a read-only root":     {scene{resources: web, n2: records{"disks": "/ read-only"}}, "/ is read-only"},
		"an immutable system":  {scene{resources: web, all: records{"disks": "/ read-only"}}, ""},
		"SELinux on all":       {scene{resources: web, all: enforcing}, ""},
		"SELinux only there":   {scene{resources: web, n2: enforcing}, "enforcing on n2 but not on n1"},
		"a boolean": {scene{resources: web, all: enforcing, n1: records{"selinux": "boolean a"}},
			`"boolean a" is present on n1 but not on n2`},
		"a label": {scene{resources: apache, all: records{"selinux": "enforce 1", "paths": config["paths"]},
			n1: paths("label /srv/web/a.conf u:r:etc_t:s0"), n2: paths("label /srv/web/a.conf u:r:tmp_t:s0")}, "type tmp_t on n2"},
		"libvirt's network": {scene{resources: apache, all: paths("file /srv/web/a.conf f 644", "mention /srv/web/a.conf /run/libvirt/network/a.xml"),
			n1: paths("file /run/libvirt/network/a.xml f 600")}, "network a is not active"},
		"a bundle's directory": {scene{resources: in("bundle", `<storage-mapping source-dir="/srv/web/a.conf"/>`, primitive("web", "podman")), n1: config},
			"a.conf is missing"},
		"a remote node": {scene{resources: web, after: places{"web": "r1"}}, "remote nodes"},

		"a sound configuration": {tests(web, "", ""), ""},
		"a typo on both nodes": {tests(web, typo, typo),
			"no cannot-fail-over [web] web cannot start on n2: nginx -t failed on n2: unknown directive"},
		"a typo only here":       {tests(web, typo, ""), ""},
		"a typo beside a mount":  {tests(in("group", mount, web), "", typo), "failed on n2"},
		"a test that hangs":      {tests(web, "", "!"), "unknown not-known [web]"},
		"a test that writes":     {tests(web, "", "-/opt/a: Read-only file system"), "unknown not-known [web]"},
		"a missing runtime file": {tests(web, "", "-cannot open /run/a/b"), ""},
		"a root on a mount":      {tests(in("group", mount, web), "", "-DocumentRoot '/srv/web/a' is not a directory"), ""},
		"a shared configuration": {tests(sharedNginx, "", "-no such upstream"), ""},
		"a shared typo": {tests(sharedNginx, "-unknown directive in /srv/web/a.conf:1", ""),
			"nginx -t failed on n1: unknown directive"},
		"a shared test hangs": {tests(sharedNginx, "!", "-cannot open /srv/web/a.conf"), "unknown not-known [web]"},

		"asynchronous replication": {synchronous("", "n2"), ""},
		"a synchronous standby":    {synchronous(`n1, "N3"`, "n2 n3-"), ""},
		"no synchronous standby":   {synchronous("n1,n2", "n2 n3-"), "unknown own-quorum [db]"},
		"too few of them":          {synchronous("ANY 2 (*)", "n2 n3-"), "unknown own-quorum [db]"},
		"psql hangs":               {synchronous("!", "n2 n3-"), "unknown not-known [db]"},
		"the DC stays":             {scene{resources: web, constraints: banBelowOne("#is_dc"), dc: "n2"}, ""},
		"the DC is lost":           {scene{resources: web, constraints: banBelowOne("#is_dc"), dc: "n1"}, "is elected DC"},

		"no network":          {scene{resources: address()}, "no cannot-fail-over [ip]"},
		"a network":           {scene{resources: address(), all: records{"routes": "198.51.100.0/24 dev eth0"}}, ""},
		"policy routing":      {scene{resources: address(), all: records{"routes": "198.51.100.0/24 dev eth0 table 7"}}, "main routing table"},
		"a cloud's address":   {scene{resources: primitive("ip", "aws-vpc-move-ip", "ip=198.51.100.9"), n1: records{"addresses": "2: eth0 inet 198.51.100.9/32"}}, ""},
		"its own network":     {scene{resources: address("nic=eth0", "cidr_netmask=24")}, ""},
		"a missing interface": {scene{resources: address("nic=eth1", "cidr_netmask=24"), n1: records{"links": "3: eth1: <LOWER_UP>"}}, "eth1 is missing"},
		"a port is taken": {scene{resources: web, n1: listens("*:80", "web.service"), n2: listens("0.0.0.0:80", "a.service")},
			"tcp port 80 is already in use"},
		"a closed port": {scene{resources: web, n1: listens("*:80", "web.service"), n2: records{"filter": "-P INPUT DROP"}},
			"may block tcp port 80"},
		"a dropped port": {scene{resources: web, n1: listens("*:80", "web.service"), n2: records{"filter": inputChain + "tcp dport 80 drop # handle 2"}},
			"may block tcp port 80"},
		"a port that is open on one NIC": {scene{resources: web, n1: listens("*:80", "web.service"), n2: records{"filter": inputChain + "iifname eth1 accept\nreject"}},
			"may block tcp port 80"},
		"a port that is open for UDP": {scene{resources: web, n1: listens("*:80", "web.service"), n2: records{"filter": inputChain + "udp dport 80 accept\nreject"}},
			"may block tcp port 80"},
		"an open port":       {scene{resources: web, n1: listens("*:80", "web.service"), n2: records{"filter": inputChain + "tcp dport { 22, 79-81 } accept\nreject"}}, ""},
		"on another address": {scene{resources: web, n1: listens("127.0.0.2:80", "web.service"), n2: listens("127.0.0.1:80", "a.service")}, ""},
		"the old node's address": {scene{resources: web, all: records{"units": "Arguments=192.0.2.1"}, n1: listens("192.0.2.1:80", "web.service")},
			"belongs to n1"},

		"Galera keeps two of three": {scene{resources: galera, before: places{"db": "n1 n2 n3"}, after: places{"db": "n2 n3"}}, ""},
		"Galera keeps one of two":   {scene{resources: galera, before: places{"db": "n1 n2 -"}}, "no own-quorum [db]"},
		"a parked member":           {scene{resources: galera, before: places{"db": "n1 n2 -"}, isThirdParked: true}, "no own-quorum [db]"},
		"a member leaves in order":  {scene{resources: galera, before: places{"db": "n1 n2 -"}, isOrderly: true}, ""},
		"an arbitrator":             {scene{resources: galera + primitive("a", "garbd"), before: places{"db": "n1 n2", "a": "n3"}, after: places{"a": "n3"}}, ""},
		"etcd under another name": {scene{resources: in("clone", web), all: listens("*:2380", "web.service"), before: places{"web": "n1 n2 -"},
			isOrderly: true}, "unknown own-quorum"},
		"an ordinary clone": {scene{resources: in("clone", web), before: places{"web": "n1 n2 -"}}, ""},

		"a ping of the router":    {pings("192.0.2.254", "1"), ""},
		"a ping of the lost node": {pings("192.0.2.1", "1"), "pings 192.0.2.1"},
		"a ping of both":          {pings("192.0.2.1 192.0.2.254", "2"), ""},
		"an attribute that moves": {scene{resources: web + primitive("a", "attribute"), constraints: banBelowOne("opa-a")}, "changes when a moves"},
		"an unknown attribute":    {scene{resources: web, constraints: banBelowOne("ok"), status: attributes("ok=1")}, "unknown unread-setting [web]"},
		"a detached standby":      {scene{resources: redis, before: places{"db": "n1 n2-"}}, "may be missing data on n2"},
		"a connected standby":     {scene{resources: redis, before: places{"db": "n1 n2-"}, n2: records{"servers": "192.0.2.1:6379"}}, ""},
		"an unknown score":        {scene{resources: in("master", primitive("db", "own"))}, "promotable agent own"},
		"the lost node's export":  {scene{resources: primitive("fs", "Filesystem", "device=192.0.2.1:/a")}, "while n1 is down"},
		"a filer's export":        {scene{resources: primitive("fs", "Filesystem", "device=192.0.2.99:/a")}, ""},
	} {
		site, change := c.read(t.Context())
		risks, _ := site.Risks(change)
		if got := describe(risks); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: want %q, got %q", name, c.want, got)
		}
	}
}

func TestNetworkRisks(t *testing.T) {
	web := primitive("web", "systemd:web")
	rule := func(attribute string) string {
		return `<rsc_location id="rule" rsc="web"><rule score="-INFINITY"><expression attribute="` + attribute + `" operation="lt" value="1"/></rule></rsc_location>`
	}
	pings := func(hosts, value string) scene {
		return scene{resources: web + in("clone", primitive("ping", "ping", "host_list="+hosts)), constraints: rule("pingd"), status: attributes("pingd=" + value)}
	}
	watches := func(device string) scene {
		return scene{resources: web, constraints: rule("ethmonitor-" + device), status: attributes("ethmonitor-" + device + "=1")}
	}
	floats := func(address, device string) scene {
		return scene{resources: primitive("ip", "IPaddr2", "ip="+address), all: records{"addresses": "3: " + device + " inet " + address + "/24\n"}}
	}
	const routes = "198.51.100.0/24 dev eth1\ndefault via fe80::1 dev eth1 pref medium\ndefault via 192.0.2.254 dev eth0\n"

	for name, c := range map[string]struct {
		scene
		risk, flaw string
	}{
		"a plain service": {scene: scene{resources: web}},
		"a gateway on the network": {scene: pings("192.0.2.254", "1"),
			risk: "unknown not-known [web] constraint rule may cause web to stop: ping pings 192.0.2.254"},
		"a group": {scene: scene{resources: in("group", web, primitive("fs", "Dummy")), constraints: strings.Replace(rule("ethmonitor-eth0"), "web", "outer", 1),
			status: attributes("ethmonitor-eth0=1")}, risk: "may cause web and fs to stop:"},
		"a host behind it":    {scene: pings("203.0.113.1", "1"), risk: "pings 203.0.113.1"},
		"a gateway elsewhere": {scene: pings("198.51.100.254", "1")},
		"a gateway on each":   {scene: pings("192.0.2.254 198.51.100.254", "2")},
		"a watched interface": {scene: watches("eth0"), risk: "tracks the link state of eth0"},
		"another interface":   {scene: watches("eth1")},
		"an export": {scene: scene{resources: primitive("fs", "Filesystem", "device=192.0.2.99:/a")},
			risk: "fs may fail because it accesses 192.0.2.99"},
		"an export elsewhere": {scene: scene{resources: primitive("fs", "Filesystem", "device=198.51.100.99:/a")}},
		"a mount of the node": {scene: scene{resources: primitive("web", "server", "config=/srv/a.conf"), all: records{"mounts": "/srv nfs 192.0.2.99"}},
			risk: "/srv (mounted from 192.0.2.99)"},
		"a floating address":   {scene: floats("192.0.2.9", "eth0"), flaw: "ip would keep running but lose contact with clients"},
		"an address elsewhere": {scene: floats("198.51.100.9", "eth1")},
		"ip times out":         {scene: scene{resources: web, all: records{"links": "!"}}, risk: "unknown not-known [web]"},
		"no CIB":               {scene: scene{resources: web, n1: records{"cib": "!"}}, risk: "unknown not-known"},
	} {
		c.before, c.n2 = places{"web": "n2", "ping": "n1 n2", "fs": "n2", "ip": "n2"}, records{"routes": routes}
		site, _ := c.read(t.Context())

		risks, flaws := site.NetworkRisks([]string{"192.0.2.1", "192.0.2.2", "192.0.2.3"})
		for _, pair := range [][2]string{{describe(risks), c.risk}, {describe(flaws), c.flaw}} {
			if got, want := pair[0], pair[1]; !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s: want %q, got %q", name, want, got)
			}
		}
	}
}

func TestAYesNamesAConfigurationThatWasNotTested(t *testing.T) {
	for unit, isNamed := range map[string]bool{
		"Program=/usr/sbin/nginx\n":                false,
		"Program=/usr/sbin/nginx\nUser=www-data\n": true,
		"Program=/usr/sbin/start_apache2\n":        true,
		"Program=/usr/sbin/postfix\n":              false,
	} {
		s := scene{resources: primitive("web", "systemd:web"), all: records{"units": unit, "config-test:0": ""}}
		site, _ := s.read(t.Context())
		effects := risk.Effects{Moves: []risk.Move{{ID: "web", From: "n1", To: "n2"}}}
		site.AddEvidence(&effects)

		if strings.Contains(effects.Basis(), "the configuration of web") != isNamed {
			t.Errorf("%q: %s", unit, effects.Basis())
		}
	}
}

func TestOnlyADoubtThatTheStartSettlesMayBeTried(t *testing.T) {
	apache := primitive("web", "server", "config=/srv/web/a.conf")
	config := paths("file /srv/web/a.conf f 644", "mention /srv/web/a.conf /etc/a")
	differing := func(resources string) scene {
		return scene{resources: resources, all: config, n1: paths("sums /srv/web/a.conf 1~2"), n2: paths("sums /srv/web/a.conf 3~4")}
	}
	besideFullDisk := differing(apache)
	besideFullDisk.n2["disks"] = "/ 0 9 9"

	for name, c := range map[string]struct {
		scene
		want bool
	}{
		"a file differs":            {differing(apache), true},
		"a tool times out":          {scene{resources: apache, n2: records{"listeners": "!"}}, true},
		"a named file is missing":   {scene{resources: apache, all: config, n1: paths("file /etc/a f 644")}, true},
		"an unknown class":          {scene{resources: primitive("web", "upstart:web")}, true},
		"a remote node":             {scene{resources: apache, after: places{"web": "r1"}}, true},
		"a directory is missing":    {scene{resources: apache, all: config, n1: paths("file /etc/a d 755")}, false},
		"the start is sure to fail": {scene{resources: apache, n1: config}, false},
		"a file server hangs":       {scene{resources: apache, n2: records{"mounts": "/srv nfs 192.0.2.99", "hangs:/srv": ""}}, false},
		"the disk is full as well":  {besideFullDisk, false},
		"a failed start fences": {
			differing(strings.Replace(apache, "</primitive", `<operations><op name="start" on-fail="fence"/></operations></primitive`, 1)), false,
		},
	} {
		site, change := c.read(t.Context())
		if risks, _ := site.Risks(change); len(risks) != 1 || risks[0].ShowsAtStart != c.want {
			t.Errorf("%s: got %+v", name, risks)
		}
	}
}

func TestFragile(t *testing.T) {
	web := primitive("web", "systemd:web")
	for want, s := range map[string]scene{
		"":                           {resources: web},
		"could run web if n3 failed": {resources: web, after: places{"web": "n3"}, n2: records{"units": "LoadState=masked"}},
		"pg would lose its internal quorum": {resources: in("master", primitive("pg", "pgsqlms")),
			before: places{"pg": "n1 n2- n3-"}, after: places{"pg": "n2 n3-"},
			all: records{"postgres:postgres,/usr/bin,/tmp,5432": "*"}},
		"db would lose its internal quorum": {resources: in("master", primitive("db", "galera")),
			before: places{"db": "n1 n2 n3"}, after: places{"db": "n2 n3"}},
	} {
		site, change := s.read(t.Context())
		if got := describe(site.Fragile(change, []string{"n1"})); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("want %q, got %q", want, got)
		}
	}
}

func FuzzAnswers(f *testing.F) {
	resources := in("group", primitive("web", "systemd:web"), primitive("ip", "IPaddr2", "ip=192.0.2.9", "nic=eth0", "a=/etc/a"))
	const constraints = `<rsc_order><resource_set><resource_ref id="ip"/><resource_ref id="web"/></resource_set></rsc_order>
<rsc_location rsc-pattern="!x"><rule score="-1"><expression attribute="#is_dc" operation="eq" value="1"/></rule></rsc_location>`
	for _, text := range []string{
		"Requires=web.service\nCondition=ConditionPathExists=!/a\nArguments=+/a >/b\nOptional=/a", "mention\t/etc/a\t/etc/a\nfile\t/etc/a\tf\t644",
		`tcp LISTEN 0 1 [::]:80 *:* users:(("d",pid=7,fd=3))`, "default via 192.0.2.1 dev eth0",
	} {
		f.Add(resources, constraints, text)
	}
	f.Fuzz(func(t *testing.T, resources, constraints, text string) {
		all := records{}
		for name := range strings.FieldsSeq(`units links addresses routes mounts listeners owners servers filter libraries paths disks selinux shared
			agent:/usr/lib/ocf/resource.d/heartbeat/IPaddr2`) {
			all[name] = text
		}
		site, change := scene{resources: resources, constraints: constraints, all: all}.read(t.Context())
		site.Risks(change)
		site.NetworkRisks([]string{"192.0.2.1"})
		site.Fragile(change, change.Off)
	})
}

const inputChain = "table inet t {\nchain c {\ntype filter hook input priority 0;\n"
