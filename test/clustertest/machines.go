package clustertest

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest/dryrun"
)

// Machine is a fresh Debian node number i with an address in each of two
// networks, changed by the edits.
func Machine(i int, edits ...func(*node.Facts)) *node.Facts {
	name := fmt.Sprintf("n%d", i)
	addr := func(text string) netip.Prefix { return netip.MustParsePrefix(fmt.Sprintf(text, i)) }
	f := &node.Facts{
		Node: name, Hostname: name + ".example", Machine: "machine-" + name, OS: "Debian GNU/Linux 12 (bookworm)", Systemd: true,
		Clock: time.Unix(1e9, 0), Corosync: node.Version{Major: 3, Minor: 1, Patch: 7},
		Conf: node.ConfFile{FileState: node.FileState{Hash: node.Absent}},
		Key:  node.FileState{Hash: node.Absent},
		Units: map[string]node.Unit{
			"corosync": {Loaded: true, Active: "inactive"},
		},
		Addrs: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8"), addr("10.0.0.%d/24"), addr("10.0.1.%d/24"), addr("fd00::%d/64")},
		Resolved: map[string][]netip.Addr{
			name: {netip.MustParseAddr("127.0.1.1")},
		},
		FreeKB: map[string]int64{"/etc": 1 << 20, "/var/lib": 1 << 20},
	}
	for _, edit := range edits {
		edit(f)
	}
	return f
}

// Resolving makes a machine resolve a name.
func Resolving(name string, addrs ...string) func(*node.Facts) {
	return func(f *node.Facts) {
		f.Resolved[name] = nil
		for _, a := range addrs {
			f.Resolved[name] = append(f.Resolved[name], netip.MustParseAddr(a))
		}
	}
}

// Carrying gives a machine a corosync.conf.
func Carrying(text string) func(*node.Facts) {
	return func(f *node.Facts) {
		c := node.ConfFile{FileState: node.FileState{Exists: true, Hash: node.Hash([]byte(text))}, Bytes: []byte(text)}
		c.File, c.Err = corosyncconf.Parse(node.ConfPath, c.Bytes)
		f.Conf = c
	}
}

const DebianDefault = "totem {\n\tversion: 2\n\tcluster_name: debian\n}\nquorum {\n\tprovider: corosync_votequorum\n}\n" +
	"nodelist {\n\tnode {\n\t\tname: node1\n\t\tnodeid: 1\n\t\tring0_addr: 127.0.0.1\n\t}\n}\n"

const OtherConf = "totem {\n\tversion: 2\n\tcluster_name: other\n\ttransport: knet\n}\nquorum {\n\tprovider: corosync_votequorum\n}\n" +
	"nodelist {\n\tnode {\n\t\tname: n1\n\t\tnodeid: 1\n\t\tring0_addr: 10.0.0.1\n\t}\n\tnode {\n\t\tname: n9\n\t\tnodeid: 9\n\t\tring0_addr: 10.0.0.9\n\t}\n}\n"

// Request is a create of the nodes, over two networks unless the nodes say how.
func Request(nodes ...string) planner.CreateSpec {
	s := planner.CreateSpec{
		Name: "prod", Transport: "knet", LinkMode: "passive", CryptoCipher: "aes256", CryptoHash: "sha256", TwoNode: "auto",
	}
	s.Nodes, _ = machine.ParseNodes(nodes)
	s.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"})
	return s
}

func ThreeMachines() []*node.Facts {
	return []*node.Facts{Machine(1), Machine(2), Machine(3)}
}

var Key = dryrun.Key

func PlanOf(t testing.TB, s planner.CreateSpec, facts []*node.Facts) *node.Plan {
	t.Helper()
	p, err := planner.Create(s, facts, Key)
	if err != nil {
		t.Fatalf("PlanCreate: %v", err)
	}
	return p
}

// NewConf is the corosync.conf that a plan installs.
func NewConf(t testing.TB, p *node.Plan) *corosyncconf.File {
	t.Helper()
	for _, step := range p.Steps {
		for _, op := range step.Do.Ops {
			if op.Path == node.ConfPath {
				f, err := corosyncconf.Parse("new", p.Blobs[op.Blob])
				if err != nil {
					t.Fatalf("corosync would refuse the new file: %v", err)
				}
				return f
			}
		}
	}
	t.Fatal("the plan installs no corosync.conf")
	return nil
}

// Corosync2 is three machines with corosync 2.4.6.
func Corosync2() []*node.Facts {
	facts := ThreeMachines()
	for _, f := range facts {
		f.Corosync = node.Version{Major: 2, Minor: 4, Patch: 6}
	}
	return facts
}
