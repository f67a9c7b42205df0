package planner_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

func inFile(on, path, text string) planner.NameSurvey {
	line := search.Line{Node: on, Path: path, Number: 1, Text: text, Matches: search.Query{"n2"}.Find(text)}
	return planner.NameSurvey{Found: search.Result{Lines: []search.Line{line}}}
}

func withLVM(source, extraIDs string) planner.NameSurvey {
	return planner.NameSurvey{Subject: map[string]node.Section{
		"volume-groups": {Out: []byte("  root\n  data n2\n")}, "lvm-settings": {Out: []byte(source)}, "lvm-extra-ids": {Out: []byte(extraIDs)},
	}}
}

func TestRenameRefusesWhatWouldBreakUnlessItIsAccepted(t *testing.T) {
	const (
		stock     = "/etc/cloud/cloud.cfg:preserve_hostname: false\n/etc/cloud/cloud.cfg: - update_etc_hosts\n"
		preserved = stock + "/etc/cloud/cloud.cfg.d/a.cfg:preserve_hostname: true\n"
		userData  = "/var/lib/cloud/instance/cloud-config.txt:"
	)
	atBoot := func(line string) planner.NameSurvey { return onN2("boot-lines", "/etc/rc.local:"+line) }
	onPeer := func(s planner.NameSurvey) planner.NameSurvey {
		return planner.NameSurvey{Nodes: map[string]map[string]node.Section{"n1": s.Nodes["n2"]}}
	}
	for name, c := range map[string]struct {
		survey planner.NameSurvey
		want   string // in the refusal; "" if there is none
	}{
		"a mount":                   {inFile("n1", "/etc/fstab", "n2:/a /a nfs"), "IP address"},
		"a mount with the domain":   {inFile("n1", "/etc/fstab", "//N2.example.com/a /a cifs"), "IP address"},
		"another machine's domain":  {inFile("n1", "/etc/fstab", "n2.example.org:/a /a nfs"), ""},
		"a volume group's name":     {inFile("n2", "/etc/fstab", "/dev/n2/root / ext4"), ""},
		"an export":                 {inFile("n1", "/etc/exports", "/a n2(rw)"), "Add db2 next to"},
		"an export to both names":   {inFile("n1", "/etc/exports", "/a n2(rw) db2(rw)"), ""},
		"DRBD":                      {inFile("n2", "/etc/drbd.d/r0.res", "on n2 {"), "with db2 in this file"},
		"sudo":                      {inFile("n2", "/etc/sudoers.d/admin", "admin n2=(ALL) ALL"), "user login"},
		"a unit":                    {inFile("n2", "/etc/systemd/system/a.service", "ConditionHost=n2"), "the next boot"},
		"a storage's server":        {inFile("n1", "/etc/pve/storage.cfg", "\tserver n2"), "storage"},
		"a storage's nodes":         {inFile("n1", "/etc/pve/storage.cfg", "\tnodes n2"), ""},
		"a storage's volume group":  {inFile("n1", "/etc/pve/storage.cfg", "\tvgname n2"), ""},
		"an iSCSI initiator":        {inFile("n2", "/etc/iscsi/initiatorname.iscsi", "InitiatorName=iqn.1994-05.com.redhat:n2"), ""},
		"a firewall":                {inFile("n1", "/etc/ferm/ferm.conf", "saddr n2 ACCEPT;"), "map db2 to the node's address"},
		"any other file":            {inFile("n2", "/etc/mailname", "n2"), ""},
		"a failed search":           {planner.NameSurvey{Found: search.Result{Failures: map[string]error{"n3": errors.New("late")}}}, "late"},
		"a system ID":               {withLVM(`system_id_source="uname"`, ""), "extra_system_ids"},
		"an extra system ID":        {withLVM(`system_id_source="uname"`, `extra_system_ids=["n2"]`), ""},
		"the line of an extra ID":   {inFile("n2", "/etc/lvm/lvmlocal.conf", `extra_system_ids = ["n2"]`), ""},
		"a fixed system ID":         {withLVM(`system_id_source="lvmlocal"`, ""), ""},
		"cloud-init":                {onN2("cloud-init", stock), "preserve_hostname: true"},
		"cloud-init keeps the name": {onN2("cloud-init", preserved), ""},
		"user data wins":            {onN2("cloud-init", preserved+userData+"preserve_hostname: false"), "cloud-init.disabled"},
		"cloud-init on a peer":      {onPeer(onN2("cloud-init", stock)), ""},
		"a peer's managed hosts":    {onPeer(onN2("cloud-init", stock+userData+"manage_etc_hosts: true")), "sed -i"},
		"hostname at boot":          {atBoot("hostname $(cat /root/name)"), "sets the host name"},
		"hostnamectl at boot":       {atBoot("ExecStart=/usr/bin/hostnamectl --static set-hostname n2"), "sets the host name"},
		"sysctl":                    {atBoot("kernel.hostname = n2"), "sets the host name"},
		"the new name at boot":      {atBoot("hostname db2"), ""},
		"a second command":          {atBoot("hostname db2; cp /root/hosts /etc/hosts"), "overwrites"},
		"the saved name at boot":    {atBoot("hostname -F /etc/hostname"), ""},
		"a script reads the name":   {atBoot(`echo "the hostname is $(hostname -f)"; /bin/hostname -s | logger # hostname n2`), ""},
		"a script writes hosts":     {onPeer(atBoot("cat /root/hosts > /etc/hosts")), "overwrites"},
		"a script keeps hosts":      {atBoot("cp /etc/hosts /srv/etc/hosts; echo a >>/etc/hosts"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			v, spec := clustertest.Running(t, 3, 3, nil).ExaminedView(t), planner.RenameSpec{Node: "n2", Name: "db2"}
			c.survey.Hosts = machine.HostsFiles{"n1": []byte("10.0.0.2 n2.example.com n2\n")}
			p, err := planner.Rename(spec, v, c.survey)
			if err != nil {
				t.Fatal(err)
			}
			if harms := p.Harms(); (len(harms) == 0) != (c.want == "") || !strings.Contains(harms.Error(), c.want) {
				t.Errorf("want %q, got %v", c.want, harms)
			}
		})
	}
}

func TestRenameListsOtherFiles(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
	p, err := planner.Rename(planner.RenameSpec{Node: "n2", Name: "db2"}, v, inFile("n2", "/etc/mailname", "n2"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(p.Notes.Error(), "/etc/mailname") || len(p.Harms()) > 0 || !slices.Equal(p.Retires, []string{"n2"}) {
		t.Errorf("it retires %v, with these notes: %v", p.Retires, p.Notes)
	}
}

func TestRenameRefusesParametersWithTheOldName(t *testing.T) {
	for name, c := range map[string]struct{ class, agent, parameter, value, want string }{
		"any parameter": {"ocf", "Filesystem", "device", "me:secret@n2:/srv", "uses the name n2 in device"},
		"a path":        {"ocf", "Filesystem", "device", "/dev/n2/data", ""},
		"Galera's map":  {"ocf", "galera", "cluster_host_map", "n1:a;n2:n2.example.org", "n1:a;db2:n2.example.org"},
		"Galera options": {"ocf", "galera", "wsrep_cluster_address", "gcomm://n1,n2?a=secret",
			"gcomm://n1,db2, keeping its current options"},
		"a fence device":  {"stonith", "fence_sbd", "hostname", "n2", "unable to fence"},
		"a list of plugs": {"stonith", "external/libvirt", "hostlist", "n1,n2", ""},
		"a list of nodes": {"ocf", "pgsql", "node_list", "n1 n2", "restarts the resource"},
		"a BMC":           {"stonith", "fence_sbd", "ip", "n2.bmc.example.com", ""},
		"an edited list":  {"stonith", "fence_sbd", "pcmk_host_list", "n1 n2", ""},
	} {
		t.Run(name, func(t *testing.T) {
			v, state := clustertest.WithPacemaker(t, 3, 3).View(t), &crm.State{DC: "n1"}
			for _, n := range v.Nodes {
				n.Facts.Pacemaker = state
				state.Nodes = append(state.Nodes, crm.Node{Name: n.Name, ID: fmt.Sprint(n.Conf.ID), Online: true})
			}
			xml := fmt.Appendf(nil, `<configuration><primitive id="r" class=%q type=%q><instance_attributes id="a">
<nvpair id="p" name=%q value=%q/><nvpair id="q" name="pcmk_host_map" value="n1:1"/>
</instance_attributes></primitive></configuration>`, c.class, c.agent, c.parameter, c.value)
			cib, _ := crm.ParseConfiguration(xml)
			found := search.Result{CIB: cib, Settings: []search.Setting{{Setting: cib.Settings[0], Matches: search.Query{"n2"}.Find(c.value)}}}
			survey := planner.NameSurvey{Shared: map[string]node.Section{"cib": {Out: xml}}, Found: found}
			p, err := planner.Rename(planner.RenameSpec{Node: "n2", Name: "db2"}, v, survey)
			if err != nil {
				t.Fatal(err)
			}
			message := p.Harms().Error()
			if (message == "") != (c.want == "") || !strings.Contains(message, c.want) || strings.Contains(message, "secret") {
				t.Errorf("want %q, got %s", c.want, message)
			}
		})
	}
}
