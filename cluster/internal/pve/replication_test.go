package pve

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
)

func TestAReplicatedGuestMovesOnlyToItsReplica(t *testing.T) {
	for _, c := range []struct{ id, job, want string }{
		{"vm:1", "target n3", "live n3"},
		{"ct:1", "target n3", "restart n3"},
		{"vm:1", "target n3\n\tdisable 1", "live n3"},
		{"vm:1", "target n3\n\tremove_job full", "its replication to n3 is being removed"},
		{"ct:1", "target n2\n\tremove_job full", "restart n3"},
	} {
		s := siteOf(t, texts{"replication.cfg": "local: 1-0\n\t" + c.job}, running(c.id+"\n"), nil, nil)
		if got := fates(s.Place(migrateN1, nil).Guests); !strings.HasSuffix(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.job, got, c.want)
		}
	}
}

func TestHAMustNotReturnAGuestToANodeWithoutItsReplica(t *testing.T) {
	const away = `{"node_status":{"n1":"maintenance"},"service_status":{"vm:1":{"node":"n2","state":"started","maintenance_node":"n1"}}}`
	for job, want := range map[string]int{"target n1": 0, "target n3": 1, "target n3\n\tdisable 1": 0} {
		var ps problem.Problems
		CheckWayBack(&ps, siteOf(t, texts{managerStatusFile: away, "replication.cfg": "local: 1-0\n\t" + job}, nil, nil, nil).v, []string{"n1"})
		if len(ps) != want {
			t.Errorf("%q: got %v", job, ps)
		}
	}
}
