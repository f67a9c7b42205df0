package clustertest

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest/dryrun"
)

// Machine is a fresh Debian node number i with an address in each of two
// networks, changed by the edits.
func Machine(i int, edits ...func(*cluster.Facts)) *cluster.Facts {
	name := fmt.Sprintf("n%d", i)
	addr := func(text string) netip.Prefix { return netip.MustParsePrefix(fmt.Sprintf(text, i)) }
	f := &cluster.Facts{
		Node: name, Hostname: name + ".example", Machine: "machine-" + name, OS: "Debian GNU/Linux 12 (bookworm)", Systemd: true,
		Clock: time.Unix(1e9, 0), Corosync: cluster.Version{Major: 3, Minor: 1, Patch: 7},
		Conf: cluster.ConfFile{FileState: cluster.FileState{Hash: cluster.Absent}},
		Key:  cluster.FileState{Hash: cluster.Absent},
		Units: map[string]cluster.Unit{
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
func Resolving(name string, addrs ...string) func(*cluster.Facts) {
	return func(f *cluster.Facts) {
		f.Resolved[name] = nil
		for _, a := range addrs {
			f.Resolved[name] = append(f.Resolved[name], netip.MustParseAddr(a))
		}
	}
}

// Carrying gives a machine a corosync.conf.
func Carrying(text string) func(*cluster.Facts) {
	return func(f *cluster.Facts) {
		c := cluster.ConfFile{FileState: cluster.FileState{Exists: true, Hash: cluster.Hash([]byte(text))}, Bytes: []byte(text)}
		c.File, c.Err = corosyncconf.Parse(cluster.ConfPath, c.Bytes)
		f.Conf = c
	}
}

const DebianDefault = "totem {\n\tversion: 2\n\tcluster_name: debian\n}\nquorum {\n\tprovider: corosync_votequorum\n}\n" +
	"nodelist {\n\tnode {\n\t\tname: node1\n\t\tnodeid: 1\n\t\tring0_addr: 127.0.0.1\n\t}\n}\n"

const OtherConf = "totem {\n\tversion: 2\n\tcluster_name: other\n\ttransport: knet\n}\nquorum {\n\tprovider: corosync_votequorum\n}\n" +
	"nodelist {\n\tnode {\n\t\tname: n1\n\t\tnodeid: 1\n\t\tring0_addr: 10.0.0.1\n\t}\n\tnode {\n\t\tname: n9\n\t\tnodeid: 9\n\t\tring0_addr: 10.0.0.9\n\t}\n}\n"

// Request is a create of the nodes, over two networks unless the nodes say how.
func Request(nodes ...string) cluster.CreateSpec {
	s := cluster.CreateSpec{
		Name: "prod", Transport: "knet", LinkMode: "passive", CryptoCipher: "aes256", CryptoHash: "sha256", TwoNode: "auto",
	}
	s.Nodes, _ = cluster.ParseNodes(nodes)
	s.Links, _ = cluster.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"})
	return s
}

func ThreeMachines() []*cluster.Facts {
	return []*cluster.Facts{Machine(1), Machine(2), Machine(3)}
}

var Key = dryrun.Key

func PlanOf(t testing.TB, s cluster.CreateSpec, facts []*cluster.Facts) *cluster.Plan {
	t.Helper()
	p, err := cluster.PlanCreate(s, facts, Key)
	if err != nil {
		t.Fatalf("PlanCreate: %v", err)
	}
	return p
}

// NewConf is the corosync.conf that a plan installs.
func NewConf(t testing.TB, p *cluster.Plan) *corosyncconf.File {
	t.Helper()
	for _, step := range p.Steps {
		for _, op := range step.Do.Ops {
			if op.Path == cluster.ConfPath {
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
func Corosync2() []*cluster.Facts {
	facts := ThreeMachines()
	for _, f := range facts {
		f.Corosync = cluster.Version{Major: 2, Minor: 4, Patch: 6}
	}
	return facts
}
