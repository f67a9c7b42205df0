package status

import (
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// NodeConf is the corosync.conf of one node, beside the configuration that corosync there
// runs.
type NodeConf struct {
	Node    string
	Reached bool
	Err     error              // why the node's file cannot be used, or why the node was not reached
	File    *corosyncconf.File // nil: there is no file, or it is not known
	Same    bool               // the file is byte for byte the one that speaks for the cluster
	Hash    string
	Release corosyncconf.Release // of corosync on the node

	// Runs is the configuration that corosync uses; nil if it does not run. Pending has the
	// differences to the file, each with what brings it into effect.
	Runs    *corosyncconf.File
	Pending []corosyncconf.Change

	facts *node.Facts
}

// Confs returns the corosync.conf of each node, in the order of the View.
func Confs(v *view.View) []NodeConf {
	want := node.Hash(v.Conf.Bytes())
	var all []NodeConf
	for _, n := range v.Nodes {
		c := NodeConf{Node: n.Name, Err: n.Err, facts: n.Facts}
		if f := n.Facts; f != nil && !f.Knows(node.PartConf) {
			c.Err = f.Unread()
		} else if f != nil {
			c.Reached, c.Release = true, node.OldestRelease([]*node.Facts{f})
			c.Hash, c.Err = f.Conf.Hash, f.Conf.Err
			if f.Conf.Exists {
				c.File, c.Same = f.Conf.File, f.Conf.Hash == want
			}
			if view.IsActive(&n) && f.Runtime.Err == nil {
				c.readRuntime(f)
			}
		}
		all = append(all, c)
	}
	return all
}

// readRuntime sets Runs and Pending. After a reload, corosync's database may have quorum
// options that are not in effect. The quorum flags show which options are.
func (c *NodeConf) readRuntime(f *node.Facts) {
	db := map[string]string{}
	for key, v := range f.Runtime.CmapValues() {
		db[key] = v.Text
	}
	for _, option := range []struct{ flag, key string }{ // without auto_tie_breaker: corosync turns that off if the number of votes is odd
		{"WaitForAll", "wait_for_all"}, {"LastManStanding", "last_man_standing"}, {"AllowDownscale", "allow_downscale"},
	} {
		key := "quorum." + option.key
		if set, there := db[key]; there && set != "0" && !slices.Contains(f.Runtime.Quorum.Flags, option.flag) {
			delete(db, key)
		}
	}
	c.Runs = corosyncconf.Running(db, c.Release)
	if c.File == nil {
		return
	}
	listed := len(c.File.Config().Nodes) > 0
	c.Pending = slices.DeleteFunc(corosyncconf.Compare(c.Runs, c.File, c.Release), func(ch corosyncconf.Change) bool {
		section, _, _ := strings.Cut(ch.Path, ".")
		section, _, _ = strings.Cut(section, "[")
		switch {
		case ch.Effect == corosyncconf.NoEffect, !slices.Contains([]string{"totem", "nodelist", "quorum", "logging", "system"}, section):
			return true
		case ch.Kind == corosyncconf.Removed && strings.HasSuffix(ch.Path, "].nodeid"): // corosync chose the id itself
			return true
		}
		return listed && strings.HasSuffix(ch.Path, "].bindnetaddr") // the nodelist takes precedence
	})
}

// Effective is the value that corosync uses for a key of totem, even if no file sets the
// key. It is empty if corosync does not report it.
func (c NodeConf) Effective(p corosyncconf.KeyPath) string {
	if c.Runs == nil {
		return ""
	}
	key := strings.NewReplacer("[", ".", "]", "").Replace(p.String()) // totem.interface.1.mcastport
	return c.facts.Runtime.Cmap["runtime.config."+key].Text
}

// Check returns the faults that corosync on the node would see in its file when it starts.
func (c NodeConf) Check(r corosyncconf.Release) []corosyncconf.Finding {
	return c.File.Check(corosyncconf.Target{Release: r, Here: c.facts.ConfMachine(), PVE: c.facts.PVE != nil})
}
