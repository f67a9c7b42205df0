package operation_test

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
)

// After a power cut corosync starts by itself on the nodes that are back. That there is
// nothing to start does not mean that all is well.
func TestStartSaysThatWhatRunsIsNotQuorate(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	v := w.View(t)
	w.Die("n2")
	w.Die("n3")
	w.Settle()
	for i := range v.Nodes {
		v.Nodes[i].Facts = nil
	}
	v.Nodes[0].Facts = w.Machine("n1").Facts()
	p, err := cluster.PlanStart(cluster.ServiceSpec{All: true}, v)
	if err != nil || len(p.Steps) > 0 {
		t.Fatalf("%v, %v", p, err)
	}
	if text := p.Notes.Error(); !strings.Contains(text, "the cluster is not quorate: 1 of 3 votes are present; missing: n2 and n3") || !strings.Contains(text, "clusterctl -H n1 expected 1") {
		t.Errorf("it says: %s", text)
	}
}
