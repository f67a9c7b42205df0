package doctor_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestFixMendsWhatIsSafe(t *testing.T) {
	all := []string{"n1", "n2", "n3"}
	stop := func(w *clustertest.World, nodes ...string) {
		for _, n := range nodes {
			w.Machine(n).Stop("corosync")
		}
	}
	tests := []struct {
		name  string
		plant func(*clustertest.World)
	}{
		{"a stopped node", func(w *clustertest.World) { stop(w, "n3") }},
		{"all stopped", func(w *clustertest.World) { stop(w, all...) }},
		{"a file that is gone", func(w *clustertest.World) { stop(w, "n3"); w.Machine("n3").SetFile(node.ConfPath, "") }},
		{"a broken file", func(w *clustertest.World) {
			stop(w, "n3")
			clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", "n3")
		}},
		{"a broken file everywhere", func(w *clustertest.World) {
			stop(w, all...)
			clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", all...)
		}},
		{"another key", func(w *clustertest.World) { stop(w, "n3"); w.Machine("n3").SetFile(node.KeyPath, "x") }},
		{"no key", func(w *clustertest.World) { stop(w, "n3"); w.Machine("n3").SetFile(node.KeyPath, "") }},
		{"no file and no key", func(w *clustertest.World) {
			stop(w, "n3")
			w.Machine("n3").SetFile(node.ConfPath, "")
			w.Machine("n3").SetFile(node.KeyPath, "")
		}},
		{"a file of an old backup", func(w *clustertest.World) {
			stop(w, "n3")
			clustertest.Replacing(w, "config_version: 1", "config_version: 3", "n1", "n2")
			w.Machine("n1").Reload()
			if err := w.Machine("n3").Start("corosync"); err != nil {
				panic(err)
			}
			w.Settle()
		}},
	}
	for _, runs := range []bool{false, true} {
		tests = append(tests, struct {
			name  string
			plant func(*clustertest.World)
		}{fmt.Sprintf("a machine that was reinstalled, corosync runs: %v", runs), func(w *clustertest.World) { w.Reinstall(t, "n3", runs) }})
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			tt.plant(w)
			if causes := w.FixAll(t); len(causes) > 0 {
				t.Errorf("left:\n%s", clustertest.Describe(causes))
			}
		})
	}
}

// A newer file that one node alone has is not what the others are to run, when they
// run another, and /etc/pve has that too.
func TestFixRollsOutNoLoneNewerFile(t *testing.T) {
	edited := func(w *clustertest.World) *clustertest.World {
		w.Trouble = nil
		clustertest.Replacing(w, "config_version: 1", "config_version: 99", "n2")
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken: 9000", "n2")
		return w
	}
	for name, w := range map[string]*clustertest.World{
		"two nodes": edited(clustertest.Running(t, 2, 2, nil)), "three nodes": edited(clustertest.Running(t, 3, 3, nil)),
		"two of Proxmox VE": edited(clustertest.WithPVE(t, 2, 2)), "three of Proxmox VE": edited(clustertest.WithPVE(t, 3, 3)),
	} {
		t.Run(name, func(t *testing.T) {
			causes := clustertest.Diagnose(w.ExaminedView(t))
			if len(causes) != 1 || causes[0].Code != problem.CodeAhead || causes[0].Node != "n2" {
				t.Errorf("got\n%s", clustertest.Describe(causes))
			}
			clustertest.WantNothingFixed(t, causes)
			p, err := dryrun.SyncConf(planner.SyncSpec{}, w.View(t), clustertest.Key) // the command of the cause
			w.MustRun(t, p, err)
			for _, m := range w.Machines() {
				if text := m.File(node.ConfPath); !strings.Contains(text, "config_version: 1\n") || text != m.Running() {
					t.Errorf("%s runs\n%s", m.Name(), m.Running())
				}
			}
		})
	}
	for name, w := range map[string]*clustertest.World{"the other is away": edited(clustertest.Running(t, 2, 2, nil)), "the other of Proxmox VE is away": edited(clustertest.WithPVE(t, 2, 2))} {
		t.Run(name, func(t *testing.T) {
			w.Machine("n1").Deaf = true
			causes := w.FixAll(t)
			if len(causes) == 0 || causes[0].Code != problem.CodeConfigPending || causes[0].Node != "n2" {
				t.Errorf("got\n%s", clustertest.Describe(causes))
			}
			if text := w.Machine("n2").Running(); !strings.Contains(text, "config_version: 1\n") {
				t.Errorf("it runs\n%s", text)
			}
		})
	}
}

// Nor is what all nodes have, while /etc/pve has what runs.
func TestFixLeavesWhatIsInEtcPVE(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	clustertest.Replacing(w, "config_version: 1", "config_version: 99", "n1", "n2", "n3")
	if causes := w.FixAll(t); len(causes) != 1 || causes[0].Code != problem.CodeConfigPending {
		t.Errorf("got\n%s", clustertest.Describe(causes))
	}
	if text := w.Machine("n2").Published(); !strings.Contains(text, "config_version: 1\n") {
		t.Errorf("/etc/pve has\n%s", text)
	}
}

// Where corosync starts nowhere, all nodes get one file without the line that
// is in the way, under a version that none of them had.
func TestMendPutsOneFileOnAllNodes(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.StopAll()
	clustertest.Replacing(w, "config_version: 1", "config_version: 9", "n2")
	clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", "n1", "n2", "n3")
	p, err := doctor.PlanMend(w.ExaminedView(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	text := w.Machine("n3").File(node.ConfPath)
	if !strings.Contains(text, "config_version: 10") || !strings.Contains(text, "\t# token 5000") {
		t.Errorf("got\n%s", text)
	}
}

func TestMendRefuses(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	_, err := doctor.PlanMend(w.ExaminedView(t))
	if err == nil || !strings.Contains(err.Error(), "corosync is running") {
		t.Errorf("with a cluster that runs: %v", err)
	}
	w.Trouble = nil
	w.StopAll()
	clustertest.Replacing(w, "ring0_addr: 10.0.0.2", "ring0_addr: n2.lan", "n1", "n2", "n3")
	_, err = doctor.PlanMend(w.ExaminedView(t))
	if err == nil || !strings.Contains(err.Error(), "no node has a valid earlier version of /etc/corosync/corosync.conf") {
		t.Errorf("without a file to go back to: %v", err)
	}
}

// The newest earlier file that corosync takes is the one to go back to.
func TestMendGoesBackToAnEarlierFile(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	good := w.Machine("n1").File(node.ConfPath)
	w.StopAll()
	clustertest.Replacing(w, "ring0_addr: 10.0.0.2", "ring0_addr: n2.lan", "n1", "n2", "n3")
	clustertest.Replacing(w, "config_version: 1", "config_version: 4", "n1", "n2", "n3")
	v := w.ExaminedView(t)
	v.Nodes[1].Facts.Symptoms.Kept = [][]byte{[]byte("nothing"), []byte(good)}
	p, err := doctor.PlanMend(v)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	if text := w.Machine("n3").File(node.ConfPath); text != strings.Replace(good, "config_version: 1", "config_version: 5", 1) {
		t.Errorf("got\n%s", text)
	}
}

// allOff is a cluster of five whose nodes are all stopped, with files that an
// edit has changed.
func allOff(t *testing.T, edit func(*clustertest.World)) *clustertest.World {
	t.Helper()
	w := clustertest.Running(t, 5, 5, nil)
	w.Trouble = nil
	w.StopAll()
	edit(w)
	return w
}

// A node that was off while the cluster was changed has a file that corosync
// takes. It is not what the others go back to because of a mistake in theirs.
func TestDoctorDoesNotGoBackToAStaleFile(t *testing.T) {
	w := allOff(t, func(w *clustertest.World) {
		clustertest.Replacing(w, "config_version: 1", "config_version: 7", clustertest.FiveNames[1:]...)
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", clustertest.FiveNames[1:]...)
	})
	for _, c := range clustertest.Diagnose(w.ExaminedView(t)) {
		if strings.Contains(c.Command, "--from n1") || strings.Contains(c.Command, "start") {
			t.Errorf("it proposes %s", c.Command)
		}
	}
	if left := w.FixAll(t); len(left) > 0 {
		t.Errorf("left:\n%s", clustertest.Describe(left))
	}
	w.SettledOn(t, clustertest.FiveNames...)
	for n, v := range w.Versions() {
		if v != "8" {
			t.Errorf("%s has version %s", n, v)
		}
	}
}

// Nor to that of another cluster, however high its version.
func TestDoctorDoesNotTakeTheFileOfAnotherCluster(t *testing.T) {
	w := allOff(t, func(w *clustertest.World) {
		clustertest.Replacing(w, "cluster_name: prod", "cluster_name: other", "n1")
		clustertest.Replacing(w, "config_version: 1", "config_version: 70", "n1")
		clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", clustertest.FiveNames[1:]...)
	})
	w.FixAll(t)
	for _, n := range clustertest.FiveNames[1:] {
		if text := w.Machine(n).File(node.ConfPath); !strings.Contains(text, "cluster_name: prod") {
			t.Errorf("%s has\n%s", n, text)
		}
	}
}

// Where keys differ, the mode of each is mended, and each stays what it is.
func TestFixMendsTheModeOfDifferentKeys(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n2").Stop("corosync")
	w.Machine("n2").SetFile(node.KeyPath, strings.Repeat("x", node.MinKeySize))
	v := w.ExaminedView(t)
	for i := range v.Nodes {
		v.Nodes[i].Facts.Symptoms.KeyMode = "644"
	}
	causes := clustertest.Diagnose(v)
	i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeKeyMode })
	if i < 0 {
		t.Fatalf("got\n%s", clustertest.Describe(causes))
	}
	before := [2]string{w.Machine("n1").File(node.KeyPath), w.Machine("n2").File(node.KeyPath)}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	p, err := doctor.PlanFix(t.Context(), &causes[i], v, nodes)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	if after := [2]string{w.Machine("n1").File(node.KeyPath), w.Machine("n2").File(node.KeyPath)}; after != before {
		t.Error("a key was changed")
	}
	if ps := status.New(w.View(t)).Problems; !ps.HasCode(problem.CodeKeyOwed, "") {
		t.Errorf("the exposure was forgotten: %v", ps)
	}
}

// After a power cut one node that does not come up keeps none of the others
// down, nor does it have the file taken back that the others need.
func TestFixKeepsWhatCameUp(t *testing.T) {
	tests := []struct {
		name  string
		plant func(*clustertest.World)
		off   []string
	}{
		{"all stopped", func(*clustertest.World) {}, []string{"n3"}},
		{"one does not answer", func(w *clustertest.World) { w.Die("n5") }, []string{"n3", "n5"}},
		{"a broken file everywhere", func(w *clustertest.World) {
			clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", clustertest.FiveNames...)
		}, []string{"n3"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := allOff(t, tt.plant)
			w.Machine("n3").Fail = func(_ node.Note, o op.Op) error {
				if o.Kind == op.KindStartUnit {
					return errors.New("no such device")
				}
				return nil
			}
			if err := w.FirstFix(t); operation.CommitPointOf(err) == "" {
				t.Errorf("what stands is not told: %v", err)
			}
			for _, n := range clustertest.FiveNames {
				if up := w.Machine(n).Active("corosync"); up == slices.Contains(tt.off, n) {
					t.Errorf("%s: corosync runs: %v", n, up)
				}
				if strings.Contains(w.Machine(n).File(node.ConfPath), "\ttoken 5000") {
					t.Errorf("%s has the broken file again", n)
				}
			}
		})
	}
}

// Where the nodes that do not answer may be a cluster that runs, no node is
// started on a file that is ahead of theirs.
func TestMendWaitsForAMajority(t *testing.T) {
	broken := func(deaf int) *view.View {
		w := clustertest.Running(t, 5, 5, nil)
		w.Trouble = nil
		for i, n := range clustertest.FiveNames {
			if i >= 5-deaf {
				w.Machine(n).Deaf = true
				continue
			}
			w.Machine(n).Stop("corosync")
			clustertest.Replacing(w, "totem {", "totem {\n\ttoken 5000", n)
		}
		return w.ExaminedView(t)
	}
	v := broken(3)
	const reason = "corosync may still be running on n3, n4 and n5, where corosync.conf cannot be restored (only 2 of 5 votes are reachable)"
	if _, err := doctor.PlanMend(v); err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("three of five may be running: %v", err)
	}
	c := clustertest.Diagnose(v)[0]
	const remedy = "Bring n3, n4 or n5 back online, or make sure that corosync is not running on any offline node."
	if c.Fixable() || c.Command != "" || !strings.Contains(c.Remedy, remedy) {
		t.Errorf("doctor says:\n%s", clustertest.Describe([]doctor.Cause{c}))
	}
	v = broken(2)
	if _, err := doctor.PlanMend(v); err != nil {
		t.Errorf("two of five cannot be quorate without the others: %v", err)
	}
	if c := clustertest.Diagnose(v)[0]; !c.Fixable() {
		t.Errorf("doctor says:\n%s", clustertest.Describe([]doctor.Cause{c}))
	}
}

// A mistake in what the traffic is protected by, or carried by, does not turn
// it off: the value that it had before comes back.
func TestMendKeepsWhatIsWeighty(t *testing.T) {
	tests := []struct{ name, good, bad string }{
		{"cipher", "crypto_cipher: aes256", "crypto_cipher: aes-256"},
		{"hash", "crypto_hash: sha256", "crypto_hash: sha257"},
		{"transport", "transport: knet", "transport: kent"},
		{"a colon", "crypto_cipher: aes256", "crypto_cipher aes256"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			good := w.Machine("n1").File(node.ConfPath)
			for _, n := range []string{"n1", "n2", "n3"} {
				w.Machine(n).Stop("corosync")
				clustertest.Replacing(w, tt.good, tt.bad, n)
				clustertest.Replacing(w, "config_version: 1", "config_version: 4", n)
				clustertest.Replacing(w, "logging {", "logging {\n\tdebug: on", n)
			}
			v := w.ExaminedView(t)
			if _, err := doctor.PlanMend(v); err == nil {
				t.Error("without an earlier file there is nothing to go by, and it has a plan")
			}
			v.Nodes[2].Facts.Symptoms.Kept = [][]byte{[]byte(good)}
			p, err := doctor.PlanMend(v)
			if err != nil {
				t.Fatal(err)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			w.SettledOn(t, "n1", "n2", "n3")
			want := strings.NewReplacer("config_version: 1", "config_version: 5", "logging {", "logging {\n\tdebug: on").Replace(good)
			if text := w.Machine("n1").File(node.ConfPath); text != want {
				t.Errorf("got\n%s", text)
			}
		})
	}
}

// Nor does a file take over that has no encryption where the last good one had.
func TestMendDoesNotTurnEncryptionOff(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	good := w.Machine("n1").File(node.ConfPath)
	for _, n := range []string{"n1", "n2", "n3"} {
		w.Machine(n).Stop("corosync")
		clustertest.Replacing(w, "crypto_cipher: aes256", "crypto_ciper aes256", n)
		clustertest.Replacing(w, "crypto_hash: sha256", "crypto_hahs sha256", n)
		clustertest.Replacing(w, "config_version: 1", "config_version: 4", n)
	}
	v := w.ExaminedView(t)
	v.Nodes[0].Facts.Symptoms.Kept = [][]byte{[]byte(good)}
	p, err := doctor.PlanMend(v)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	if text := w.Machine("n1").File(node.ConfPath); !strings.Contains(text, "\n    crypto_cipher: aes256") {
		t.Errorf("got\n%s", text)
	}
}
