package cluster_test

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
	"clusterctl/test/progresstest"
)

func changeToken(t *testing.T, w *clustertest.World, c *cluster.Client) *cluster.Task {
	t.Helper()
	c.Connector = &connect.Connector{Connect: w.Admin.Connect}
	seeds := []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}
	task, err := c.ChangeConf(t.Context(), seeds, clustertest.SetPath(t, "totem.token", "5000"))
	if err != nil {
		t.Fatal(err)
	}
	return task
}

func TestTheViewOfATaskIsTheClusterBeforeTheChange(t *testing.T) {
	task := changeToken(t, clustertest.Running(t, 3, 3, nil), &cluster.Client{})
	if status := status.New(task.View); status.Cluster.ConfigVersion != 1 || len(status.Problems) > 0 {
		t.Errorf("version %d, problems: %v", status.Cluster.ConfigVersion, status.Problems)
	}
}

func TestAClientCompletesTheCommandsOfItsExecutor(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n2").MissEnd = true
	var warnings []string
	complete := func(howto.CommandLine) howto.CommandLine { return howto.CommandLine{Script: "COMPLETED"} }
	changeToken(t, w, &cluster.Client{Report: progresstest.Warnings(&warnings), Complete: complete})
	if text := strings.Join(warnings, "\n"); !strings.Contains(text, "later: COMPLETED") {
		t.Errorf("warnings: %q", text)
	}
}
