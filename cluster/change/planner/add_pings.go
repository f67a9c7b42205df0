package planner

import (
	"slices"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// knet takes a link up at the third answer to its pings, which it sends about once a second. So
// the configuration with which a new node starts has more pings. The next one, which gives the
// node its vote, is without them. The time after which a link counts as down stays the same.
//
// Then the two memberships have to notice each other. An idle one announces itself once for each time that it has held
// the token, which is about every 0.7 s. So that configuration also holds the token for a shorter time.
const (
	shortHold         = 50  // ms; corosync takes 14 and more
	quickPingInterval = 200 // ms; knet's timer has no shorter steps
	mostQuickNodes    = 16  // each node pings every other one
)

// canPingQuickly reports whether more pings are safe for a configuration, and save time.
func (a *adding) canPingQuickly(f *corosyncconf.File) bool {
	conf := f.Config()
	hasOwnTimer := slices.ContainsFunc(f.Root().Section("totem").Sections("interface"), func(s *corosyncconf.Section) bool {
		_, isSet := s.Get("knet_ping_interval")
		return isSet
	})
	isRecent := node.OldestRelease(a.join.All.ReachedFacts()) >= corosyncconf.V31 // its reload returns to defaults
	isSlow := conf.TokenTimeout()/4 > 2*quickPingInterval
	return isRecent && isSlow && conf.Totem.Transport == "knet" && !hasOwnTimer && len(conf.Nodes) <= mostQuickNodes
}

// pingQuickly gives a configuration more pings and a shorter hold, if that is safe. planVotes must follow.
func (a *adding) pingQuickly(f *corosyncconf.File) error {
	if !a.canPingQuickly(f) {
		return nil
	}

	a.withoutPings = f.Clone()
	for _, link := range f.Config().Links() {
		if err := setPath(f, strconv.Itoa(quickPingInterval), "totem.interface[%d].knet_ping_interval", link); err != nil {
			return err
		}
	}

	if _, isSet := f.Root().Section("totem").Get("hold"); isSet {
		return nil
	}
	return f.Root().Section("totem").Set("hold", strconv.Itoa(shortHold))
}
