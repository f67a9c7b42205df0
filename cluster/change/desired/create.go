package desired

import (
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// The encryption of a new cluster, unless the file has another.
const (
	usualCipher = "aes256"
	usualHash   = "sha256"
)

// CreateSpec returns the request that creates the cluster. facts are those of the nodes. The
// first corosync.conf has all settings, so that none of them needs a restart.
func (f *File) CreateSpec(facts []*node.Facts) planner.CreateSpec {
	target := corosyncconf.Target{Release: node.OldestRelease(facts), PVE: facts[0].PVE != nil}
	totem := f.foundingTotem(target)
	s := planner.CreateSpec{Name: f.Cluster, Nodes: Specs(f.Nodes), LinkMode: "passive", TwoNode: "auto"}
	s.CryptoCipher, s.CryptoHash = totem.Crypto()
	if _, isListed := f.setting("totem.transport"); isListed {
		s.Transport = totem.Transport
	}
	if f.Device != nil || f.isOn("quorum.auto_tie_breaker") {
		s.TwoNode = "no"
	}
	for _, link := range f.linkNumbers() {
		if l, ok := f.foundingLink(link, facts); ok {
			s.Links = append(s.Links, l)
		}
	}
	return planner.WithEdit(s, func(conf *corosyncconf.File) error {
		config := conf.ConfigIn(target.Release)
		return writeSettings(conf, lists.Filter(f.Conf, func(s Setting) bool { return !f.mustWait(s, config) && !s.lacksPair(config) }), target)
	})
}

// foundingTotem returns the transport and the encryption that the settings give a new cluster.
func (f *File) foundingTotem(target corosyncconf.Target) corosyncconf.Totem {
	text := "totem {\ncrypto_cipher: " + usualCipher + "\ncrypto_hash: " + usualHash + "\n}\n"
	if secauth, _ := f.setting("totem.secauth"); secauth == "off" {
		text = "totem {\n}\n"
	}
	conf, _ := corosyncconf.Parse(node.ConfPath, []byte(text)) // it is valid
	for _, s := range f.Conf {
		if s.Path.Section().String() == "totem" {
			_ = s.writeTo(conf, target) // the planner reports the error when it writes the real file
		}
	}
	return conf.ConfigIn(target.Release).Totem
}

// foundingLink returns the network in which nodes without an address in the file have theirs. If
// the file names none, it is that of the first node with an address.
func (f *File) foundingLink(link int, facts []*node.Facts) (machine.LinkSpec, bool) {
	if network := f.network(link); network.IsValid() {
		return machine.LinkSpec{Number: link, Network: network}, true
	}
	for i, n := range f.Nodes {
		for _, p := range facts[i].Addrs {
			if facts[i].IsRingAddress(n.Links[link], p.Addr()) && !p.Addr().IsLoopback() {
				return machine.LinkSpec{Number: link, Network: p.Masked()}, true
			}
		}
	}
	return machine.LinkSpec{}, false
}
