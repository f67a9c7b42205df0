package view_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// remedyFor is what the admin is told to do about a node.
func remedyFor(ps problem.Problems, node string) string {
	for _, p := range ps {
		if p.Node == node {
			return p.Remedy.String()
		}
	}
	return ""
}

func TestAfterAPowerCutTheOthersStartWithoutANewMachine(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil // all of it stops
	for _, name := range []string{"n1", "n2"} {
		w.Machine(name).Stop("corosync")
	}
	w.Reinstall(t, "n3", false)
	p, err := dryrun.Start(planner.ServiceSpec{All: true}, clustertest.ReadFrom(t, w.Admin.Connect))
	if err != nil {
		t.Fatal(err)
	}
	if got := remedyFor(p.Notes, "n3"); !strings.HasSuffix(got, ":\n  clusterctl add n3") {
		t.Errorf("for n3: %q", got)
	}
	nodes := w.Nodes()
	if err := w.Executor().Run(t.Context(), p, nodes); err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(nodes)
	w.AddAgain(t, "n3")
	if s := status.New(clustertest.ReadFrom(t, w.Admin.Connect)); len(s.Problems) > 0 {
		t.Errorf("in the end: %v", s.Problems)
	}
}

func TestALostKeyOfAClusterThatIsStoppedHasAWayOut(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	for _, name := range []string{"n1", "n2", "n3"} {
		w.Machine(name).Stop("corosync")
	}
	w.Machine("n3").SetFile(node.KeyPath, "")
	_, err := dryrun.Start(planner.ServiceSpec{All: true}, clustertest.ReadFrom(t, w.Admin.Connect))
	want := []string{"clusterctl conf sync --from n1"}
	if got := problem.ProblemsOf(err); len(got) != 1 || !slices.Equal(got[0].Remedy.Lines(), want) {
		t.Errorf("got %v", err)
	}
}

func TestConfSyncLeavesANewMachineAlone(t *testing.T) {
	w := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
		for _, key := range []string{"crypto_cipher", "crypto_hash"} {
			if err := f.Root().Section("totem").Set(key, "none"); err != nil {
				return err
			}
		}
		return nil
	})
	w.Reinstall(t, "n3", true)
	p, err := dryrun.SyncConf(planner.SyncSpec{}, clustertest.ReadFrom(t, w.Admin.Connect), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := remedyFor(p.Notes, "n3"); len(p.Steps) > 0 || !strings.HasSuffix(got, ":\n  clusterctl add n3") {
		t.Errorf("for n3: %q; steps %+v", got, p.Steps)
	}
}
