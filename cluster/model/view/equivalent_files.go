package view

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// Some tools and guides give each node its own corosync.conf, for example with its own address as bindnetaddr. Such files are
// no fault as long as they mean the same. The first change replaces them all by one file.

// FileID returns a hash that is the same for nodes with equal or equivalent files.
func FileID(f *node.Facts) string { return cmp.Or(f.Conf.SameAs, f.Conf.Hash) }

// maxModels limits the comparisons where hundreds of nodes have files that really differ.
const maxModels = 4

// MarkEquivalentFiles sets ConfFile.SameAs where a node's file means the same as that of more nodes, or of an earlier one.
// On Proxmox VE, all nodes get their file from /etc/pve, so any difference is a fault.
func MarkEquivalentFiles(facts []*node.Facts) {
	var usable []*node.Facts
	owners := map[string]int{}
	for _, f := range facts {
		if f.Conf.SameAs = ""; f.Conf.File != nil && f.Conf.Err == nil && f.PVE == nil {
			usable = append(usable, f)
			owners[f.Conf.Hash]++
		}
	}
	slices.SortStableFunc(usable, func(a, b *node.Facts) int { return owners[b.Conf.Hash] - owners[a.Conf.Hash] })

	var models []*node.Facts
	for _, f := range usable {
		i := slices.IndexFunc(models, func(m *node.Facts) bool { return m.Conf.Hash == f.Conf.Hash || meansTheSame(m.Conf.File, f) })
		switch {
		case i >= 0 && models[i].Conf.Hash != f.Conf.Hash:
			f.Conf.SameAs = models[i].Conf.Hash
		case i < 0 && len(models) < maxModels:
			models = append(models, f)
		}
	}
}

// meansTheSame reports whether corosync on a node would do the same with a file as with its own.
func meansTheSame(file *corosyncconf.File, f *node.Facts) bool {
	if file.ConfigVersion() != f.Conf.File.ConfigVersion() {
		return false
	}
	matters := func(c corosyncconf.Change) bool {
		isIgnored := strings.HasSuffix(c.Path, ".bindnetaddr") && ignoresBindAddress(f, c.Link)
		return c.Effect != corosyncconf.NoEffect && !isIgnored
	}
	return !slices.ContainsFunc(corosyncconf.Compare(f.Conf.File, file, node.OldestRelease([]*node.Facts{f})), matters)
}

// ignoresBindAddress reports whether the nodelist takes precedence over a link's bindnetaddr, as it does since corosync 2.4.3.
func ignoresBindAddress(f *node.Facts, link int) bool {
	nodes := f.Conf.ParsedConfig().Nodes
	lacksAddress := func(n corosyncconf.Node) bool { return n.Addrs[link] == "" }
	return f.Corosync.Compare(node.Version{Major: 2, Minor: 4, Patch: 3}) >= 0 && len(nodes) > 0 && !slices.ContainsFunc(nodes, lacksAddress)
}

// NodesWithEquivalentFile returns the listed nodes whose file means the same as the cluster's, but has other content.
func (v *View) NodesWithEquivalentFile() []*Node {
	hash := node.Hash(v.Conf.Bytes())
	var nodes []*Node
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.IsRead() && n.Facts.Conf.SameAs == hash && n.Facts.Conf.Hash != hash {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
