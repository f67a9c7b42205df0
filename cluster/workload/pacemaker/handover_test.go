package pacemaker_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/nodetest"
)

const (
	pacemakerKey = "/etc/pacemaker/authkey"
	secret       = "secret\x00key"
)

// host answers like script/handover.sh.
type host struct {
	node.Node
	files  map[string]string // by the names of their records
	things map[string]string // what exists, as KIND:NAME; a disk has its header

	hostname  string // of a new node; "": its name in the cluster
	isSBDIdle bool   // on a member, sbd is enabled and does not run
}

func (h host) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	out := ""
	for name, content := range h.files {
		out += nodetest.Section(name, 0, base64.StdEncoding.EncodeToString([]byte(content)))
	}
	for i, question := range c.Args[1:] {
		if answer, exists := h.things[question]; exists {
			out += nodetest.Section(fmt.Sprint("answer:", i), 0, answer)
		}
	}
	return []byte(out + nodetest.Section("end", 0, "")), nil
}

// planHandover plans that n4 joins three members. sbd runs on them if they have settings for it.
func planHandover(t *testing.T, w *clustertest.World, members [3]host, n4 host, sbd node.Unit) (*node.Plan, error) {
	t.Helper()
	v, f := w.View(t), w.Machine("n4").Facts()
	f.Units["sbd"], f.SBDSettings = sbd, node.ParseSBDSettings(n4.files["sbd"])
	f.Hostname = cmp.Or(n4.hostname, f.Hostname)
	nodes := map[string]node.Node{"n4": n4}
	for i, n := range v.Nodes {
		nodes[n.Name] = members[i]
		if settings, runs := members[i].files["sbd"]; runs {
			n.Facts.Units["sbd"] = node.Unit{Loaded: true, Active: "active"}
			if members[i].isSBDIdle {
				n.Facts.Units["sbd"] = node.Unit{Loaded: true, Enabled: true}
			}
			n.Facts.SBDSettings = node.ParseSBDSettings(settings)
			n.Facts.SBDDisk = len(n.Facts.SBDSettings.Disks) > 0
		}
	}
	handover, err := pacemaker.ReadHandover(t.Context(), v, []*node.Facts{f}, nodes)
	if err != nil {
		t.Fatal(err)
	}
	specs, _ := machine.ParseNodes([]string{"n4,link0=10.0.0.4,link1=10.0.1.4"})
	return planner.Add(planner.AddSpec{Nodes: specs}, v, []*node.Facts{f}, clustertest.Key, handover)
}

// plannedFile returns what a plan puts at a path, or "".
func plannedFile(p *node.Plan, path string) string {
	for _, s := range p.Steps {
		if i := slices.IndexFunc(s.Do.Ops, func(o op.Op) bool { return o.Kind == op.KindPutFile && o.Path == path }); i >= 0 {
			return string(p.Blobs[s.Do.Ops[i].Blob])
		}
	}
	return ""
}

func TestANewNodeGetsSBDsSettingsForItsOwnDevices(t *testing.T) {
	const watchdog = "watchdog:/dev/watchdog"
	for _, tt := range []struct {
		name, theirs, own string
		things            map[string]string
		hostname          string
		want, refusal     string
	}{
		{name: "its own name", theirs: "# -n x\nSBD_OPTS=\"-v -n n1 -P\"\n", things: map[string]string{watchdog: ""},
			want: "# -n x\nSBD_OPTS=\"-v -n n4 -P\"\n"},
		{name: "only a name", theirs: "SBD_OPTS=\"-n n1\"\n", things: map[string]string{watchdog: ""}, want: "SBD_OPTS=\"-n n4\"\n"},
		{name: "no watchdog", theirs: "A=b\n", refusal: "watchdog device /dev/watchdog does not exist"},
		{name: "its own watchdog", theirs: "SBD_WATCHDOG_DEV=/dev/watchdog1\nA=b", things: map[string]string{watchdog: ""},
			want: "A=b\nSBD_WATCHDOG_DEV=\"/dev/watchdog\"\n"},
		{name: "the watchdog chosen for it", theirs: "A=b\n", own: "SBD_WATCHDOG_DEV=/dev/watchdog1",
			things: map[string]string{watchdog: "", watchdog + "1": ""}, want: "A=b\nSBD_WATCHDOG_DEV=\"/dev/watchdog1\"\n"},
		{name: "also against an option", theirs: "SBD_OPTS='-w /dev/watchdog'\n", own: "SBD_WATCHDOG_DEV=/dev/watchdog1",
			things: map[string]string{watchdog: "", watchdog + "1": ""},
			want:   "SBD_OPTS='-w /dev/watchdog1'\nSBD_WATCHDOG_DEV=\"/dev/watchdog1\"\n"},
		{name: "the default is no choice", theirs: "SBD_WATCHDOG_DEV=/dev/watchdog1\n", own: "SBD_WATCHDOG_DEV=/dev/watchdog",
			things: map[string]string{watchdog: "", watchdog + "1": ""}, want: "SBD_WATCHDOG_DEV=/dev/watchdog1\n"},
		{name: "a longer host name", theirs: "SBD_OPTS='-v'\nSBD_DEVICE=/dev/sdb\n", hostname: "n4.example.org",
			things: map[string]string{watchdog: "", "disk:/dev/sdb": "ours"}, want: "SBD_DEVICE=/dev/sdb\nSBD_OPTS=\"-v -n n4\"\n"},
		{name: "one name is enough", theirs: "SBD_OPTS='-n n1'\nSBD_DEVICE=/dev/sdb\n", hostname: "n4.example.org",
			things: map[string]string{watchdog: "", "disk:/dev/sdb": "ours"}, want: "SBD_OPTS='-n n4'\nSBD_DEVICE=/dev/sdb\n"},
		{name: "no name without a disk", theirs: "A=b\n", hostname: "n4.example.org", things: map[string]string{watchdog: ""}, want: "A=b\n"},
		{name: "/dev/null is no watchdog", theirs: "A=b\n", own: "SBD_WATCHDOG_DEV=/dev/null",
			things: map[string]string{"watchdog:/dev/null": ""}, refusal: "watchdog device /dev/watchdog does not exist"},
		{name: "the same disk", theirs: "SBD_DEVICE=/dev/sdb\n", things: map[string]string{watchdog: "", "disk:/dev/sdb": "ours"},
			want: "SBD_DEVICE=/dev/sdb\n"},
		{name: "no disk", theirs: "SBD_DEVICE=/dev/sdb\n", things: map[string]string{watchdog: ""}, refusal: "/dev/sdb does not exist"},
		{name: "another disk at that path", theirs: "SBD_DEVICE=/dev/sdb\n",
			things: map[string]string{watchdog: "", "disk:/dev/sdb": "data"}, refusal: "/dev/sdb is unreadable or is not the shared sbd disk"},
		{name: "the disk at another path", theirs: "SBD_DEVICE=/dev/sdb\n", own: "SBD_DEVICE=/dev/sdc",
			things: map[string]string{watchdog: "", "disk:/dev/sdb": "data", "disk:/dev/sdc": "ours"}, want: "SBD_DEVICE=\"/dev/sdc\"\n"},
		{name: "the disk of another cluster", theirs: "SBD_DEVICE=/dev/sdb\n", own: "SBD_DEVICE=/dev/sdc",
			things: map[string]string{watchdog: "", "disk:/dev/sdc": "theirs"}, refusal: "/dev/sdb does not exist"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := host{files: map[string]string{"sbd": tt.theirs}, things: map[string]string{"disk:/dev/sdb": "ours"}}
			n4 := host{files: map[string]string{"sbd": tt.own}, things: tt.things, hostname: tt.hostname}
			p, err := planHandover(t, clustertest.WithPacemaker(t, 3, 4), [3]host{m, m, m}, n4, node.Unit{Loaded: true})
			if err != nil || tt.refusal != "" {
				if !strings.Contains(fmt.Sprint(err), cmp.Or(tt.refusal, "no refusal")) {
					t.Errorf("got %v, want %q", err, tt.refusal)
				}
			} else if got := plannedFile(p, "/etc/sysconfig/sbd"); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAnSBDThatRunsOnNoMemberIsNotHandedOver(t *testing.T) {
	m := host{files: map[string]string{"sbd": "A=b\n"}, isSBDIdle: true}
	for _, sbd := range []node.Unit{{}, {Loaded: true}, {Loaded: true, Enabled: true}} {
		p, err := planHandover(t, clustertest.WithPacemaker(t, 3, 4), [3]host{m, m, m}, host{}, sbd)
		if err != nil {
			t.Fatalf("%+v: %v", sbd, err)
		}
		shown, _ := json.Marshal(p.Steps)
		disables := strings.Contains(string(shown), "disable the inactive sbd service") || strings.Contains(string(shown), "disable sbd")
		if strings.Contains(string(shown), "enable sbd") || disables != sbd.Enabled {
			t.Errorf("%+v: got %s", sbd, shown)
		}
		if !strings.Contains(fmt.Sprint(p.Notes), "no member is running sbd; however, sbd is enabled on n1, n2, n3") {
			t.Errorf("%+v: got the warnings %v", sbd, p.Notes)
		}
	}
}

func TestTheWarningOfSBDsDropInsEndsWhenTheyAreCopied(t *testing.T) {
	m := host{files: map[string]string{"sbd": "A=b\n", "dropins": "delay.conf\n"}}
	for own, want := range map[string]bool{"": true, "other.conf\n": true, "delay.conf\nother.conf\n": false} {
		n4 := host{files: map[string]string{"dropins": own}, things: map[string]string{"watchdog:/dev/watchdog": ""}}
		p, err := planHandover(t, clustertest.WithPacemaker(t, 3, 4), [3]host{m, m, m}, n4, node.Unit{Loaded: true})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(fmt.Sprint(p.Notes), "sbd.service.d") != want {
			t.Errorf("%q: got %v", own, p.Notes)
		}
	}
}

func TestOnlyTheNewNodeGetsTheKeyOfMostMembers(t *testing.T) {
	with := func(key string) host { return host{files: map[string]string{"key": key, "pcs": ""}} }
	members := [3]host{with("older"), with(secret), with(secret)}
	p, err := planHandover(t, clustertest.WithPacemaker(t, 3, 4), members, host{}, node.Unit{Loaded: true, Enabled: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range p.NodeNames() {
		if _, gets := p.BlobsFor(name)[node.Hash([]byte(secret))]; gets != (name == "n4") {
			t.Errorf("%s gets the key: %t", name, gets)
		}
	}
	shown, _ := json.Marshal(p)
	if strings.Contains(string(shown), "secret") {
		t.Errorf("the plan shows the key: %s", shown)
	}
	for _, words := range []string{"the key from n2 and n3", "pcs host auth n4", "disable the inactive sbd service"} {
		if !strings.Contains(string(shown), words) {
			t.Errorf("the plan does not say %q: %s", words, shown)
		}
	}
}

func TestANewNodeGetsTheUIDGIDFilesThatDoNoHarm(t *testing.T) {
	m := host{files: map[string]string{
		"uidgid:known": "uidgid {\n uid: app\n gid: 77\n}", "uidgid:unknown": "uidgid {\n gid: nobody-here\n}", "uidgid:differs": "a",
	}}
	n4 := host{files: map[string]string{"uidgid:differs": "b"}, things: map[string]string{"uid:app": ""}}
	p, err := planHandover(t, clustertest.Running(t, 3, 4, nil), [3]host{m, m, m}, n4, node.Unit{})
	if err != nil {
		t.Fatal(err)
	}
	for name, isGiven := range map[string]bool{"known": true, "unknown": false, "differs": false} {
		path := "/etc/corosync/uidgid.d/" + name
		if isWarned := strings.Contains(fmt.Sprint(p.Notes), path); (plannedFile(p, path) != "") != isGiven || isWarned == isGiven {
			t.Errorf("%s: given %q, with the warnings %v", name, plannedFile(p, path), p.Notes)
		}
	}
}

// sbd must be enabled for the cluster's corosync, and never for the one that the machine had before.
func TestAFailedAddTakesTheHandoverBackBeforeTheOldCorosyncStarts(t *testing.T) {
	for _, wasEnabled := range []bool{false, true} {
		t.Run(fmt.Sprint("sbd was enabled: ", wasEnabled), func(t *testing.T) { checkFailedHandover(t, wasEnabled) })
	}
}

func checkFailedHandover(t *testing.T, wasEnabled bool) {
	w := clustertest.WithPacemaker(t, 3, 4)
	m := host{files: map[string]string{"key": secret, "sbd": "A=b\n"}}
	own := host{files: map[string]string{"debian": ""}, things: map[string]string{"watchdog:/dev/watchdog": ""}}
	n4 := w.Machine("n4")
	n4.SetFile(pacemakerKey, "its own")
	if wasEnabled {
		n4.Enable("sbd")
	}
	for _, name := range clustertest.NodeNames(1, 3) {
		w.Machine(name).Sbd()
	}
	p, err := planHandover(t, w, [3]host{m, m, m}, own, node.Unit{Loaded: true, Enabled: wasEnabled})
	if err != nil {
		t.Fatal(err)
	}
	n4.Fail = func(_ node.Note, o op.Op) error {
		isSetUp := n4.Enabled("sbd") && n4.File("/etc/default/sbd") == "A=b\n" && n4.File(pacemakerKey) == secret
		switch {
		case o == op.StartUnit("corosync") && isSetUp:
			return errors.New("it broke")
		case o.Kind == op.KindResetUnit && n4.Enabled("sbd"):
			t.Errorf("the old %s starts with sbd", o.Unit)
		}
		return nil
	}
	err = w.CarryOut(t, p)
	if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone {
		t.Fatalf("corosync was started without the handover, or the add was not undone: %v", err)
	}
	if n4.File(pacemakerKey) != "its own" || n4.File(pacemakerKey+".bak")+n4.File("/etc/default/sbd") != "" ||
		n4.Enabled("sbd") != wasEnabled {
		t.Error("n4 is not as before")
	}
}

func TestANodeThatLeavesLosesPacemakersKey(t *testing.T) {
	w := clustertest.WithPacemaker(t, 4, 4)
	n4 := w.Machine("n4")
	n4.SetFile(pacemakerKey, secret)
	p, err := dryrun.Separate("n4", w.View(t))
	w.MustRun(t, p, err)
	if n4.File(pacemakerKey) != "" || n4.File(pacemakerKey+".bak") != "" {
		t.Error("the node still has the key")
	}
}
