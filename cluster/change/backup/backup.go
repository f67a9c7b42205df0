// Package backup reads from the nodes what goes into the backup of a cluster. It changes nothing there.
package backup

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// source is a node whose files are saved.
type source struct {
	*view.Node
	files map[string][]byte // by their names in the archive
	cib   *crm.CIB          // nil: it has none
	notes problem.Problems
}

// Take returns the archive of the cluster v, and warnings of what it lacks. nodes has the connections.
func Take(ctx context.Context, v *view.View, nodes map[string]node.Node) ([]byte, problem.Problems, error) {
	v = v.WithNodeIDs()
	var ps problem.Problems
	sources := findSources(&ps, v)
	if err := ps.Err(); err != nil {
		return nil, nil, err
	}
	keyFile := v.Conf.Config().Totem.KeyFile
	err := node.Each(sources, func(s *source) error { return node.WrapError(s.Name, s.readFiles(ctx, nodes[s.Name], keyFile)) })
	if err != nil {
		return nil, nil, err
	}
	files := map[string][]byte{backupfile.ConfName: v.Conf.Bytes()}
	for _, s := range sources {
		maps.Copy(files, s.files)
		ps = append(ps, s.notes...)
	}
	if newest := slices.MaxFunc(sources, compareCIBs); newest.cib != nil {
		files[backupfile.CIBName] = newest.cib.WithoutStatus()
	}
	if first := sources[0]; first.Facts.PVE != nil {
		name := cmp.Or(append(v.WritableMembers(), first.Name)...)
		if err := readPVE(ctx, nodes[name], files); err != nil {
			return nil, nil, node.WrapError(name, fmt.Errorf("failed to read /etc/pve: %w", err))
		}
	}
	manifest := makeManifest(v, sources)
	_, packages, err := pacemaker.Packages(ctx, v, nil, nodes)
	if err != nil {
		return nil, nil, err
	}
	manifest.Packages = slices.DeleteFunc(packages, func(name string) bool { return !op.IsPacemakerPackage(name) })
	archive, err := backupfile.Marshal(manifest, files)
	if err != nil {
		return nil, nil, fmt.Errorf("failed to create the backup: %w", err)
	}
	return archive, ps, nil
}

// findSources returns the nodes that can be read. It refuses a cluster that is being changed, or that restore could not build.
func findSources(ps *problem.Problems, v *view.View) []*source {
	if !advice.CheckAsked(ps, v) || !advice.CheckNodelist(ps, v) {
		return nil
	}
	advice.CheckNodeIDs(ps, v)
	var sources []*source
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Conf == nil:
		case !n.IsRead():
			cause := problem.OfNode(n.Name, n.Err)
			ps.AddUndone(problem.CodeOffline, n.Name, cause.Remedy, "this node's files are not included in the backup: %s", cause.Message)
		case !n.Facts.Knows(node.PartConf):
			advice.CheckUsable(n, ps)
		case !n.Facts.Conf.IsOfCluster():
			ps.AddUndone(problem.CodeOffline, n.Name, howto.None, "the node has no cluster configuration, so its files were not backed up")
		default:
			advice.CheckUsable(n, ps)
			sources = append(sources, &source{Node: n})
		}
	}
	for i, p := range *ps {
		if p.Code == problem.CodeUnfinished { // an upgrade may be paused for days
			(*ps)[i] = p.AsNote(problem.Harmless("a backup only reads the files, which an operation never leaves half-written"))
		}
	}
	if len(sources) == 0 {
		ps.Add(problem.CodeNoCluster, "", howto.Step("Specify a cluster member with -H"),
			"none of the reachable nodes has the cluster configuration")
		return nil
	}

	switch v.QuorumState() {
	case view.OneQuorum, view.SplitBrain: // Client.Backup has warned of a split brain
	case view.UnknownQuorum:
		for _, s := range sources {
			if cause := s.Facts.NoAnswer(); cause != nil {
				*ps = append(*ps, cause.AsUndone())
			}
		}
		ps.AddUndone(problem.CodeNoAnswer, "", howto.Step("For details, run", howto.Tool("status")),
			"cannot determine whether the cluster is quorate, so the backup may not include the latest changes")
	case view.NoQuorum:
		ps.AddUndone(problem.CodeNotQuorate, "", howto.None, "the cluster is not quorate, so the backup may not include the latest changes")
	}
	return sources
}

// readFiles reads the node's own files, and its CIB. Its errors quote nothing of them.
func (s *source) readFiles(ctx context.Context, n node.Node, keyFile string) error {
	// Unchecked: the script fails if it cannot read a file, and the parser refuses a CIB that is empty or cut short.
	out, err := remote.Run(ctx, n, ssh.Command{Script: script.Named("backup"), Args: []string{"put_files", keyFile}})
	if err != nil {
		return fmt.Errorf("failed to read the files to back up: %w", err)
	}
	sections, err := node.ParseSections(out)
	if err != nil {
		return fmt.Errorf("failed to read the files to back up: malformed response (%d bytes)", len(out))
	}
	s.files = map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(sections)) {
		switch section := sections[name]; {
		case name == "cib" && s.Facts.Units[pacemaker.Unit].Loaded:
			s.cib, err = crm.ParseCIB([]byte(section.Unchecked()))
		case strings.HasPrefix(name, "unusual:"):
			s.notes.AddUndone(problem.CodeLeftToDo, s.Name, howto.Step("Rename the file to include it in future backups"),
				"%s was not backed up: the file name contains special characters", section.Unchecked())
		case path.IsAbs(name):
			s.files[backupfile.Node{Name: s.Name}.Dir()+path.Clean(name)[1:]], err = base64.StdEncoding.DecodeString(section.Unchecked())
		}
		if err != nil {
			return fmt.Errorf("failed to read %s: %w", name, err)
		}
	}
	return nil
}

// compareCIBs prefers a CIB that Pacemaker runs with quorum, and then the higher version.
func compareCIBs(a, b *source) int {
	rank := func(s *source) []int {
		switch {
		case s.cib == nil:
			return nil
		case pacemaker.HasJoined(s.Node) && s.Facts.SeenState().Quorate:
			return append([]int{1}, s.cib.Version()...)
		}
		return append([]int{0}, s.cib.Version()...)
	}
	return slices.Compare(rank(a), rank(b))
}

// readPVE adds /etc/pve of a node to files.
func readPVE(ctx context.Context, n node.Node, files map[string][]byte) error {
	db, err := pmxcfs.ReadDatabase(ctx, n)
	for name, content := range db {
		files[backupfile.PVEDir+name] = []byte(content)
	}
	return err
}

func makeManifest(v *view.View, sources []*source) backupfile.Manifest {
	used := v.UsedIDs()
	m := backupfile.Manifest{
		Cluster: used.Cluster, Created: time.Now().UTC().Truncate(time.Second), HighestID: used.Highest, HighestVersion: used.Version,
	}
	if v.HasDevice() {
		m.ArbiterSSH = v.ArbiterTarget().Addresses
	}
	enabled := map[string]bool{}
	for _, listed := range v.Conf.Config().Nodes {
		n := v.ByID(listed.ID)
		saved := backupfile.Node{Name: n.Name, ID: listed.ID, SSH: n.Reach.Addresses, Links: map[int]netip.Prefix{}}
		f := sources[0].Facts // a node that did not answer is most likely in the same networks
		if slices.ContainsFunc(sources, func(s *source) bool { return s.Name == n.Name }) {
			f = n.Facts
			sbd := f.Units["sbd"] // that it is enabled says little while corosync runs without it
			saved.Hostname, saved.OS, saved.UsesSBD = f.Hostname, f.OS, sbd.Running() || sbd.Enabled && !view.IsActive(n)
		}
		for link, text := range listed.Addrs {
			if addr, isKnown := view.ResolveOn(f, text); isKnown {
				saved.Links[link] = withPrefixLength(addr, f)
			}
		}
		for unit, state := range f.Units {
			if state.Enabled {
				enabled[unit] = true
			}
		}
		m.Nodes = append(m.Nodes, saved)
	}
	m.Enabled = slices.Sorted(maps.Keys(enabled))
	return m
}

// withPrefixLength returns an address with the prefix length that its network has on a machine.
func withPrefixLength(addr netip.Addr, f *node.Facts) netip.Prefix {
	if i := slices.IndexFunc(f.Addrs, func(p netip.Prefix) bool { return p.Contains(addr) }); i >= 0 {
		return netip.PrefixFrom(addr, f.Addrs[i].Bits())
	}
	return netip.PrefixFrom(addr, addr.BitLen())
}
