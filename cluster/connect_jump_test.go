package cluster

import (
	"net/netip"
	"os"
	"slices"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

func plainConnector(t *testing.T) *Connector {
	t.Helper()
	d, err := ssh.NewDialer(ssh.Options{Home: t.TempDir(), ConfigFiles: []string{os.DevNull}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return &Connector{Dialer: d}
}

func TestAMemberBehindAJumpHostKeepsItsHostKeySettings(t *testing.T) {
	host := &jumpHost{seed: "n1", reach: node.PlanNode{Name: "n1", Addresses: []string{"n1"}}}
	host.resolved = map[string][]netip.Addr{"n2": nil}
	member := node.PlanNode{Name: "n2", Addresses: []string{"root@192.0.2.2:2222"}}
	way := plainConnector(t).detoursToListed(t.Context(), host, member)[0]
	if way.Login != "n2" || way.UserOf != "n1" || !slices.Contains(way.KnownAs, member.Addresses[0]) {
		t.Errorf("%+v", way)
	}
}
