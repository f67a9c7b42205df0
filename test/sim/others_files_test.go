package sim_test

import (
	"cmp"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/test/sim"
	"clusterctl/test/styles"
)

var moreConfs = flag.String("confs", "", "a pattern of more corosync.conf files, to each of which a node is added")

func TestANodeIsAddedToAndRemovedFromOthersFiles(t *testing.T) {
	t.Parallel()
	for _, style := range styles.Pairwise() {
		t.Run(style.String(), func(t *testing.T) {
			w := sim.New("n1", "n2", "n3", "n4")
			if err := w.FormInStyle(style, 3); err != nil {
				t.Fatal(err)
			}
			addAndRemove(t, w)
		})
	}

	paths, err := filepath.Glob(*moreConfs)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { addAndRemove(t, worldOfFile(t, path)) })
	}
}

// addAndRemove adds the last machine to the cluster of the others, and then removes the second one.
func addAndRemove(t *testing.T, w *sim.World) {
	w.Trouble = func(what string) { t.Error(what) }
	machines := w.Machines()
	hasMembers := func(want int) {
		t.Helper()
		if q := machines[len(machines)-1].Runtime().Quorum; q.Nodes != want || q.Expected != q.Total || !q.Quorate {
			t.Fatalf("want %d members with all votes, got %+v", want, q)
		}
	}

	client := &cluster.Client{Connector: &connect.Connector{Connect: w.Admin(1).Connect}, SkipReachTest: true}
	seeds := []node.PlanNode{{Name: "n1"}}
	spec := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: machines[len(machines)-1].Name()}}}
	if _, err := client.Add(t.Context(), seeds, spec, false); err != nil {
		t.Fatal(err)
	}
	hasMembers(len(machines))

	second := fmt.Sprint(machines[1].Runtime().Quorum.NodeID)
	if _, err := client.Delete(t.Context(), seeds, planner.DeleteSpec{Nodes: []string{second}}); err != nil {
		t.Fatal(err)
	}
	hasMembers(len(machines) - 1)
}

// worldOfFile returns machines that run a corosync.conf, and a new one in the same networks.
func worldOfFile(t *testing.T, path string) *sim.World {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	file, err := corosyncconf.Parse(path, text)
	if err != nil {
		t.Fatal(err)
	}

	conf := file.Config()
	if conf.Quorum.Device != nil { // the simulator has only one arbiter
		text = regexp.MustCompile(`\bhost:.*`).ReplaceAll(text, []byte("host: "+sim.ArbiterName))
	}
	entries := append(slices.Clone(conf.Nodes), entryBeside(conf.Nodes[0]))
	var names []string
	for i := range entries {
		names = append(names, fmt.Sprint("n", i+1))
	}

	w := sim.New(names...)
	needsCorosync2 := conf.Totem.Transport != "knet" && (conf.Totem.Encrypted() || len(conf.Links()) > 1) || strings.Contains(string(text), "rrp_mode")
	for i, m := range w.Machines() {
		callAsListed(m, i+1, entries[i])
		if needsCorosync2 {
			m.Install(node.Version{Major: 2, Minor: 4, Patch: 5})
		}
	}

	members := names[:len(conf.Nodes)]
	err = w.Form(string(text), strings.Repeat("k", node.KeySize), members...)
	if err == nil && conf.Quorum.Device != nil {
		err = w.StartDevice(members...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// entryBeside returns an entry with other addresses in the networks of n.
func entryBeside(n corosyncconf.Node) corosyncconf.Node {
	entry := corosyncconf.Node{Addrs: map[int]string{}}
	for link, ring := range n.Addrs {
		entry.Addrs[link] = fmt.Sprintf("172.30.%d.250", link)
		if _, err := netip.ParseAddr(ring); err == nil {
			entry.Addrs[link] = ring[:strings.LastIndex(ring, ".")] + ".250"
		}
	}
	return entry
}

// callAsListed gives a machine the names and addresses of an entry. Ring names resolve to 172.30.LINK.NUMBER.
func callAsListed(m *sim.Machine, number int, entry corosyncconf.Node) {
	names := sim.OtherNames{Node: cmp.Or(entry.Name, m.Name()), Hosts: map[string]netip.Addr{}}
	for link, ring := range entry.Addrs {
		address, err := netip.ParseAddr(ring)
		if err != nil {
			address = netip.MustParseAddr(fmt.Sprintf("172.30.%d.%d", link, number))
			names.Hosts[ring] = address
		}
		names.Addresses = append(names.Addresses, netip.PrefixFrom(address, 24))
	}

	m.Call(names)
	if _, err := netip.ParseAddr(entry.Label()); err != nil {
		m.SetHostname(entry.Label())
	}
}
