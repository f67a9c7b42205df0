package node

import (
	"fmt"
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/secret"
	"clusterctl/quorum"
)

// WhatIsMissing returns the first thing that w wants and r does not show, or "".
// Links are left to MissingLinks.
func (p Postcondition) WhatIsMissing(r *Runtime) string {
	switch {
	case r == nil:
		return "corosync is not running"
	case r.Err != nil:
		return r.Err.Error()
	}
	seen := map[ID]bool{}
	for _, q := range r.Quorum.Members {
		seen[q.NodeID] = true
	}
	var absent []string
	for _, other := range p.Members {
		if !seen[other.ID] {
			absent = append(absent, other.Name)
		}
		delete(seen, other.ID)
	}
	if len(absent) > 0 {
		return "the node cannot see " + problem.AndList(absent)
	}
	for _, id := range p.Gone {
		if seen[id] {
			return fmt.Sprintf("node id %d is still a member", id)
		}
	}
	if p.Exactly && len(seen) > 0 {
		return fmt.Sprintf("the membership contains %s", problem.CountOf(len(seen), "unexpected node"))
	}
	if p.Quorate && !r.Quorum.Quorate {
		return fmt.Sprintf("the node is not quorate (%d of %d votes, %d required)", r.Quorum.Total, r.Quorum.Expected, r.Quorum.Quorum)
	}
	if p.Expected != 0 && r.Quorum.Expected != p.Expected {
		return fmt.Sprintf("corosync expects %d votes instead of %d", r.Quorum.Expected, p.Expected)
	}
	if missing := p.missingVersion(r); missing != "" {
		return missing
	}
	for _, c := range p.Cmap {
		switch got, ok := r.CmapValue(c.Key); {
		case c.Absent && ok:
			return fmt.Sprintf("%s is still set to %s", c.Key, corosyncconf.HideSecrets(secret.InValue(c.Key, got.Text)))
		case !c.Absent && got.Text != c.Value:
			return fmt.Sprintf("%s is set to %q instead of %q",
				c.Key, corosyncconf.HideSecrets(secret.InValue(c.Key, got.Text)), corosyncconf.HideSecrets(secret.InValue(c.Key, c.Value)))
		}
	}
	return ""
}

// missingVersion returns the reason why w.Version does not run, or not completely,
// or "". corosync-cfgtool -R reports only that the reload was requested. The result
// on each node is in the node's cmap (exec/cfg.c of corosync 3.1). Older versions
// of corosync have only the config_versions there.
func (p Postcondition) missingVersion(r *Runtime) string {
	if p.Version == 0 {
		return ""
	}
	good := func(v uint64) bool { return v == p.Version || p.Later && v > p.Version }
	if v, _ := r.Cmap.Uint("totem.config_version"); !good(v) {
		return fmt.Sprintf("the running config_version is %d instead of %d", v, p.Version)
	}
	if busy, _ := r.Cmap.Uint("config.totemconfig_reload_in_progress"); busy != 0 {
		return "the reload has not finished, or corosync could not read corosync.conf"
	}
	if status, ok := r.Cmap.Uint("config.reload_status"); ok && status != 1 {
		return fmt.Sprintf("the reload failed with error %d", status)
	}
	if text, ok := r.Cmap.Str("config.reload_error_message"); ok {
		return "the reload reported an error: " + text
	}
	versions := r.memberVersions()
	for _, m := range p.Members {
		if v, ok := versions[m.ID]; ok && !good(v) {
			return fmt.Sprintf("%s has not yet reported config_version %d", m.Name, p.Version)
		}
	}
	return ""
}

// MissingConnection returns the first thing that depends on the network and that m does not
// see, or "": a link, or the vote of the quorum device.
func (p Postcondition) MissingConnection(m Member, r *Runtime) string {
	if missing := p.MissingLinks(m, r); missing != "" {
		return missing
	}
	if p.Device && !HasDeviceVote(r.Quorum) {
		return "the quorum device is not providing a vote to this node"
	}
	return ""
}

// MissingLinks returns the first link in w.Links that m does not see connected to
// every other member, or "". r is what corosync on m reports.
func (p Postcondition) MissingLinks(m Member, r *Runtime) string {
	if len(p.Members) < 2 {
		return "" // corosync shows the links of a single node only in part
	}
	for _, number := range p.Links {
		i := slices.IndexFunc(r.Links.Links, func(l quorum.Link) bool { return l.Number == number })
		if i < 0 {
			return fmt.Sprintf("link %d is missing from the running configuration", number)
		}
		to := LinkStates(r, number)
		for _, other := range p.Members {
			if other.ID == m.ID {
				continue
			}
			if state := to(other.ID); state != quorum.Connected {
				return fmt.Sprintf("link %d to %s is %s", number, other.Name, state)
			}
		}
	}
	return ""
}
