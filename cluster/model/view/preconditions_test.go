package view_test

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// changing are the plans of commands that change a running cluster.
func changing(t *testing.T) map[string]func(*view.View) (*node.Plan, error) {
	t.Helper()
	one, all := planner.ServiceSpec{Nodes: []string{"n2"}}, planner.ServiceSpec{All: true}
	return map[string]func(*view.View) (*node.Plan, error){
		"stop":       func(v *view.View) (*node.Plan, error) { return dryrun.Stop(one, v) },
		"stop --all": func(v *view.View) (*node.Plan, error) { return dryrun.Stop(all, v) },
		"start":      func(v *view.View) (*node.Plan, error) { return dryrun.Start(all, v) },
		"restart":    func(v *view.View) (*node.Plan, error) { return dryrun.Restart(all, v) },
		"disable":    func(v *view.View) (*node.Plan, error) { return dryrun.Disable(all, v) },
		"expected":   func(v *view.View) (*node.Plan, error) { return dryrun.Expected(4, v) },
		"conf set": func(v *view.View) (*node.Plan, error) {
			return dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "4000"), v)
		},
		"conf sync": func(v *view.View) (*node.Plan, error) {
			return dryrun.SyncConf(planner.SyncSpec{}, v, clustertest.Key)
		},
		"key rotate": func(v *view.View) (*node.Plan, error) { return dryrun.RotateKey(clustertest.Key, v) },
		"delnode": func(v *view.View) (*node.Plan, error) {
			return dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n2"}}, v)
		},
	}
}

// A node that was removed while it was dead comes back with its old file, which leads
// to the others. What it is asked to do is not done to them.
func TestARemovedNodeChangesNothingInTheClusterThatItLeft(t *testing.T) {
	for name, plan := range changing(t) {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 4, nil)
			old := strings.Replace(w.Machine("n1").File(node.ConfPath), "name: n3\n", "name: n4\n", 1)
			w.Machine("n4").SetFile(node.ConfPath, old)
			v := w.View(t)
			v.Nodes = append(v.Nodes, view.Node{Name: "root@n4", Asked: true, Facts: w.Machine("n4").Facts()})
			_, err := plan(v)
			if ps := problem.ProblemsOf(err); len(ps) != 1 {
				t.Errorf("it says more than one thing: %v", err)
			}
			if ps := problem.ProblemsOf(err); !ps.HasCode(problem.CodeNoCluster, "root@n4") || !strings.Contains(ps[0].Remedy.String(), "-H n1") {
				t.Errorf("not refused: %v", err)
			}
			v.Nodes[0].Asked = true // as with -c, whose list may name the removed node still
			if _, err := plan(v); err != nil && strings.Contains(err.Error(), "no longer a cluster member") {
				t.Errorf("refused, although a member was asked, too: %v", err)
			}
		})
	}
}

// corosync does not support a reload between versions: each command that reloads says
// so once, and none that does not.
func TestReloadsWarnOfMixedVersions(t *testing.T) {
	for name, plan := range changing(t) {
		t.Run(name, func(t *testing.T) {
			v := clustertest.Running(t, 3, 3, nil).View(t)
			v.Nodes[1].Facts.Corosync.Patch++
			p, err := plan(v)
			if err != nil {
				t.Fatal(err)
			}
			reloads, warned := 0, 0
			for _, s := range p.Steps {
				for _, o := range s.Do.Ops {
					if o.Kind == op.KindReloadConf || o.Kind == op.KindRereadKey {
						reloads = 1
					}
				}
			}
			for _, n := range p.Notes {
				if n.Code == problem.CodeVersionMix {
					warned++
				}
			}
			if warned != reloads {
				t.Errorf("%d warnings:\n%v", warned, p.Notes)
			}
		})
	}
}

// Without a quorum provider corosync-quorumtool prints nothing, and corosync is well.
func TestAClusterWithoutAQuorumProviderIsNotSaidToHang(t *testing.T) {
	v := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
		f.Root().Section("quorum").Unset("provider")
		return nil
	}).View(t)
	for _, n := range v.Nodes {
		n.Facts.Runtime = &node.Runtime{Err: errors.New("corosync-quorumtool -s prints nothing")}
	}
	_, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "4000"), v)
	const remedy = "clusterctl conf set quorum.provider corosync_votequorum --restart"
	if ps := problem.ProblemsOf(err); len(ps) != 1 || !strings.Contains(err.Error(), "without a quorum provider") || !strings.HasSuffix(ps[0].Remedy.String(), remedy) {
		t.Errorf("got %v", err)
	}
	provide := clustertest.SetPath(t, "quorum.provider", "corosync_votequorum")
	provide.Restart = true
	p, err := dryrun.ChangeConf(provide, v)
	if err != nil || clustertest.CountStops(p) != 1 || !p.Starts() {
		t.Errorf("the remedy: %v, want that it stops and starts all nodes", err)
	}
}

// A node without the package is not one with an unknown version.
func TestAListedNodeWithoutCorosyncIsNamed(t *testing.T) {
	for _, name := range []string{"conf set", "conf sync"} {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Machine("n3").Stop("corosync")
		v := w.View(t)
		v.Nodes[2].Facts.Corosync = node.Version{}
		_, err := changing(t)[name](v)
		if err == nil || !strings.Contains(err.Error(), "n3: corosync is not installed") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The admin cannot choose between resume and undo without knowing what was begun.
func TestARefusalNamesTheInterruptedCommand(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	p.Command = "clusterctl add n4"
	clustertest.KillAtStep(t, w, p, "n1", p.Steps[len(p.Steps)-1].ID)

	_, err = dryrun.RotateKey(clustertest.Key, w.View(t))
	if err == nil || !strings.Contains(err.Error(), "must be resumed or undone: clusterctl add n4") {
		t.Errorf("got %v", err)
	}
}
