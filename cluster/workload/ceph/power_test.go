package ceph_test

import (
	"context"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/corosyncconf"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// viewWith returns a view of n1, n2 and so on. A node without facts was not reached.
func viewWith(facts ...*node.Facts) *view.View {
	v := &view.View{}
	for i, f := range facts {
		name := "n" + string(rune('1'+i))
		if f != nil {
			f.Node = name
		}
		v.Nodes = append(v.Nodes, view.Node{Name: name, Conf: &corosyncconf.Node{Name: name}, Facts: f})
	}
	return v
}

func TestAFlagThatStaysIsReportedOnce(t *testing.T) {
	if ps := ceph.FindHeldOSDs(viewWith(&node.Facts{}, nil)); len(ps) > 0 {
		t.Errorf("without a flag: %v", ps)
	}
	waits := &node.Facts{HoldsNoout: true, DownOSDs: []string{"osd.3", "$(reboot)"}}
	ps := ceph.FindHeldOSDs(viewWith(&node.Facts{HoldsNoout: true}, waits, nil))
	if len(ps) != 1 || ps[0].Code != problem.CodeCephNoout || !strings.HasSuffix(ps[0].Remedy.String(), "ceph osd out osd.3") {
		t.Errorf("got %+v", ps)
	}
}

// machineWith is a machine that has some daemons on its disk.
type machineWith struct {
	machine
	daemons string
}

func (m machineWith) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	code := "list_ceph_daemons() { echo " + m.daemons + " | xargs -r -n 1; }; " + strings.Join(c.Args, " ")
	return nodetest.RunScript(m.t, c.Script, map[string]string{"ceph": m.ceph}, "eval", code), nil
}

func TestARemovalNamesTheDaemonsOfTheNode(t *testing.T) {
	const hosts = `echo '{"mon":{"n1":["n1"],"n3":["n3"]},"osd":{"n1":[1],"n3":[3,1000000]},"mgr":{"n3":["n3"]}}'`
	for name, tt := range map[string]struct {
		daemons, ceph, leaving string
		want                   []string // commands; none: there is no warning
	}{
		"it answers":          {"osd.1 mon.n1", "exit 1", "n1", []string{"ceph osd out 1", "ceph mon remove n1", "ceph osd purge 1 "}},
		"it is dead":          {"osd.1", hosts, "n3", []string{"ceph osd out 3 1000000", "ceph mon remove n3", "ceph osd purge 3 "}},
		"Ceph is silent":      {"osd.1", "exit 124", "n3", []string{"ceph node ls"}},
		"it had no daemons":   {"osd.1", hosts, "n2", nil},
		"the nodes only read": {"", hosts, "n3", nil},
	} {
		var ps problem.Problems
		nodes := map[string]node.Node{"n1": machineWith{machine{t: t, ceph: tt.ceph}, tt.daemons}}
		ceph.WarnOfRemoval(t.Context(), &ps, viewWith(&node.Facts{}, nil, nil), nodes, []string{tt.leaving})
		if ps.HasCode(problem.CodeCeph, tt.leaving) != (len(tt.want) > 0) || ps.Err() != nil {
			t.Fatalf("%s: got %v", name, ps)
		}
		for _, command := range tt.want {
			if !strings.Contains(ps[0].Remedy.String(), command) {
				t.Errorf("%s: no %q in:\n%s", name, command, ps[0].Remedy.String())
			}
		}
	}
}

func TestTheRemovalOfAMonitorNamesCephConfOnProxmoxVE(t *testing.T) {
	for _, pve := range []*node.PVE{nil, {}} {
		var ps problem.Problems
		nodes := map[string]node.Node{"n1": machineWith{machine{t: t, ceph: `echo '{"mon":{"n3":["n3"]}}'`}, "osd.1"}}
		ceph.WarnOfRemoval(t.Context(), &ps, viewWith(&node.Facts{PVE: pve}, nil, nil), nodes, []string{"n3"})
		if len(ps) != 1 || (strings.Contains(ps[0].Remedy.String(), "mon_host") && strings.Contains(ps[0].Remedy.String(), "[mon.n3]")) != (pve != nil) {
			t.Errorf("Proxmox VE: %v: got %v", pve != nil, ps)
		}
	}
}
