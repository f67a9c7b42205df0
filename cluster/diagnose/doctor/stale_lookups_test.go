package doctor_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
)

// withoutFirstNode returns a cluster with names as addresses, in which n1 runs alone and has never met the others. The links
// between n1 and the last nodes are down. cut is their number.
func withoutFirstNode(t *testing.T, size, cut int) (*clustertest.World, *view.View) {
	t.Helper()
	w := clustertest.Running(t, size, size, func(f *corosyncconf.File) error {
		for _, n := range f.Root().Section("nodelist").Sections("node") {
			name, _ := n.Get("name")
			if err := n.Set("ring0_addr", name+"-ring"); err != nil {
				return err
			}
		}
		return clustertest.OneLink(f)
	})
	w.Trouble = nil
	w.Machine("n1").Side(1)
	w.Settle()

	v := w.ExaminedView(t)
	for _, n := range v.Nodes {
		f := n.Facts
		f.Symptoms.Started = f.Clock.Add(-time.Hour)
		for _, peer := range v.Nodes {
			clustertest.Resolving(peer.Name+"-ring", fmt.Sprint("10.0.0.", peer.Conf.ID))(f)
			if (n.Name == "n1") != (peer.Name == "n1") {
				delete(f.Runtime.Cmap, fmt.Sprintf("runtime.members.%d.status", peer.Conf.ID))
			}
		}
		for i, peer := range f.Runtime.Links.Links[0].Peers {
			if peer.State == quorum.Disconnected && int(max(n.Conf.ID, peer.NodeID)) <= size-cut {
				f.Runtime.Links.Links[0].Peers[i].State = quorum.Connected
			}
		}
	}
	return w, v
}

func touchHosts(v *view.View, names ...string) {
	for _, name := range names {
		f := v.Node(name).Facts
		f.Symptoms.HostsTime = f.Clock
	}
}

func TestAStaleAddressIsRenewedWithTheSmallestOutage(t *testing.T) {
	for _, tt := range []struct {
		name    string
		size    int
		changed []string // the nodes whose /etc/hosts is newer than their corosync
		blamed  string
		want    []string
	}{
		{"on the node that is left out", 3, []string{"n1"}, "n1", []string{"stop n1", "start n1"}},
		{"on all nodes", 3, []string{"n1", "n2", "n3"}, "n1", []string{"stop n1", "start n1"}},
		{"on a member that quorum needs", 3, []string{"n3"}, "n3", []string{"stop n1", "stop --all", "start --all"}},
		{"on a member that can be spared", 5, []string{"n5"}, "n5", []string{"stop n1", "stop n5", "start n5", "start n1"}},
		{"on all members", 5, []string{"n2", "n3", "n4", "n5"}, "n5", []string{"stop n1", "stop n5", "start n5", "start n1"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, v := withoutFirstNode(t, tt.size, 1)
			touchHosts(v, tt.changed...)

			if got, _ := repairOf(t, w, v); !slices.Equal(got, tt.want) {
				t.Errorf("the repair is %q, want %q", got, tt.want)
			}
			var blamed []string
			for _, c := range doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter) {
				if c.Code == problem.CodeOldAddress {
					blamed = append(blamed, c.Node)
				}
			}
			if !slices.Equal(blamed, []string{tt.blamed}) {
				t.Errorf("the old address is on %q, want %s", blamed, tt.blamed)
			}
		})
	}
}

// Until the last of them has been restarted, n1 could not join.
func TestANodeStaysStoppedUntilAllMembersHaveItsAddress(t *testing.T) {
	w, v := withoutFirstNode(t, 5, 2)
	touchHosts(v, "n4", "n5")

	want := []string{"stop n1", "stop n4", "start n4", "stop n5", "start n5", "start n1"}
	if got, _ := repairOf(t, w, v); !slices.Equal(got, want) {
		t.Errorf("the repair is %q, want %q", got, want)
	}
}

func TestAMemberThatMayHaveTheStaleAddressIsTheNextToTry(t *testing.T) {
	w, v := withoutFirstNode(t, 5, 1)
	touchHosts(v, "n1", "n5")

	causes := doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter)
	steps := doctor.PlanRepair(t.Context(), v, w.Nodes(), causes).Steps().Items()
	if last := steps[len(steps)-1]; !last.IsConditional || !strings.Contains(fmt.Sprint(howto.Of(last)), "n5") || len(last.Commands()) > 0 {
		t.Errorf("the repair is:\n%v", howto.Of(steps...))
	}
}

// Without a command there is no refusal, so the advice itself has to name the outage.
func TestTheNextMemberToTryIsNotRestartedAloneIfQuorumNeedsIt(t *testing.T) {
	for size, wantsOutage := range map[int]bool{3: true, 5: false} {
		w, v := withoutFirstNode(t, size, 1)
		touchHosts(v, "n1", fmt.Sprint("n", size))

		remedy := doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter)[0].Remedy
		if strings.Contains(fmt.Sprint(remedy), "whole cluster") != wantsOutage {
			t.Errorf("with %d nodes, the remedy is:\n%v", size, remedy)
		}
	}
}

func TestNoMemberIsRestartedForANodeThatCannotBeStopped(t *testing.T) {
	w, v := withoutFirstNode(t, 5, 4)
	touchHosts(v, "n2", "n3", "n4", "n5")
	v.Node("n1").Facts.DLM = true

	for _, c := range doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter) {
		if c.Code == problem.CodeOldAddress && slices.Contains(c.Remedy.Commands(), howto.Tool("stop", "n1")) {
			t.Errorf("the remedy on %s is:\n%v", c.Node, c.Remedy)
		}
	}
}

func TestNoNodeIsStoppedForAMemberThatCannotBeRestarted(t *testing.T) {
	w, v := withoutFirstNode(t, 5, 2)
	touchHosts(v, "n4", "n5")
	v.Node("n5").Facts.DLM = true

	if got, _ := repairOf(t, w, v); slices.Contains(got, "stop n1") {
		t.Errorf("the repair is %q", got)
	}
}

func TestAStaleAddressDoesNotChooseTheSideOfASplitBrain(t *testing.T) {
	w, v := withoutFirstNode(t, 3, 2)
	touchHosts(v, "n1")
	v.Node("n1").Facts.Runtime.Quorum.Quorate = true

	causes := doctor.Investigate(t.Context(), v, w.Nodes(), noArbiter)
	isOnlyNamed := func(c doctor.RootCause) bool {
		return c.Code == problem.CodeOldAddress && len(c.Remedy.Commands()) == 0
	}
	if causes[0].Code != problem.CodeSplitBrain || !slices.ContainsFunc(causes, isOnlyNamed) {
		t.Errorf("the causes are:\n%s", clustertest.Describe(doctor.ForOutput(causes, nil)))
	}
}
