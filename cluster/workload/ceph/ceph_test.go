package ceph_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

const fsid = "6f1c2a9e-41d7-4b53-9c08-2e7d5a3b8f10" // of the recordings

// replay returns a program ceph that answers from a file in testdata, and notes each call in $ASKED.
func replay(t *testing.T, recording string) string {
	t.Helper()
	file, err := filepath.Abs(filepath.Join("testdata", recording+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return `echo "$*" >>"$ASKED"
exec awk -v call="$ ceph $*" '$0 == call { found = 1; next } found && /^exit / { exit $2 } found { print }
END { if (!found) { print "not recorded"; exit 99 } }' '` + file + `'`
}

// machine runs the real scripts, with a stand-in for the program ceph.
type machine struct {
	node.Node
	t    *testing.T
	ceph string
}

func (m machine) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	return nodetest.RunScript(m.t, c.Script, map[string]string{"ceph": m.ceph}, c.Args...), nil
}

// machines returns n1, n2 and so on with these programs.
func machines(t *testing.T, programs ...string) map[string]node.Node {
	nodes := map[string]node.Node{}
	for i, program := range programs {
		nodes["n"+string(rune('1'+i))] = machine{t: t, ceph: program}
	}
	return nodes
}

func host(daemons ...string) ceph.Host { return ceph.Host{Daemons: daemons, FSIDs: []string{fsid}} }

func TestDaemonsAreFoundOnTheDisk(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  ceph.Host
	}{
		"packages": {
			[]string{"osd/ceph-4/ceph_fsid", "osd/ceph-7/", "mon/ceph-n1/kv_backend", "mds/ceph-a/keyring", "bootstrap-osd/ceph.keyring"},
			host("osd.4", "mon.n1", "mds.a"),
		},
		"cephadm": {
			[]string{fsid + "/osd.4/unit.run", fsid + "/mds.fs.n1.xkcdab/unit.run", fsid + "/crash.n1/unit.run"},
			host("osd.4", "mds.fs.n1.xkcdab"),
		},
		"other names": {[]string{"osd/ceph-4/ceph_fsid", "osd/ceph-all/x", "osd/ceph-4.old/x", "mon/ceph-a b/x"}, host("osd.4")},
	} {
		dir := t.TempDir()
		for _, file := range c.files {
			if err := os.MkdirAll(filepath.Dir(dir+"/"+file), 0o700); err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(file, "/") {
				if err := os.WriteFile(dir+"/"+file, []byte(fsid+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		// A power-off on a UPS reads this too, so it must not wait for Ceph.
		readSections := "CEPH_DATA='" + dir + `'; look_at_work; [ ! -e "$ASKED" ] || exit 1`
		out := nodetest.RunScript(t, script.Named("upgrade-look"), map[string]string{"ceph": `: >"$ASKED"`}, "eval", readSections)
		sec, err := node.ParseSections(out)
		if diff := cmp.Diff(c.want, ceph.ParseHost(sec)); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestAskToStop(t *testing.T) {
	healthy, n2Down, noKey := replay(t, "healthy"), replay(t, "n2-down"), replay(t, "no-key")
	const foreign, missing = "echo 00000000-1111-2222-3333-444444444444", "exit 127"
	n1, n2 := host("osd.1", "mon.n1"), host("osd.2", "mon.n2")
	for name, c := range map[string]struct {
		programs []string
		groups   []ceph.Hosts
		want     string // "": yes
	}{
		"one after the other": {[]string{healthy, healthy}, []ceph.Hosts{{"n1": n1}, {"n2": n2}}, ""},
		"together": {
			[]string{healthy, healthy}, []ceph.Hosts{{"n1": n1, "n2": n2}},
			"not safe to stop: ceph osd ok-to-stop 1 2: Error EBUSY",
		},
		"another OSD is down": {
			[]string{n2Down}, []ceph.Hosts{{"n1": n1}},
			"not safe to stop: ceph osd ok-to-stop 1: Error EBUSY",
		},
		"a monitor is down": {
			[]string{n2Down}, []ceph.Hosts{{"n1": host("mon.n1")}},
			"not safe to stop: ceph mon ok-to-stop n1: Error EBUSY",
		},
		"the only MDS": {
			[]string{healthy}, []ceph.Hosts{{"n1": host("mds.n1")}},
			"not safe to stop: ceph mds ok-to-stop n1: Error EBUSY",
		},
		"another node has keys": {[]string{healthy, noKey}, []ceph.Hosts{{"n2": n2}}, ""},
		"nobody has keys":       {[]string{noKey, noKey}, []ceph.Hosts{{"n2": n2}}, "no node can query Ceph"},
		"no program":            {[]string{missing}, []ceph.Hosts{{"n1": n1}}, "the ceph command is not installed"},
		"another Ceph cluster":  {[]string{foreign, noKey}, []ceph.Hosts{{"n2": n2}}, "no node can query Ceph"},
		"an unknown fsid":       {[]string{healthy, noKey}, []ceph.Hosts{{"n2": {Daemons: n2.Daemons}}}, "no node can query Ceph"},
		"no manager answers":    {[]string{`[ "$1" = fsid ] || exit 124; ` + healthy}, []ceph.Hosts{{"n1": n1}}, "cannot determine whether"},
		"no daemons":            {[]string{missing}, []ceph.Hosts{{"n1": {}}}, ""},
	} {
		ps, err := ceph.AskToStop(t.Context(), c.groups, machines(t, c.programs...))
		if err != nil || (ps.Err() == nil) != (c.want == "") || c.want != "" && !strings.Contains(ps[0].Message, c.want) {
			t.Errorf("%s: got %v, %v; want %q", name, ps, err, c.want)
		}
	}
}

func TestReadStates(t *testing.T) {
	nodes := machines(t, replay(t, "n2-down"), replay(t, "no-key"), replay(t, "n2-down"))
	got, err := ceph.ReadStates(t.Context(), ceph.Hosts{"n2": host("osd.2", "mon.n2"), "n3": host("osd.3")}, nodes)
	want := map[string]ceph.State{
		"n2": {Askers: []string{"n1", "n3"}, Down: []string{"osd.2", "mon.n2"}, Degraded: 18},
		"n3": {Askers: []string{"n3", "n1"}, Degraded: 18},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestSteps(t *testing.T) {
	n2 := host("osd.2", "osd.5", "mon.n2", "mds.a")
	hasKey := ceph.State{Askers: []string{"n2", "n1"}, Down: []string{"osd.5"}}
	for name, c := range map[string]struct {
		turn ceph.Turn
		want []string
	}{
		"a reboot": {ceph.Turn{Host: n2, MayReboot: true, State: hasKey}, []string{
			"n2 cephspare osd.2 osd.5 mon.n2 mds.a", "n1 noout osd.2", "undo: n1 clearnoout",
			"n2 cephback osd.2 mon.n2", "n1 clearnoout", "n2 cephclean",
		}},
		"no key": {ceph.Turn{Host: host("mon.n2"), MayReboot: true, State: ceph.State{Askers: []string{"n1"}}}, []string{
			"n1 cephspare mon.n2", "n1 cephspare mon.n2", "n2 cephasked", "n1 cephback mon.n2",
		}},
		"no reboot": {ceph.Turn{Host: n2, Updates: true}, []string{
			"n2 cephspare osd.2 osd.5 mon.n2", "n2 cephback osd.2 osd.5 mon.n2", "n2 cephclean", "n2 cephold",
		}},
		"no daemons": {ceph.Turn{Updates: true, MayReboot: true}, nil},
	} {
		c.turn.Node, c.turn.ID = "n2", "2"
		s := c.turn.Steps()
		reboot := node.Step{ID: "reboot", Do: node.ActOn([]string{"n2"}, s.RebootOps...)}
		plan := node.Plan{
			Nodes: []node.PlanNode{{Name: "n1"}, {Name: "n2"}}, Steps: slices.Concat(s.Ask, s.BeforeReboot, []node.Step{reboot}, s.Back),
		}
		var got []string
		add := func(prefix string, a node.Act) {
			for _, op := range a.Ops {
				got = append(got, strings.TrimSpace(prefix+a.Nodes[0]+" "+string(op.Kind)+" "+op.Name))
			}
		}
		for _, step := range plan.Steps {
			add("", step.Do)
			for _, undo := range step.Undo {
				add("undo: ", undo)
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" || plan.Check() != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, plan.Check(), diff)
		}
	}
}

func TestAJournalCannotPassOptionsToCeph(t *testing.T) {
	for _, word := range []string{"--force", "osd.all", "osd.*", "mon.-i", ""} {
		steps := ceph.Turn{Node: "n1", ID: "1", Host: host(word), MayReboot: true}.Steps()
		if plan := (node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: steps.Ask}); plan.Check() == nil {
			t.Errorf("%q is accepted", word)
		}
	}
}

func TestOps(t *testing.T) {
	// The node's own directories are empty, as they are if its disks were not found. A wait gives up after its second look.
	const setup = `ENTRY=${ASKED%/*} CEPH_DATA=${ASKED%/*}; exec 2>&1; sync() { :; }
await_once() { sleep() { SECONDS=$((SECONDS + 60)); }; "$@" 2>"$ENTRY/why"; echo "$?" $(<"$ENTRY/why"); }
`
	const flags = `; grep set-group "$ASKED"; true`
	const ofOldJournal = `list_ceph_daemons() { echo osd.2; }; `
	for name, c := range map[string]struct{ recording, code, want string }{
		"all are back":              {"healthy", "name='osd.2 mon.n2' await_once op_cephback", "0"},
		"an OSD is missing":         {"n2-down", "name='osd.1 osd.2' await_once op_cephback", "79 still down: osd.2"},
		"a monitor is missing":      {"n2-down", "name='osd.1 mon.n2' await_once op_cephback", "79 still down: mon.n2"},
		"a monitor does not answer": {"healthy", "name=mon.n3 await_once op_cephback", "79 still down: mon.n3"},
		"the admin has given up":    {"n2-given-up", "name='osd.2 mon.n2' await_once op_cephback", "0"},
		"Ceph does not answer":      {"no-key", "name=osd.2 await_once op_cephback", "79 ceph osd dump: not recorded"},
		"clean":                     {"healthy", "n=0 await_once op_cephclean", "0"},
		"degraded":                  {"n2-down", "n=0 await_once op_cephclean | cut -d: -f1", "79 placement groups are not clean"},
		"as degraded as before":     {"n2-down", "n=18 await_once op_cephclean", "0"},
		"noout is set":              {"healthy", "name=osd.2 op_noout && [ -e $ENTRY/noout ]" + flags, "osd set-group noout osd.2"},
		"the admin's noout stays": {
			"n2-down", "name='osd.1 osd.2'; op_noout && op_clearnoout && op_clearnoout" + flags,
			"osd set-group noout osd.1\nosd unset-group noout osd.1",
		},
		"noout is repeated": {
			"n2-down", "echo osd.1 >$ENTRY/noout; name=osd.1; op_noout && op_clearnoout" + flags,
			"osd set-group noout osd.1\nosd unset-group noout osd.1",
		},
		"noout cannot be cleared": {
			"no-key", "echo osd.1 >$ENTRY/noout; op_clearnoout 2>&1 | tail -n1",
			"failed to clear the noout flag; when Ceph responds again, run: ceph osd unset-group noout osd.1",
		},
		"an old journal asks":    {"healthy", ofOldJournal + "name='' await_once op_ceph", "0"},
		"an old journal waits":   {"n2-down", ofOldJournal + "name=back await_once op_ceph", "79 still down: osd.2"},
		"an old journal goes on": {"healthy", ofOldJournal + "name=back await_once op_ceph", "0"},
		"a reboot without an answer": {
			"no-key", ofOldJournal + "can_ceph_spare_node; op_cephasked; can_ceph_spare_node && echo yes",
			"ceph osd ok-to-stop 2: not recorded\nyes",
		},
	} {
		out := nodetest.RunScript(t, script.Change("upgrade.sh", "power.sh"), map[string]string{"ceph": replay(t, c.recording)}, "eval", setup+c.code)
		if got := strings.TrimSpace(string(out)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPlacementGroupsThatOnlyMoveDoNotHoldUpARun(t *testing.T) {
	for states, want := range map[string]uint32{
		"0 pgs: ; 0 B data": 0,
		"9 pgs: 1 active+clean+scrubbing+deep, 3 active+remapped+backfill_wait, 5 active+clean; 0 B data":                 0,
		"9 pgs: 1 activating, 2 unknown, 3 stale+active+clean, 1 active+recovering, 2 active+clean; 1/9 objects degraded": 7,
	} {
		program := `case $1 in fsid) echo ` + fsid + ` ;; pg) echo '` + states + `' ;; esac`
		got, err := ceph.ReadStates(t.Context(), ceph.Hosts{"n1": host("osd.1")}, machines(t, program))
		if err != nil || got["n1"].Degraded != want {
			t.Errorf("%s: got %v, %v; want %d", states, got, err, want)
		}
	}
}

func TestRemovalNamesTheSteps(t *testing.T) {
	var ps problem.Problems
	ceph.CheckRemoval(&ps, "n2", host("osd.2", "osd.5", "mon.n2"))
	for _, step := range []string{"ceph osd out osd.2 osd.5", "pveceph osd destroy", "pveceph mon destroy n2"} {
		if ps[0].Harm != "ceph:n2" || !strings.Contains(ps[0].Remedy.String(), step) {
			t.Errorf("want %q: %+v", step, ps)
		}
	}
}

func FuzzParseHost(f *testing.F) {
	f.Add("osd.4\nmon.n1\n", "/var/lib/ceph/"+fsid+"/osd.4")
	f.Fuzz(func(t *testing.T, daemons, fsids string) {
		h := ceph.ParseHost(map[string]node.Section{"ceph-daemons": {Out: []byte(daemons)}, "ceph-fsids": {Out: []byte(fsids)}})
		s := ceph.Turn{Node: "n1", ID: "1", Host: h, MayReboot: true}.Steps()
		plan := node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: slices.Concat(s.Ask, s.BeforeReboot, s.Back)}
		if err := plan.Check(); err != nil {
			t.Error(err)
		}
	})
}
