package node

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/corosyncconf"
)

// ConfFile is a node's corosync.conf.
type ConfFile struct {
	FileState
	Bytes []byte
	File  *corosyncconf.File // never nil when Exists
	Err   error              // why corosync would not accept the file

	// SameAs is the hash of another node's file that differs from this one but means the same, or "".
	SameAs string

	config *corosyncconf.Config // parsed from File; nil if the file was not read from a node
}

// IsOfCluster reports whether there is a file, and it can belong to a cluster.
func (c ConfFile) IsOfCluster() bool { return c.Exists && !c.IsDefault() }

// IsDefault reports whether the file can belong to no cluster: no node in it
// has an address that another machine could reach. An empty file counts too.
// Debian and Ubuntu install such a file, and start corosync with it.
func (c ConfFile) IsDefault() bool {
	if c.Err != nil || len(bytes.TrimSpace(c.Bytes)) == 0 {
		return len(bytes.TrimSpace(c.Bytes)) == 0
	}
	conf := c.ParsedConfig()
	for _, n := range conf.Nodes {
		for _, addr := range n.Addrs {
			if a, err := netip.ParseAddr(addr); (err != nil || !a.IsLoopback()) && addr != "localhost" {
				return false
			}
		}
	}
	if len(conf.Nodes) > 0 {
		return true
	}
	for _, i := range c.File.Root().Sections("totem") {
		for _, iface := range i.Sections("interface") {
			if bind, ok := iface.Get("bindnetaddr"); ok && bind != "127.0.0.1" && bind != "127.0.0.0" {
				return false
			}
		}
	}
	return true
}

// IsFromPackage reports whether the file is a default one to which nobody has given a cluster name of their own.
func (c ConfFile) IsFromPackage() bool {
	return c.Exists && c.IsDefault() && slices.Contains([]string{"", "debian"}, c.ParsedConfig().Totem.ClusterName)
}

// ClusterName returns the name of the cluster in the file, or words for a file without one.
func (c ConfFile) ClusterName() string {
	if c.File != nil {
		if name := c.ParsedConfig().Totem.ClusterName; name != "" {
			return name
		}
	}
	return "(without a name)"
}

// ChooseReference returns the configuration that counts for the cluster, or nil. It
// looks at the files that corosync would accept, and decides by the first of these
// that differs:
//
//  1. the size of the quorate partition in which its version runs, or has replaced the running one in /etc/pve
//  2. the number of nodes that have a file of its cluster
//  3. whether a record shows that a newer file was installed: the nodes that have missed a change must not outvote it
//  4. whether a quorate node has it in /etc/pve
//  5. whether a quorate node has it as its file
//  6. the number of nodes that have it as their file
//  7. its version: the highest wins
//
// The last two only choose what the others are compared with. They do not make a file current: see view.View.CurrentNode.
func ChooseReference(facts []*Facts) *corosyncconf.File {
	type weight struct {
		partition, inPVE, onQuorate, nodes int // inPVE and onQuorate are 0 or 1
		cluster                            string
		version                            uint64
		file                               *corosyncconf.File
	}
	byHash, clusterSize, installed := map[string]*weight{}, map[string]int{}, map[string]uint64{}
	var order []*weight
	for _, f := range facts {
		if f.Conf.File == nil || f.Conf.Err != nil || f.Conf.IsDefault() {
			continue
		}
		hash := cmp.Or(f.Conf.SameAs, f.Conf.Hash)
		w := byHash[hash]
		if w == nil {
			w = &weight{file: f.Conf.File, cluster: f.Conf.ClusterName(), version: f.Conf.File.ConfigVersion()}
			byHash[hash] = w
			order = append(order, w)
		}
		if hash == f.Conf.Hash {
			w.file = f.Conf.File
		}
		w.nodes++
		clusterSize[w.cluster]++
		if f.hasRecordOfConf() {
			installed[w.cluster] = max(installed[w.cluster], w.version)
		}
		if f.Runtime != nil && f.Runtime.Quorum.Quorate {
			w.onQuorate = 1
		}
	}
	if len(order) == 0 {
		return nil
	}
	for _, f := range facts {
		seen := f.SeenState()
		for hash, w := range byHash {
			isInPVE := f.PVE != nil && f.PVE.Conf.Hash == hash && w.version >= seen.Version
			if seen.Quorate && (seen.Version == w.version || isInPVE) {
				w.partition = max(w.partition, len(seen.Members))
			}
			if seen.Quorate && isInPVE {
				w.inPVE = 1
			}
		}
	}
	best := slices.MaxFunc(order, func(a, b *weight) int {
		byRecord := cmp.Compare(min(a.version, installed[a.cluster]), min(b.version, installed[b.cluster]))
		return cmp.Or(a.partition-b.partition, clusterSize[a.cluster]-clusterSize[b.cluster], byRecord,
			a.inPVE-b.inPVE, a.onQuorate-b.onQuorate, a.nodes-b.nodes, cmp.Compare(a.version, b.version))
	})
	return best.file
}

// hasRecordOfConf reports whether the node's corosync.conf is known to have been the cluster's, rather than somebody's edit.
func (f *Facts) hasRecordOfConf() bool {
	return f.Conf.File.ConfigVersion() <= f.IDs.Version || f.PVE != nil && f.PVE.Conf.Hash == f.Conf.Hash
}

// CheckFile returns what is wrong with a file for the corosync on the node. A name that
// the node was not asked for counts as one that does not resolve.
func (f *Facts) CheckFile(file *corosyncconf.File) []corosyncconf.Finding {
	here := f.ConfMachine()
	lookup := here.Lookup
	here.Lookup = func(name string, family int) ([]netip.Addr, error) {
		all, _ := lookup(name, family)
		return all, nil
	}
	return file.Check(corosyncconf.Target{Release: OldestRelease([]*Facts{f}), Here: here})
}

// ConfMachine describes the node for the checks of corosyncconf, as far as it is known.
func (f *Facts) ConfMachine() *corosyncconf.Machine {
	m := &corosyncconf.Machine{
		Version: [3]int{f.Corosync.Major, f.Corosync.Minor, f.Corosync.Patch}, Features: f.Features,
		Ciphers: f.Ciphers, Hostname: f.Hostname, Addrs: f.Addrs,
		Lookup: func(name string, family int) ([]netip.Addr, error) {
			all, asked := f.Resolved[name]
			if !asked || !f.Knows(PartNames) {
				return nil, corosyncconf.ErrNotKnown
			}
			var found []netip.Addr
			for _, a := range all {
				if a = a.Unmap(); family == 0 || (family == 4) == a.Is4() {
					found = append(found, a)
				}
			}
			return found, nil
		},
	}
	if f.Knows(PartKey) {
		m.KeySize = f.keySize
	}
	return m
}

// RunsDefault reports whether corosync runs on a machine with loopback
// addresses only, so that it can be in no cluster. Debian starts it like that
// when it installs the package.
func (f *Facts) RunsDefault() bool { return f.Runtime != nil && f.Runtime.IsDefault() }

// HighestVersion returns the highest config_version on the node: that of its file, of the
// copy that pmxcfs keeps, or of the cluster's configuration that runs.
func (f *Facts) HighestVersion() uint64 {
	var highest uint64
	if f.Conf.File != nil {
		highest = f.Conf.File.ConfigVersion()
	}
	if f.PVE != nil {
		highest = max(highest, f.PVE.Version)
	}
	if f.Runtime != nil && !f.RunsDefault() {
		running, _ := f.Runtime.Cmap.Uint("totem.config_version")
		highest = max(highest, running)
	}
	return highest
}

// IsDefault is RunsDefault for what corosync reports.
func (r *Runtime) IsDefault() bool {
	isLoopback := func(key string) (loopback, known bool) {
		address, known := r.CmapValue(key)
		a, err := netip.ParseAddr(address.Text)
		return address.Text == "localhost" || err == nil && a.IsLoopback(), known
	}
	for i := 0; ; i++ {
		loopback, known := isLoopback(fmt.Sprintf("nodelist.node.%d.ring0_addr", i))
		if !known && i == 0 {
			loopback, _ = isLoopback("totem.interface.0.bindnetaddr") // corosync 2 without a nodelist
			return loopback
		}
		if !known || !loopback {
			return !known
		}
	}
}

// checkCipher returns why the node's corosync refuses the cipher in its file, or nil. Parse accepts the ciphers of all
// builds, since it does not know the node.
func (f *Facts) checkCipher() error {
	if f.Conf.File == nil {
		return nil
	}
	cipher := f.Conf.ParsedConfig().Totem.CryptoCipher
	key, _ := corosyncconf.LookupKey("totem", "crypto_cipher")
	if cipher == "" || slices.Contains(key.Values, cipher) || slices.Contains(f.Ciphers, cipher) {
		return nil
	}
	return fmt.Errorf("%s: the installed corosync does not support crypto_cipher %q", ConfPath, cipher)
}
