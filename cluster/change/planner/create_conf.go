package planner

import (
	"maps"
	"slices"
	"strconv"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// writeConf returns the new cluster's corosync.conf.
func (s CreateSpec) writeConf(nodes []corosyncconf.Node, facts []*node.Facts) (*corosyncconf.File, error) {
	head := "# Written by clusterctl, which keeps comments and formatting when it edits this file.\n"
	if s.isLikePvecm {
		head = ""
	}

	f, err := corosyncconf.Parse(node.ConfPath, []byte(head))
	if err != nil {
		return nil, err
	}

	w := confWriter{}
	s.writeTotem(&w, f.Root().AddSection("totem"), highestConfigVersion(facts)+1)

	f.Root().AddSection("nodelist")
	for _, n := range nodes {
		err := f.AddNode(n)
		if err == nil && s.isLikePvecm { // Proxmox VE counts no vote for a node without the line
			err = f.SetNodeVotes(n.ID, n.Votes)
		}
		if err != nil {
			return nil, err
		}
	}

	q := f.Root().AddSection("quorum")
	w.set(q, "provider", "corosync_votequorum")
	switch setup := s.founderSetup(facts); {
	case s.TwoNode == "yes", s.TwoNode == "auto" && len(nodes) == 2 && setup.allowsTwoNode():
		w.set(q, "two_node", "1")
	case setup.wantsTieBreaker(f.Config()):
		w.set(q, "auto_tie_breaker", "1")
	}

	logging := f.Root().AddSection("logging")
	w.set(logging, "to_syslog", "yes")
	if w.err != nil {
		return nil, w.err
	}

	return corosyncconf.Parse(node.ConfPath, f.Bytes())
}

func (s CreateSpec) writeTotem(w *confWriter, totem *corosyncconf.Section, version uint64) {
	w.set(totem, "version", "2")
	w.set(totem, "cluster_name", s.Name)
	w.set(totem, "config_version", strconv.FormatUint(version, 10))
	w.set(totem, "transport", s.Transport)
	if s.Transport == "knet" {
		w.set(totem, "link_mode", s.LinkMode)
	}
	if s.RRPMode != "" {
		w.set(totem, "rrp_mode", s.RRPMode)
	}

	w.set(totem, "crypto_cipher", s.CryptoCipher)
	w.set(totem, "crypto_hash", s.CryptoHash)
	if s.isLikePvecm && s.CryptoCipher != "none" { // pvecm status reads only this key
		w.set(totem, "secauth", "on")
	}

	if s.Token > 0 {
		w.set(totem, "token", strconv.Itoa(s.Token))
	}
	if s.TokenCoefficient != nil {
		w.set(totem, "token_coefficient", strconv.Itoa(*s.TokenCoefficient))
	}

	for _, link := range slices.Sorted(maps.Keys(s.Priorities)) {
		iface := totem.AddSection("interface")
		w.set(iface, "linknumber", strconv.Itoa(link))
		w.set(iface, "knet_link_priority", strconv.Itoa(s.Priorities[link]))
	}
}

// highestConfigVersion returns the highest config_version of the files that the machines have now.
func highestConfigVersion(facts []*node.Facts) uint64 {
	version := uint64(0)
	for _, f := range facts {
		if f.Conf.File != nil {
			version = max(version, f.Conf.File.ConfigVersion())
		}
	}
	return version
}

// confWriter sets keys. After the first error it does nothing more.
type confWriter struct{ err error }

func (w *confWriter) set(s *corosyncconf.Section, key, value string) {
	if w.err == nil {
		w.err = s.Set(key, value)
	}
}
