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
const (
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

// pingQuickly gives a configuration more pings, if that is safe. planVotes must follow.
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
	return nil
}
