package fencing_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/test/nodetest"
)

// site has three members, of which n3 is lost.
type site struct {
	cib   string
	state crm.State
	facts map[string]*node.Facts
	loss  fencing.Loss
	// replies replace the answers to the questions that begin with the key, or with the key after "MEMBER ".
	replies map[string]reply
	logins  []string // as "MEMBER ACTION DEVICE"

	skipsLogins bool
}

type reply struct {
	status int
	text   string
}

const switchMetadata = `<resource-agent><parameters><parameter name="port"/><parameter name="ssl"/></parameters><actions>
<action name="reboot"/><action name="status"/><action name="list"/><action name="list-status"/><action name="monitor"/></actions></resource-agent>`

func newSite(cib string) *site {
	s := &site{cib: cib, facts: map[string]*node.Facts{}, replies: map[string]reply{"metadata": {0, switchMetadata}}}
	s.loss = fencing.Loss{Target: "n3", ListedName: "n3", Survivors: []string{"n1", "n2"}}
	for _, name := range []string{"n1", "n2", "n3"} {
		s.facts[name] = &node.Facts{Pacemaker: &s.state, Units: map[string]node.Unit{}}
	}
	return s
}

func (s *site) run(_ context.Context, _ string, args map[string][]string) map[string]map[string]node.Section {
	all := map[string]map[string]node.Section{}
	for member, questions := range args {
		sound, out := nodetest.FenceAnswers(questions, s.cib, "a\nb\nbmc2\nbmc3\n4 fence devices found"), ""
		for i, question := range questions {
			name, words := fmt.Sprint("answer:", i), strings.Split(question, "\n")
			if words[0] == "login" {
				s.logins, words = append(s.logins, member+" "+words[2]+" "+words[4]), []string{"login", words[4], words[2]}
			}
			r, asked := reply{0, sound[name]}, strings.Join(words, " ")
			if words[0] == "login" {
				r.text = "NOTICE: List option is not working on this device yet"
			}
			for key, other := range s.replies {
				if strings.HasPrefix(asked, strings.TrimPrefix(key, member+" ")) {
					r = other
				}
			}
			out += nodetest.Section(name, r.status, r.text)
		}
		all[member], _ = node.ParseSections([]byte(out + nodetest.Section("end", 0, "")))
	}
	return all
}

// forecast begins with "yes", or with the first risk's kind and code.
func (s *site) forecast(ctx context.Context) string {
	survey := fencing.Read(ctx, fencing.Cluster{Contact: "n1", Members: s.facts, Run: s.run})
	if !s.skipsLogins {
		survey.LogIn(ctx, []string{"n3"})
	}
	var e risk.Effects
	result, answer := survey.Forecast(&e, s.loss), "yes"
	if len(e.Risks) > 0 {
		r := e.Risks[0]
		kind := map[[3]bool]string{{}: "no", {true, false, false}: "fault", {false, true, true}: "unknown"}
		answer = fmt.Sprint(kind[[3]bool{r.IsFault, r.IsUnknown, result.IsFenced}], " ", r.Code, ": ", r.Message)
	}
	slices.Sort(s.logins)
	return fmt.Sprintf("%s; %+v; logins %v; %s; %v %v", answer, result, s.logins, e.Basis(), e.Flaws, e.Harms)
}

var device = nodetest.FenceDevice

func bmc(number string, more ...string) string {
	return device("bmc"+number, "fence_ipmilan", append(more, "ip=192.0.2."+number, "pcmk_host_list=n"+number)...)
}

func pdu(id string, more ...string) string {
	return device(id, "fence_apc_snmp", append(more, "ip=pdu-"+id, "pcmk_host_map=n1:1;n2:2;n3:3")...)
}

func levels(target string, devices ...string) (text string) {
	for i, list := range devices {
		text += fmt.Sprintf(`<fencing-level %s index="%d" devices=%q/>`, target, i+1, list)
	}
	return text
}

func property(setting string) string {
	return "<crm_config><cluster_property_set>" + nodetest.Pairs("p", setting) + "</cluster_property_set></crm_config>"
}

type edit = func(*site)

func answers(key string, status int, text string) edit {
	return func(s *site) { s.replies[key] = reply{status, text} }
}

// declares adds a parameter to the metadata of all agents.
func declares(name string) edit {
	return answers("metadata", 0, strings.Replace(switchMetadata, "ssl", name, 1))
}

func both(a, b edit) edit { return func(s *site) { a(s); b(s) } }

func unpowered(s *site) { s.loss.IsUnpowered = true }

func sbd(disks ...string) edit {
	return func(s *site) {
		for _, f := range s.facts {
			f.Units["sbd"], f.NoWatchdogFencing = node.Unit{Loaded: true, Active: "active"}, len(disks) > 0
			f.SBDSettings = node.SBDSettings{Disks: disks, WatchdogTimeout: 5 * time.Second}
		}
	}
}

func monitored(id, on, interval string) edit {
	return func(s *site) {
		s.cib = strings.Replace(s.cib, "</primitive>", `<op name="monitor" interval="`+interval+`"/></primitive>`, 1)
		s.state.Resources = []crm.Resource{{ID: id, Role: "Started", Nodes: []string{on}, Managed: true}}
	}
}

func TestForecast(t *testing.T) {
	const (
		n3, yes, fault, unknown = `target="n3"`, "yes;", "fault cannot-fence", "unknown cannot-fence"
		unread                  = "unknown unread-setting"
	)
	lists := func(text string) edit { return answers("login a", 0, text) }
	listsAndSays := func(text string, status int) edit {
		return both(answers("login a list", 0, text), answers("login a status", status, ""))
	}
	cloud := func(agent string, more ...string) string {
		return device("a", agent, append(more, "pcmk_host_list=n2 n3")...)
	}
	refused, kdump := answers("login bmc3", 1, ""), device("b", "fence_kdump", "pcmk_host_list=n1,n2,n3")
	rack := `<node uname="n3"><instance_attributes>` + nodetest.Pairs("n3", "rack=1") + "</instance_attributes></node>"
	pill := device("a", "fence_sbd", "devices=/dev/sdb", "pcmk_host_list=n1 n2 n3")
	patientPill, scsi := pill+property("stonith-timeout=90"), device("a", "fence_scsi", "devices=/dev/sdb", "pcmk_host_list=n1 n2 n3")
	noSBD := func(s *site) { delete(s.facts["n3"].Units, "sbd") }
	for _, tt := range []struct {
		name, cib    string
		edit         edit
		answer, text string
	}{
		{"a BMC", bmc("2") + bmc("3"), nil, yes, "logins [n1 status bmc3]"},
		{"no device", bmc("2"), nil, fault, "none of the surviving nodes has"},
		{"a wrong password", bmc("3"), refused, fault, "cannot log in to fence device bmc3"},
		{"a dead BMC", bmc("3"), answers("login", 124, ""), fault, "from n1 timed out"},
		{"a slow cloud", device("a", "fence_aws"), answers("login", 124, ""), unknown, "from n1 timed out"},
		{"no test", bmc("3"), func(s *site) { s.skipsLogins = true }, yes,
			"logins []; checked: fencing levels; not tested: fence device logins"},
		{"a fresh monitor", bmc("3"), monitored("bmc3", "n1", "60s"), yes, "logins []"},
		{"a rare monitor", bmc("3"), monitored("bmc3", "n1", "1h"), yes, "logins [n2 status"},
		{"a monitor on the target", bmc("3"), both(refused, monitored("bmc3", "n3", "60s")), fault, "cannot log in"},
		{"a monitor without a login", bmc("3", "pcmk_monitor_action=off"), monitored("bmc3", "n1", "60s"), yes, "logins [n2 status"},
		{"a pending fencing", bmc("3"), answers("pending", 0, "n4"), unknown, "logins []"},
		{"one fencer is silent", bmc("3"), answers("n1 registered", 124, ""), yes, "logins [n2"},
		{"all are", bmc("3"), answers("registered", 124, ""), unknown, "stonith_admin"},
		{"only the target may use it", bmc("3"), both(answers("n1 registered", 0, ""), answers("n2 registered", 0, "")), fault,
			"none of the surviving nodes"},
		{"one survivor lacks the agent", bmc("3"), answers("n1 agent", 1, ""), yes, "logins [n2"},
		{"the other lacks its tool", bmc("3"), both(answers("n1 program", 1, ""), answers("n2 agent", 1, "")), fault, "the program ipmitool"},
		{"no key", pdu("a", "identity_file=/key"), answers("file", 1, ""), fault, "the file /key, which is missing"},
		{"no route", bmc("3"), answers("route", 1, ""), fault, "no route to 192.0.2.3"},
		{"the route fails too", bmc("3"), both(answers("route", 0, "192.0.2.3 dev a src 192.0.2.9"), func(s *site) {
			s.loss.CutAddresses = []string{"192.0.2.9"}
		}), "no cannot-fence", "failed network"},
		{"a device on the target", pdu("a"), answers("n3 route", 0, "local 192.0.2.3 dev lo src 192.0.2.3"), fault,
			"belongs to cluster node n3"},
		{"too few rights", bmc("3", "privlvl=USER"), nil, fault, "does not permit power control"},
		{"a delay beyond the timeout", bmc("3", "delay=60"), nil, fault, "times out after 60 s"},
		{"an idle action", bmc("3", "action=status"), nil, fault, "without actually fencing the node"},
		{"ssh", device("a", "external/ssh", "hostlist=n3"), nil, fault, "an unresponsive node"},
		{"a plugin", device("a", "external/ipmi", "hostname=n3", "ipaddr=192.0.2.3"), nil, yes, "[n1 monitor a]"},
		{"the cluster leaves it off", bmc("3") + property("stonith-action=poweroff"), nil, yes, "StaysOff:true"},
		{"the device leaves it off", bmc("3", "pcmk_reboot_action=off"), nil, yes, "StaysOff:true"},

		{"no power", bmc("3"), unpowered, "no power-loss", "the node's BMC"},
		{"no power, and a wrong password", bmc("3"), both(unpowered, refused), fault, "cannot log in"},
		{"no power, and a PDU", bmc("3") + pdu("a") + levels(n3, "bmc3", "a"), unpowered, yes, ""},
		{"no power, and a broken PDU", bmc("3") + pdu("a"), both(unpowered, answers("login a", 1, "")), "no cannot-fence",
			"cannot log in to fence device a"},
		{"a PDU steps in", bmc("3") + pdu("a") + levels(n3, "bmc3", "a"), refused, yes, "one of the fence devices for n3 is not working"},
		{"no power, and a watchdog level", bmc("3") + levels(n3, "bmc3", "watchdog"), both(unpowered, sbd()), yes, ""},
		{"no power, and a watchdog outside the levels", bmc("3") + levels(n3, "bmc3"), both(unpowered, sbd()), "no power-loss", ""},
		{"no power, and a watchdog without levels", bmc("3"), both(unpowered, sbd()), "unknown power-loss", ""},

		{"another node's device", bmc("2") + bmc("3") + levels(n3, "bmc2"), nil, fault,
			"level 1, fence device bmc2 is not configured to fence n3"},
		{"a deleted device", bmc("3") + levels(`target-pattern="^n"`, "bmc3,gone"), nil, fault, "gone does not exist"},
		{"by attribute", rack + bmc("3") + levels(`target-attribute="rack" target-value="1"`, "gone"), nil, fault, "gone"},
		{"the name goes first", bmc("3") + levels(`target-pattern="n"`, "gone") + levels(n3, "bmc3"), nil, yes, ""},
		{"two patterns", bmc("3") + levels(`target-pattern="n"`, "gone") + levels(`target-pattern="3"`, "bmc3"), nil, unknown, "only one"},
		{"kdump first", kdump + bmc("3") + levels(n3, "b", "bmc3"), nil, yes, "Most:1m2s"},
		{"kdump in the same level", kdump + bmc("3") + levels(n3, "b,bmc3"), nil, fault, "crash dump"},
		{"two PDUs", pdu("a") + pdu("b") + levels(n3, "a,b"), nil, yes, "StaysOff:false"},
		{"two PDUs, one broken", pdu("a") + pdu("b") + levels(n3, "a,b"), answers("login b", 1, ""), fault, "cannot log in to fence device b"},
		{"two PDUs in turn", pdu("a") + pdu("b"), nil, unknown, "may still get power"},

		{"a listed plug", pdu("a"), lists("2,n2,ON\n3,Outlet 3,ON"), yes, "fence device plugs; not tested"},
		{"an empty list", pdu("a"), lists(""), unknown, "does not list any plugs"},
		{"a name tag", cloud("fence_aws"), listsAndSays("i-0abc,n3,ON", 1), fault, "only as a label"},
		{"a label that the agent takes", cloud("fence_new"), listsAndSays("7,n3,ON", 0), yes, "fence device plugs; not tested"},
		{"the names of GCE", cloud("fence_gce", "zone=a"), both(lists("7,n3,ON"), declares("zone")), yes, "logins [n1 list-status a]"},
		{"GCE without a zone", cloud("fence_gce"), answers("login a list", 1, ""), yes, "logins [n1 status a]"},
		{"the names of XenServer", cloud("fence_xenapi"), lists("0a-1b,n3,UNKNOWN"), yes, "logins [n1 list-status a]"},
		{"the paths of UCS", cloud("fence_cisco_ucs"), listsAndSays("org-root/ls-n3,,UNKNOWN", 0), yes, "[n1 list-status a n1 status a]"},
		{"a list that is cut off", cloud("fence_ibm_vpc"), listsAndSays("other,,ON", 0), yes, "fence device plugs; not tested"},
		{"a large vCenter", cloud("fence_vmware_rest"), answers("login a list", 1, ""), yes, "logins [n1 status a]"},
		{"an unlisted plug that is off", pdu("a"), listsAndSays("1,,ON", 2), fault, "is powered off"},
		{"a status that times out", pdu("a"), listsAndSays("1,,ON", 124), unknown, "did not report its status"},
		{"Azure", cloud("fence_azure_arm"), listsAndSays("other,,ON", 0), yes, "logins [n1 list-status a n1 status a]"},
		{"Azure is never monitored", cloud("fence_azure_arm"), answers("metadata", 0, ""), unknown, "logins []"},
		{"a failed list beside a monitor", pdu("a"), both(answers("login", 1, ""), monitored("a", "n1", "60s")), unknown, "its last monitor"},
		{"one dead PDU in two devices", pdu("a") + pdu("b", "ip=pdu-a"), answers("login", 124, ""), fault, "logins [n1 list-status a]"},
		{"a false success", bmc("3", "action=on"), nil, fault, "split brain"},
		{"a missing plug", pdu("a"), listsAndSays("1,,ON\n2,,ON", 1), fault, "no plug 3"},
		{"a plug that is off", pdu("a"), lists("3,,OFF"), fault, "is powered off"},
		{"another node's label", pdu("a"), lists("3,n2,ON"), unknown, "labeled n2"},
		{"one plug for two", pdu("a", "pcmk_host_map=n2:2;n3:2"), nil, fault, "the same machine"},
		{"commas in the map", pdu("a", "pcmk_host_map=n2:2,n3:3"), nil, fault, "none of the surviving nodes has"},
		{"machines with the nodes' names", device("a", "fence_virsh"), lists("n3,,ON"), yes, ""},
		{"machines with other names", device("a", "fence_virsh"), lists("vm3,,ON"), fault, "none of the surviving nodes has"},
		{"swapped machines", device("a", "fence_virsh", "pcmk_host_map=n2:n3;n3:n2"), nil, fault, "would fence n2 instead"},
		{"a copied address", bmc("2") + bmc("3", "ip=192.0.2.2"), nil, fault, "the same machine"},
		{"a BMC without a host list", bmc("3") + device("a", "fence_ilo4", "ip=192.0.2.1"), nil, fault, "the same machine"},
		{"another node's BMC", bmc("3"), answers("n2 bmc", 0, "192.0.2.3"), fault, "would fence n2 instead"},
		{"a spare machine's BMC", bmc("3") + pdu("a") + levels(n3, "bmc3", "a"), answers("login bmc3", 2, ""), fault, "is powered off"},

		{"the watchdog", "", sbd(), yes, "Most:10s"},
		{"the watchdog without sbd", "", both(sbd(), noSBD), fault, "sbd is not running on n3"},
		{"a slow watchdog", property("stonith-watchdog-timeout=3"), sbd(), fault, "watchdog timeout is 5 s"},
		{"the watchdog for others", device("watchdog", "fence_watchdog", "pcmk_host_list=n1 n2"), sbd(), fault, "none of the surviving nodes"},
		{"a disk", patientPill, both(sbd("/dev/sdb"), unpowered), yes, ""},
		{"a disk with a long msgwait", pill, sbd("/dev/sdb"), fault, "takes at least 62 s"},
		{"a disk without sbd", patientPill, both(sbd("/dev/sdb"), noSBD), fault, "sbd is not running"},
		{"a lost disk", patientPill, both(sbd("/dev/sdb"), answers("header", 1, "")), fault, "0 of the 1"},
		{"another disk", patientPill, both(sbd("/dev/sdc"), answers("header /dev/sdc", 0, "UUID : 1")), fault,
			"is not watching any of the disks"},
		{"reservations", scsi + nodetest.Pairs("a", "provides=unfencing"), unpowered, yes, "[n1 monitor a]"},
		{"a lost key", scsi + nodetest.Pairs("a", "provides=unfencing"), answers("n2 keys", 0, "own-key a1 /dev/sdb\n0xa0 Key=0xa0"), unknown,
			"no SCSI key registered for n2"},
		{"no reservation", scsi + nodetest.Pairs("a", "provides=unfencing"), answers("keys", 0, "own-key a1 /dev/sdb\n0xa1"), fault, "no SCSI reservation"},
		{"keys that time out", scsi + nodetest.Pairs("a", "provides=unfencing"), answers("keys", 124, ""), unknown,
			"cannot read the SCSI keys"},
		{"a refusal spares the account", device("a", "fence_vmware_rest", "ip=vcenter", "pcmk_host_list=n3") +
			device("b", "fence_vmware_rest", "ip=vcenter", "pcmk_host_list=n3"), answers("login", 1, ""), unknown, "logins [n1 status a]"},
		{"reservations without unfencing", scsi, nil, unknown, "no SCSI key to remove"},

		{"a declared parameter", pdu("a", "ssl=1"), nil, yes, ""},
		{"an unread parameter", bmc("3", "pcmk_new=1"), nil, unread, "pcmk_new"},
		{"an unread value", bmc("3", "pcmk_reboot_action=diag"), nil, unread, "the value of"},
		{"a delay in hours", bmc("3", "delay=1hr"), nil, fault, "times out after 60 s"},
		{"an unread delay", bmc("3", "pcmk_delay_base=n1:5s;n3:soon"), nil, unread, "pcmk_delay_base"},
		{"an unread timeout", bmc("3") + property("stonith-timeout=1d"), nil, unread, "stonith-timeout"},
		{"an unread property", bmc("3") + property("fencing-new=1"), nil, unread, "fencing-new"},
		{"a rule", strings.Replace(bmc("3"), "<nvpair", "<rule/><nvpair", 1), nil, unread, "the rule for"},
	} {
		s := newSite(tt.cib)
		if tt.edit != nil {
			tt.edit(s)
		}
		if got := s.forecast(t.Context()); !strings.HasPrefix(got, tt.answer) || !strings.Contains(got, tt.text) {
			t.Errorf("%s: want %q with %q, got %s", tt.name, tt.answer, tt.text, got)
		}
	}
}

func TestAnAgentGetsOneHarmlessActionAndItsPasswordStaysOnTheNode(t *testing.T) {
	const password = `s3cret <&> "' $(false) \1`
	dir := t.TempDir()
	cib := "<configuration>\n<!-- it was\n" + nodetest.Pairs("a", "password=s3cret") + "-->\n" + device("a", "fence_test",
		"pcmk_host_map=n3:3", "password="+password, "action=off", "Option=off", "pcmk_status_action=off", "verbose=1", "runonfail=/bin/page",
		"passwd_script=/bin/echo s3cret", "token=lrm://") + "<primitive description=\"s3cret\"/>\n</configuration>"
	agent := "#!/bin/bash\ninput=$(cat)\n[ \"$input\" != action=metadata ] || exec echo '" + switchMetadata + "'\n" +
		`echo "$input" | tee -a "$0.input"; echo "$input" >&2`
	os.Mkdir(filepath.Join(dir, "a"), 0o700)
	for name, text := range map[string]string{"cib": cib, "fence_test": agent, "a/token": "s3cret2\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	code := strings.NewReplacer("=/usr/sbin", "="+dir, "/var/lib/pacemaker/lrm/secrets", dir).Replace(script.Named("pacemaker-doctor"))
	tools := map[string]string{"cibadmin": "cat " + dir + "/cib", "stonith_admin": "echo a"}
	run := func(_ context.Context, function string, args map[string][]string) map[string]map[string]node.Section {
		all := map[string]map[string]node.Section{}
		for member := range args {
			out := nodetest.RunScript(t, code, tools, append([]string{function}, args[member]...)...)
			if all[member], _ = node.ParseSections(out); strings.Contains(string(out), "s3cret") {
				t.Errorf("a password has left the node:\n%s", out)
			}
		}
		return all
	}
	fencing.Read(t.Context(), fencing.Cluster{Contact: "n1", Members: newSite("").facts, Run: run}).LogIn(t.Context(), []string{"n3"})
	const want = "action=status\npassword=" + password + "\npasswd_script=/bin/echo s3cret\ntoken=s3cret2\nnodename=n3\nport=3\n"
	if got, err := os.ReadFile(filepath.Join(dir, "fence_test.input")); string(got) != want {
		t.Errorf("the agent got (%v):\n%s", err, got)
	}
}

// Whatever the nodes answer, no agent gets an action that switches.
func FuzzForecast(f *testing.F) {
	f.Add(pdu("a")+bmc("3")+device("b", "fence_sbd")+levels(`target-pattern="n"`, "bmc3", "a,b", "watchdog"), switchMetadata, "3,n3,ON")
	f.Add(pdu("a", `pcmk_host_map=n3=a\ b,2`), switchMetadata, "local 192.0.2.3 dev lo src 192.0.2.3 (msgwait) : 1")
	f.Fuzz(func(t *testing.T, cib, metadata, text string) {
		s := newSite(cib)
		sbd("/dev/sdb")(s)
		s.replies = map[string]reply{"metadata": {0, metadata}, "login": {0, text}, "route": {0, text}, "header": {0, text}, "keys": {0, text}}
		s.forecast(t.Context())
		for _, login := range s.logins {
			if !slices.Contains([]string{"status", "monitor", "list", "list-status"}, strings.Fields(login)[1]) {
				t.Error(login)
			}
		}
	})
}

func TestNoLoginPutsASecretOnACommandLine(t *testing.T) {
	for cib, logins := range map[string]int{
		pdu("a"): 1, pdu("a", "community=secret"): 0, bmc("3", "hexadecimal_kg=00ff"): 0, device("a", "fence_vmware", "passwd=secret"): 0,
	} {
		s := newSite(cib)
		if answer := s.forecast(t.Context()); len(s.logins) != logins || strings.HasPrefix(answer, "unknown") != (logins == 0) {
			t.Errorf("%s: %s", cib, answer)
		}
	}
}

func TestWhatTheConfigurationSettles(t *testing.T) {
	priority := `<meta_attributes>` + nodetest.Pairs("m", "priority=1") + `</meta_attributes>`
	for _, tt := range []struct {
		name, cib       string
		edit            edit
		lists, staggers bool // n3; n1 and n2
	}{
		{name: "no delay", cib: bmc("1") + bmc("2")},
		{name: "a host list", cib: bmc("3"), lists: true},
		{name: "a host map", cib: pdu("a"), lists: true},
		{name: "a plugin's host", cib: device("a", "external/ipmi", "hostname=n3"), lists: true},
		{name: "no list, and the fencer has no device for it", cib: device("a", "fence_virsh"), edit: answers("able", 0, "No fence devices found")},
		{name: "no list, and the fencer finds it", cib: device("a", "fence_virsh"), edit: answers("able", 0, "a\n1 fence device found"), lists: true},
		{name: "no list, and the fencer does not answer", cib: device("a", "fence_virsh"), edit: answers("able", 124, "")},
		{name: "the BMC of another node, without a list", cib: device("a", "fence_ipmilan"), edit: answers("able", 0, "a")},
		{name: "sbd's disk has no slot for it yet", cib: device("a", "fence_sbd"), edit: answers("able", 0, ""), lists: true},
		{name: "only kdump", cib: device("a", "fence_kdump", "pcmk_host_list=n3")},
		{name: "a disabled device", cib: bmc("3"), edit: func(s *site) { s.state.Resources = []crm.Resource{{ID: "bmc3", Disabled: true}} }},
		{name: "no CIB", cib: pdu("a", "pcmk_delay_max=15"), edit: answers("configuration", 124, "")},
		{name: "a random delay", cib: pdu("a", "pcmk_delay_max=15"), lists: true, staggers: true},
		{name: "a delay for one", cib: bmc("1", "pcmk_delay_base=5") + bmc("2"), staggers: true},
		{name: "an unread delay for the other", cib: bmc("1", "pcmk_delay_base=5") + bmc("2", "pcmk_delay_base=five")},
		{name: "the same delay for both", cib: pdu("a", "pcmk_delay_base=5"), lists: true},
		{name: "a delay for the third", cib: bmc("1") + bmc("2") + bmc("3", "pcmk_delay_max=15"), lists: true},
		{name: "priorities", cib: property("priority-fencing-delay=15") + priority, staggers: true},
		{name: "no priorities", cib: property("priority-fencing-delay=15")},
	} {
		s := newSite(tt.cib)
		if tt.edit != nil {
			tt.edit(s)
		}

		devices := fencing.ReadDevices(t.Context(), fencing.Cluster{Contact: "n1", Members: s.facts, Run: s.run})
		if lists, staggers := devices.Covers(t.Context(), "n3"), devices.Staggers("n1", "n2"); lists != tt.lists || staggers != tt.staggers {
			t.Errorf("%s: lists: %v, staggers: %v", tt.name, lists, staggers)
		}
	}
}

func TestAnAgentThatTimesOutMayLogOut(t *testing.T) {
	dir := t.TempDir()
	const agent = "#!/bin/bash\ntrap 'touch \"$0.logout\"' INT\nsleep 60\n"
	if err := os.WriteFile(filepath.Join(dir, "fence_test"), []byte(agent), 0o700); err != nil {
		t.Fatal(err)
	}

	code := strings.Replace(script.Named("pacemaker-doctor"), "=/usr/sbin", "="+dir, 1)
	tools := map[string]string{"cibadmin": "true", "stonith_admin": "true"}
	out := nodetest.RunScript(t, code, tools, "put_fence_answers", "login\n1\nstatus\nfence_test\na\n")
	if _, err := os.Stat(filepath.Join(dir, "fence_test.logout")); err != nil || !strings.HasPrefix(string(out), "answer:0 124 ") {
		t.Errorf("%v: %s", err, out)
	}
}
