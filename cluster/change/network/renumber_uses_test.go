package network_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

const firewallOn = "[OPTIONS]\nenable: 1\n"

// usesAnswer is an answer of script/address_uses.sh. The sections that parts lacks have the text rest.
func usesAnswer(rest string, parts ...string) []byte {
	for _, name := range []string{"monitors", "listeners", "groups", "connections", "mounts", "routes", "cluster.fw", "host.fw"} {
		if !slices.Contains(parts, name) {
			parts = append(parts, name, rest)
		}
	}
	return clustertest.NetworkAnswer(parts...)
}

// found is the result of the search. The resource db reads the files in /srv.
func (c renumberCase) found(t *testing.T) search.Result {
	cib, err := crm.ParseConfiguration([]byte("<configuration><resources>" + c.cib + "</resources></configuration>"))
	if err != nil {
		t.Fatal(err)
	}
	r := search.Result{CIB: cib}
	if c.failing == "search" {
		r.Failures = map[string]error{"n2": errors.New("grep timed out")}
	}
	for file := range slices.Chunk(c.files, 2) {
		for i, text := range strings.Split(file[1], "\n") {
			l := search.Line{Node: "n2", Path: file[0], Number: i + 1, Text: text}
			if strings.HasPrefix(l.Path, "/srv/") {
				l.Resources = []crm.Definition{{ID: "db", Top: "db"}}
			}
			r.Lines = append(r.Lines, l)
		}
	}
	return r
}

func withFile(path, text string) renumberCase { return renumberCase{files: []string{path, text}} }
func withUses(parts ...string) renumberCase   { return renumberCase{uses: parts} }

func withFirewall(text string) renumberCase {
	return renumberCase{uses: []string{"cluster.fw", firewallOn + text}, cluster: withPVE("")}
}

func withResource(class, agent string, parameters ...string) renumberCase {
	cib := fmt.Sprintf(`<primitive id="res" class=%q type=%q><instance_attributes>`, class, agent)
	for p := range slices.Chunk(parameters, 2) {
		cib += fmt.Sprintf(`<nvpair name=%q value=%q/>`, p[0], p[1])
	}
	return renumberCase{cib: cib + "</instance_attributes></primitive>"}
}

func (c renumberCase) inSameSubnet() renumberCase {
	c.moves = oneNode
	return c
}

// withSurroundings moves the whole network by default. That network also has the admin's computer, and the host nas.
func (c renumberCase) withSurroundings() renumberCase {
	if c.moves = cmp.Or(c.moves, wholeNetwork); c.moves == wholeNetwork {
		c.gateway = "10.7.0.254"
	}
	c.n2 = func(n *network.Host) { n.Client = netip.MustParseAddr("10.0.0.99") }
	c.hosts = func(f machine.HostsFiles) { f["n2"] = []byte(hostsFile + "10.0.0.9 nas\n") }
	return c
}

func TestWhatWouldBreakIsRefusedUntilAccepted(t *testing.T) {
	const keys, both = "/root/.ssh/authorized_keys", "[IPSET management]\n10.0.0.0/24\n10.7.0.0/24\n"
	for want, c := range map[string]renumberCase{
		"NFS has a connection from 10.0.0.2 to 10.9.0.9:2049": withUses("connections", "0 0 10.0.0.2:800 10.9.0.9:2049"),

		"iscsid has a connection": withUses("connections", `0 0 10.0.0.2%eno1:40000 10.0.0.9:3261 users:(("iscsid",pid=7,fd=3))`),
		"to 10.0.0.3:7000":        withUses("connections", "0 0 [::ffff:10.0.0.2]:40000 [::ffff:10.0.0.3]:7000"),
		"/mnt is mounted from":    withUses("mounts", "/mnt 10.0.0.9"),
		"a kernel service":        withUses("listeners", "tcp LISTEN 0 1 10.0.0.2:3260 0.0.0.0:*"),
		"sshd is listening":       withUses("listeners", `tcp LISTEN 0 1 10.0.0.2:22 *:* users:(("sshd",pid=7,fd=3))`),
		"managed by Pacemaker": withUses("listeners", `tcp LISTEN 0 1 10.0.0.2:80 *:* users:(("web",pid=7,fd=3))`,
			"groups", "/proc/7/cgroup:0::/system.slice/pacemaker.service"),
		"via 10.0.0.8":          withUses("routes", "10.9.0.0/24 via 10.0.0.8 dev eno1"),
		"via 10.0.0.254":        withUses("routes", "default via 10.0.0.254 dev eno1 table 7"),
		"src 10.0.0.2":          withUses("routes", "10.9.0.0/24 dev eno1 src 10.0.0.2").inSameSubnet(),
		"ip route replace":      withUses("routes", "default via 10.0.0.254 dev eno1 src 10.0.0.2"),
		"Your SSH session may":  withUses("routes", "10.0.0.99 via 10.0.0.8 dev eno1"),
		"overwrites /etc/hosts": withUses("boot-lines", "/etc/rc.local:cp /root/hosts /etc/hosts 2>/dev/null"),
		"cloud-init may regenerate": withUses("cloud-init",
			"/etc/cloud/cloud.cfg: - update_etc_hosts\n/etc/cloud/cloud.cfg:manage_etc_hosts: true"),
		"ss: the tool timed out": {failing: "connections"},
		"grep timed out":         {failing: "search"},

		"--parameter-value 10.7.0.50": withResource("ocf", "IPaddr2", "ip", "10.0.0.50"),
		"cidr_netmask":                withResource("ocf", "IPaddr2", "ip", "10.0.0.50", "nic", "eno1"),
		"parameter gateway":           withResource("ocf", "Route", "gateway", "10.0.0.254"),
		"add a ping target":           withResource("ocf", "ping", "host_list", "10.0.0.254"),
		"give the fence device":       withResource("stonith", "fence_ipmilan", "ip", "10.0.0.102", "password", "hunter2"),
		"nas (10.0.0.9)":              withResource("ocf", "Filesystem", "device", "nas:/data"),
		"a second resource":           withResource("ocf", "exportfs", "clientspec", "10.0.0.0/255.255.255.0"), //nolint:misspell // the agent
		"10.0.0.2 to 10.0.0.22":       withResource("ocf", "pgsql", "conninfo", "host=10.0.0.2 password=hunter2").inSameSubnet(),

		"/etc/fstab:1 on n2 refers to 10.0.0.9": withFile("/etc/fstab", "//10.0.0.9/2024 /mnt cifs password=hunter2"),
		"refers to nas":                         withFile("/etc/fstab", "nas:/data /mnt nfs"),
		"/etc/exports:1":                        withFile("/etc/exports", "/a 10.0.0.0/16(rw)\n/b 10.7.0.0/24(rw)"),
		"equivalent entry for 10.7.0.0/24":      withFile("/srv/pg_hba.conf", "host all all 10.0.0.0 255.255.255.0 trust"),
		"equivalent entry for 10.7.0.3,":        withFile("/srv/pg_hba.conf", "host all all 10.0.0.3/32 trust"),
		"--resource db --meta":                  withFile("/srv/my.cnf", "bind-address=10.0.0.2"),
		"remove ListenAddress":                  withFile("/etc/ssh/sshd_config", "ListenAddress 10.0.0.2"),
		"refers to 10.0.0.*":                    withFile("/etc/ssh/sshd_config", "AllowUsers root@10.0.0.*"),
		"refers to 10.0.0.,":                    withFile("/etc/hosts.allow", "sshd: 10.0.0."),
		"this machine's address":                withFile(keys, `from="10.0.0.99"`),
		"access to the node":                    withFile("/etc/nftables.conf", "ip saddr 10.0.0.1-10.0.0.9 accept"),
		"the next boot":                         withFile("/etc/network/interfaces.d/r", "up ip route add 10.9.0.0/24 via 10.0.0.8"),

		"--name management":           withFirewall(""),
		"lock out 10.0.0.0/24 during": withFirewall("[IPSET management]\n10.7.0.0/24"),
		"lock out 10.7.0.0/24 during": withFirewall("[ALIASES]\nlocal_network 10.0.0.0/24"),
		"lock out 10.0.0.99 during":   withFirewall("[IPSET management]\n10.0.0.0/29\n10.7.0.0/24"),
		"no firewall rule drops":      withFirewall(both + "[RULES]\nIN ACCEPT -dest 10.0.0.2\nIN DROP").inSameSubnet(),
		"would lock out":              withFirewall("[RULES]\n|IN ACCEPT\nIN ACCEPT -i other\nIN ACCEPT -p udp"),
	} {
		c = c.withSurroundings()
		p, err := c.plan(t)
		text := textOf(problem.ProblemsOf(err))
		if !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Errorf("want %q, and no password: %s", want, text)
		}
		if p == nil {
			t.Errorf("%s cannot be accepted: %v", want, err)
		}
	}
}

func TestWhatKeepsWorkingIsNotRefused(t *testing.T) {
	for _, c := range []renumberCase{
		withUses("connections", "0 0 10.0.1.2:800 10.0.1.9:2049", "mounts", "/mnt 10.0.1.9"),
		withUses("routes", "default via 10.0.0.254 dev eno1\n10.0.0.0/24 dev eno1 proto kernel src 10.0.0.2"),
		withResource("ocf", "IPaddr2", "ip", "10.0.0.50").inSameSubnet(),
		withResource("ocf", "IPaddr2", "ip", "10.0.0.50", "nic", "eno1", "cidr_netmask", "24"),
		withResource("ocf", "IPaddr2", "ip", "10.7.0.50"),
		withResource("ocf", "ping", "host_list", "10.0.0.254 10.7.0.254"),
		withResource("stonith", "fence_ipmilan", "ip", "10.0.0.102", "hostname", "n2").inSameSubnet(),
		withResource("stonith", "fence_ipmilan", "ip", "10.9.0.102", "hostname", "n2"),
		withFile("/etc/fstab", "/dev/nas/root /mnt/nas ext4\n110.0.0.2:/a /a nfs"),
		withFile("/etc/exports", "/a 10.0.0.0/24(rw) 10.7.0.0/24(ro)\n/b 10.0.0.0/8\n/c 10.0.0.77"),
		withFile("/etc/exports", "/a 10.0.0.0/24(rw)").inSameSubnet(),
		withFile("/srv/pg_hba.conf", "host all all 10.0.0.0/24 trust\nhost  all all 10.7.0.0/24 trust"),
		withFile("/root/.ssh/authorized_keys", `from="10.0.0.99,10.7.0.99"`),
		withFile("/etc/resolv.conf", "nameserver 10.0.0.254"),
		withFirewall("").inSameSubnet(),
		withFirewall("enable: 0"),
		withFirewall("policy_in: ACCEPT"),
		withFirewall("[ALIASES]\nOld 10.0.0.0/24\n[IPSET management] # ours\ndc/old\n10.7.0.0/24"),
		withFirewall("[group a]\nIN SSH(ACCEPT) -source 10.0.0.0/8 -log nolog\nIN ACCEPT -p tcp -dport 80,8000:8010\n[RULES]\nGROUP a -i eno1"),
	} {
		if _, err := c.withSurroundings().plan(t); err != nil {
			t.Errorf("%v %v %s: %v", c.uses, c.files, c.cib, err)
		}
	}
}
