package node

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"clusterctl/quorum"
)

// LinkStat is what a node reports of its link to another node.
type LinkStat struct {
	Peer    ID
	Link    int
	MTU     int           // bytes of data that fit into a packet; 0: not known
	Latency time.Duration // the average round trip; 0: not known

	// Downs is knet's down_count. Knet also counts the moment at which the link is enabled, so it is
	// one more than the link has failed (libknet/links.c, _link_updown). 0: not known.
	Downs int
}

// parseLinkStats reads the answers of script/links.sh.
func parseLinkStats(sec map[string]Section) ([]LinkStat, error) {
	if _, ok := sec["peers"]; !ok {
		return nil, nil // corosync does not run
	}
	type path struct {
		peer ID
		link int
	}
	found := map[path]*LinkStat{}
	at := func(peer ID, link int) *LinkStat {
		k := path{peer, link}
		if found[k] == nil {
			found[k] = &LinkStat{Peer: peer, Link: link}
		}
		return found[k]
	}
	// Before 3.1.1 corosync-cfgtool has no -n, and only some versions call that an error.
	if text, err := sec["peers"].Text(); err == nil && text != "" {
		// The shell removed the empty line at the end, which the parser needs.
		paths, err := quorum.ParsePeers([]byte(text + "\n\n"))
		if err != nil {
			return nil, err
		}
		for _, p := range paths {
			at(p.Peer, p.Link).MTU = p.MTU
		}
	}
	r := NewReader(sec)
	stats := r.Optional("stats", "corosync-cmapctl -m stats", 1) // corosync 2 has no -m
	if r.Err() != nil {
		return nil, r.Err()
	}
	cmap, err := quorum.ParseCmap([]byte(stats))
	if err != nil {
		return nil, fmt.Errorf("corosync-cmapctl -m stats: %w", err)
	}
	for key := range cmap {
		var peer ID
		var link int
		var name string
		if _, err := fmt.Sscanf(key, "stats.knet.node%d.link%d.%s", &peer, &link, &name); err != nil {
			continue
		}
		switch value, _ := cmap.Uint(key); name {
		case "latency_ave":
			at(peer, link).Latency = time.Duration(value) * time.Microsecond
		case "down_count":
			at(peer, link).Downs = int(value)
		}
	}
	var all []LinkStat
	for _, s := range found {
		all = append(all, *s)
	}
	slices.SortFunc(all, func(a, b LinkStat) int { return cmp.Or(cmp.Compare(a.Peer, b.Peer), a.Link-b.Link) })
	return all, nil
}

// LinkStates returns the state of a link to each peer, as corosync on a node reports it.
//
// corosync 2 reports only whether the node has a fault on the link. So does corosync up to
// 3.1.0 with udp and udpu. Without a fault, the link then counts as connected to all
// members.
func LinkStates(rt *Runtime, link int) func(peer ID) quorum.PeerState {
	states := map[ID]quorum.PeerState{} // a peer that is not in the map is unknown
	if rt == nil || rt.Err != nil {
		return func(ID) quorum.PeerState { return quorum.Unknown }
	}
	i := slices.IndexFunc(rt.Links.Links, func(l quorum.Link) bool { return l.Number == link })
	if i < 0 {
		return func(ID) quorum.PeerState { return quorum.Unknown }
	}
	l := rt.Links.Links[i]
	if len(l.Peers) > 0 {
		for _, p := range slices.Backward(l.Peers) { // if an id is there twice, the first one counts
			states[p.NodeID] = p.State
		}
		return func(peer ID) quorum.PeerState { return states[peer] }
	}
	for _, m := range rt.Quorum.Members {
		states[m.NodeID] = quorum.Connected
	}
	return func(peer ID) quorum.PeerState {
		if states[peer] == quorum.Connected && !l.Faulty {
			return quorum.Connected
		}
		return quorum.Disconnected
	}
}
