package sim_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/corosyncconf"
)

var machineNames = []string{"n1", "n2", "n3", "n4", "n5"}

// wantedCluster is what a cluster file says.
type wantedCluster struct {
	votes     map[string]int    // by node
	networks  map[int]string    // by link
	settings  map[string]string // by path; "": not set
	algorithm string            // of the quorum device; "": there is none
}

// randomCluster draws a cluster. It has the node anchor, so that any two are of one cluster.
func randomCluster(rng *rand.Rand, anchor string) wantedCluster {
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	c := wantedCluster{votes: map[string]int{}, networks: map[int]string{}}
	for _, name := range machineNames {
		if name == anchor || rng.IntN(3) > 0 {
			c.votes[name] = 1
		}
	}
	switch hasDevice := len(c.votes) > 1 && rng.IntN(3) == 0; {
	case hasDevice && len(c.votes)%2 == 1:
		c.algorithm = "lms"
	case hasDevice:
		c.algorithm = pick("ffsplit", "lms")
	case len(c.votes) > 2 && rng.IntN(2) == 0:
		for _, name := range c.nodes() {
			c.votes[name] = []int{1, 1, 2, 3}[rng.IntN(4)]
		}
	}
	c.settings = map[string]string{
		"totem.token": pick("", "4000", "5000"), "totem.join": pick("", "60"), "logging.debug": pick("", "on"),
	}
	if len(c.votes) > 3 && rng.IntN(4) == 0 { // a rolling restart
		c.settings["totem.link_mode"] = pick("active", "passive")
	}
	if c.hasIndispensableNode() { // apply rightly refuses a rolling restart that would cost quorum
		delete(c.settings, "totem.link_mode")
	}
	if rng.IntN(8) == 0 { // a restart of all nodes
		c.settings["totem.netmtu"] = pick("1400", "1300")
	}
	choices := [][]string{{"10.0.0.0/24", "10.0.0.0/24", "10.0.2.0/24"}, {"", "10.0.1.0/24", "10.0.2.0/24"}, {"", "", "fd00::/64"}}
	for link, networks := range choices {
		if network := pick(networks...); network != "" && network != c.networks[0] {
			c.networks[link] = network
			c.settings[fmt.Sprintf("totem.interface[%d].knet_link_priority", link)] = pick("", "5")
			c.settings[fmt.Sprintf("totem.interface[%d].mcastport", link)] = pick("", "", "", strconv.Itoa(6000+link))
		}
	}
	return c
}

func (c wantedCluster) nodes() []string { return slices.Sorted(maps.Keys(c.votes)) }

// hasIndispensableNode reports whether one node has half of the votes or more.
func (c wantedCluster) hasIndispensableNode() bool {
	sum, most := 0, 0
	for _, votes := range c.votes {
		sum, most = sum+votes, max(most, votes)
	}
	return 2*most >= sum
}

// String returns the cluster file.
func (c wantedCluster) String() string {
	text := "cluster: prod\nnodes:\n"
	for _, name := range c.nodes() {
		text += fmt.Sprintf("  %s: {votes: %d}\n", name, c.votes[name])
	}
	text += "links:\n"
	for _, link := range slices.Sorted(maps.Keys(c.networks)) {
		text += fmt.Sprintf("  %d: {network: '%s'}\n", link, c.networks[link])
	}
	text += "conf:\n"
	for _, path := range slices.Sorted(maps.Keys(c.settings)) {
		text += fmt.Sprintf("  %s: %s\n", path, cmp.Or(c.settings[path], "null"))
	}
	if c.algorithm == "" {
		return text + "qdevice: null\n"
	}
	return text + "qdevice: {host: q1, algorithm: " + c.algorithm + "}\n"
}

// asIn returns what a corosync.conf has in place of c. It does not use the comparison of apply.
func (c wantedCluster) asIn(text string) wantedCluster {
	found := wantedCluster{votes: map[string]int{}, networks: map[int]string{}, settings: map[string]string{}}
	f, _ := corosyncconf.Parse("", []byte(text)) // a file with mistakes differs
	for _, n := range f.Config().Nodes {
		found.votes[n.Name] = n.Votes
		for link, text := range n.Addrs {
			addr := netip.MustParseAddr(text)
			network := netip.PrefixFrom(addr, map[bool]int{true: 24, false: 64}[addr.Is4()]).Masked().String()
			if found.networks[link] != network { // two networks on one link show as one text
				found.networks[link] += network
			}
		}
	}
	for text := range c.settings {
		path, _ := corosyncconf.ParsePath(text)
		found.settings[text] = ""
		if set, _ := f.Get(path); len(set) > 0 {
			found.settings[text] = set[0].Value
		}
	}
	if device := f.Config().Quorum.Device; device != nil {
		found.algorithm = device.Algorithm
	}
	return found
}
