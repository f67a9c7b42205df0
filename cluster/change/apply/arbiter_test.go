package apply_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

// arbiterAt is the simulator's arbiter with an address.
type arbiterAt struct {
	node.Node
	address string
}

func (a arbiterAt) LookAtArbiter(ctx context.Context) (*node.Arbiter, error) {
	q, err := a.Node.LookAtArbiter(ctx)
	if err == nil {
		q.Facts.Addrs = []netip.Prefix{netip.MustParsePrefix(a.address + "/24")}
		q.Clusters = nil // only its address can tell whether it is the arbiter
	}
	return q, err
}

func TestADeviceKeepsItsAddressIfTheFileNamesItsHost(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	if _, err := applyText(t, w, "cluster: prod\nqdevice: {host: q1, address: 10.0.0.9}", cluster.ApplySpec{}); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ hostHas, device, want string }{
		{"10.0.0.9", "{host: root@q1}", "[]"},
		{"10.0.0.9", "{host: root@q1, algorithm: lms}", "add the quorum device at 10.0.0.9"},
		{"10.0.0.9", "{host: q1, address: 10.0.1.9}", "add the quorum device at 10.0.1.9"},
		{"10.0.0.10", "{host: q1}", "add the quorum device at q1"},
	} {
		dial := func(ctx context.Context, target node.PlanNode) (node.Node, error) {
			n, err := w.Admin.Connect(ctx, target)
			if err == nil && target.Name == "q1" {
				n = arbiterAt{n, tt.hostHas}
			}
			return n, err
		}
		file, err := desired.Parse("f", []byte("cluster: prod\nqdevice: "+tt.device))
		if err != nil {
			t.Fatal(err)
		}
		client := &cluster.Client{Connector: &connect.Connector{Connect: dial}}
		a, err := client.Apply(t.Context(), seedN1, cluster.ApplySpec{File: file, Review: onlyShow})
		var plans []string
		for _, p := range a.Plans {
			plans = append(plans, p.What)
		}
		if err != nil || !strings.Contains(fmt.Sprint(plans), tt.want) {
			t.Errorf("%+v: %v, %v", tt, plans, err)
		}
	}
}

func TestApplyShowsNoPasswordButWritesIt(t *testing.T) {
	const path = "quorum.device.heuristics.exec_bmc"
	w := clustertest.Running(t, 2, 2, nil)
	for _, password := range []string{"s3cret", "s3cret2"} {
		command := "/usr/bin/sqlplus -L mon/" + password + "@orcl"
		a, err := applyText(t, w, "cluster: prod\nqdevice: {host: q1}\nconf: {"+path+": "+command+"}", cluster.ApplySpec{})
		if err != nil || !strings.Contains(w.Machine("n1").File(node.ConfPath), command+"\n") {
			t.Fatalf("%s is not in corosync.conf: %v", command, err)
		}
		shown := fmt.Sprint(a.Diff, a.Differences, a.Warnings)
		for _, p := range a.Plans {
			journal, _ := json.Marshal(p.Plan)
			shown += fmt.Sprint(p.Plan.Diff, p.Plan.Notes, string(journal))
		}
		if strings.Contains(shown, "s3cret") || !strings.Contains(a.Diff, "/usr/bin/sqlplus (arguments hidden)") {
			t.Error(shown)
		}
	}
}
