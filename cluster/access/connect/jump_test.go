package connect

import (
	"net"
	"os"
	"slices"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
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
	answered := &nameLookup{done: make(chan struct{})}
	close(answered.done)
	host.lookups = map[string]*nameLookup{"n2": answered}
	member := node.PlanNode{Name: "n2", Addresses: []string{"root@192.0.2.2:2222"}}
	way := plainConnector(t).detoursToListed(t.Context(), host, member)[0]
	if way.Login != "n2" || way.UserOf != "n1" || !slices.Contains(way.KnownAs, member.Addresses[0]) {
		t.Errorf("%+v", way)
	}
}

func TestMembersShareOneLookupOnASilentJumpHost(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	host := &jumpHost{seed: "n1", reach: node.PlanNode{Name: "n1", Addresses: []string{silent.Addr().String()}}}
	host.conf.Nodes = []corosyncconf.Node{{Name: "n2"}, {Name: "n3"}}
	c := plainConnector(t)
	first := c.beginLookup(t.Context(), host, "n2")
	if c.beginLookup(t.Context(), host, "n3") != first {
		t.Error("n3 waits for a timeout of its own")
	}
	_ = c.Dialer.Close()
	<-first.done
	if c.beginLookup(t.Context(), host, "n3") == first {
		t.Error("the jump host is never asked again")
	}
}
