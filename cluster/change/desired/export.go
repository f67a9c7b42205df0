package desired

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
)

// Source is a cluster that is exported.
type Source struct {
	Conf   *corosyncconf.File
	Target corosyncconf.Target

	// These are by the index of a node in the nodelist, and may be nil.
	SSH       map[int]string // of the nodes that their names do not lead to
	Hostnames map[int]string // for nodes without a name
}

// exporter is the state of Export.
type exporter struct {
	Source
	config   corosyncconf.Config
	file     *File
	warnings problem.Problems
}

// Export returns the file that describes a cluster. It has what differs from the defaults of
// corosync and of create. The warnings name what a cluster file cannot have, such as secrets. That is
// left out, so the file never differs from its source.
func Export(s Source) (*File, problem.Problems) {
	x := &exporter{Source: s, config: s.Conf.ConfigIn(s.Target.Release), file: &File{}}
	x.file.Cluster = x.config.Totem.ClusterName
	x.exportNodes()
	x.exportDevice()
	x.exportSettings()
	x.exportMissingKeys()
	x.exportLinks()
	return x.file, x.warnings
}

func (x *exporter) leaveOut(what, why string) {
	x.warnings.AddNote(problem.Harmless("export changes nothing, and apply removes what a file lacks only with --prune"),
		problem.CodeConfFile, "", howto.Step("Keep this in mind if you create another cluster from the file, or use apply --prune"),
		"%.200q was not exported: %s", what, why)
}

// entriesWithParked returns the nodelist with the parked nodes, so that parking does not change the file.
func (x *exporter) entriesWithParked() []corosyncconf.Node {
	entries := slices.Clone(x.config.Nodes)
	for _, parked := range view.ParkedIn(x.Conf) {
		maps.DeleteFunc(parked.Addrs, func(link int, _ string) bool { return !slices.Contains(x.config.Links(), link) })
		at := slices.IndexFunc(entries, func(n corosyncconf.Node) bool { return n.ID > parked.ID })
		if at < 0 {
			at = len(entries)
		}
		entries = slices.Insert(entries, at, parked.Node)
	}
	return entries
}

func (x *exporter) exportNodes() {
	entries, isNumberedInOrder := x.entriesWithParked(), true
	for i, n := range entries {
		isNumberedInOrder = isNumberedInOrder && n.ID == uint32(i+1)
	}
	names, ids, addresses := map[string]bool{}, map[uint32]bool{}, map[string]string{}
	for _, entry := range entries {
		n := Node{Name: entry.Label(), SSH: x.SSH[entry.Index], Links: map[int]string{}}
		if hostname := x.Hostnames[entry.Index]; entry.Name == "" && isHost(hostname) && !names[strings.ToLower(hostname)] {
			n.Name = hostname
		}
		if !isHost(n.Name) || names[strings.ToLower(n.Name)] {
			x.leaveOut("node "+n.Name, "the name is not a valid, unique hostname; apply --prune would remove this node")
			continue
		}
		for link, address := range entry.Addrs {
			owner := addresses[hosts.Key(address)]
			if isHost(address) && machine.CheckLinkNumber(link) == nil && (owner == "" || owner == n.Name) {
				n.Links[link], addresses[hosts.Key(address)] = address, n.Name
			}
		}
		if !isNumberedInOrder && entry.ID < 1<<16 && !ids[entry.ID] {
			n.ID = entry.ID
		}
		if entry.Votes != 1 && entry.Votes < 1<<31-1 {
			n.Votes = &entry.Votes
		}
		if !isDestination(n.SSH) {
			n.SSH = ""
		}
		names[strings.ToLower(n.Name)], ids[entry.ID] = true, true
		x.file.Nodes = append(x.file.Nodes, n)
	}
}

func (x *exporter) exportDevice() {
	switch d := x.config.Quorum.Device; {
	case d == nil:
	case d.Model != "net" || !isHost(d.Host) || !slices.Contains(deviceChoices("algorithm"), d.Algorithm):
		x.leaveOut("quorum.device",
			"in a cluster file, a quorum device must use the net model, have a valid host, and use the ffsplit or lms algorithm")
	default:
		x.file.Device = &Device{Host: d.Host, Algorithm: d.Algorithm}
		if d.TLS != "required" && slices.Contains(deviceChoices("tls"), d.TLS) {
			x.file.Device.TLS = d.TLS
		}
	}
}

func (x *exporter) exportSettings() {
	settings := x.Conf.Settings()
	lines := map[corosyncconf.KeyPath]int{}
	for _, s := range settings {
		lines[s.Path]++
	}
	for _, s := range settings {
		text := s.Path.String()
		if ownerOf(text) != howto.None || strings.HasPrefix(text, op.ParkedSection+".") {
			continue
		}
		path, fault, _ := checkPath(text)
		setting := Setting{Path: path, Value: s.Value}
		link, isOfLink := setting.link()
		switch {
		case s.Path.IsSecret() || corosyncconf.HideSecrets(s.Value) != s.Value:
			x.leaveOut(text, "the value may contain a secret")
		case fault != "" || !isPlainText(s.Value) || checkValue(path, s.Value) != nil:
			x.leaveOut(text, "the key is unknown to corosync, or its value is invalid")
		case placeholderFor(text).MatchString(s.Value):
			x.leaveOut(text, "the value looks like an unexpanded template placeholder")
		case lines[s.Path] > 1 || setting.differsFrom(x.Conf):
			x.leaveOut(text, "the key has multiple values")
		case isOfLink && !slices.Contains(x.config.Links(), link):
			x.leaveOut(text, "no node has an address on that link")
		case text == "quorum.two_node" && x.file.Device != nil && s.Value != "0":
			x.leaveOut(text, "this setting cannot be used with a quorum device")
		case !x.isDefault(setting):
			x.keepSetting(setting)
		}
	}
	x.warnings = slices.Compact(x.warnings)
}

// keepSetting puts a setting into the file. A command is of no use without its arguments, so they stay.
func (x *exporter) keepSetting(s Setting) {
	x.file.Conf = append(x.file.Conf, s)
	if secret.IsCommandKey(s.Path.Name()) {
		x.warnings.AddNote(problem.Harmless("export shows the command only to the admin, who can read it in corosync.conf"),
			problem.CodeConfFile, "", howto.Step("Check the command for passwords before sharing the file"),
			"%.200q was exported with its full command line", s.Path.String())
	}
}

// isDefault reports whether a cluster that apply creates is the same without the setting. Keys
// that add, delnode and link keep up to date count too: in a file they would undo that.
func (x *exporter) isDefault(s Setting) bool {
	switch brackets.ReplaceAllString(s.Path.String(), "") {
	case "totem.version":
		return true
	case "totem.transport": // corosync 2 keeps it and its encryption, since the file may be applied to nodes with corosync 3
		return s.Value == "knet"
	case "totem.crypto_cipher", "totem.crypto_hash", "totem.secauth":
		return x.hasUsualCrypto() && x.Target.Release != corosyncconf.V24
	case "totem.interface.bindnetaddr":
		return len(x.config.Nodes) > 0
	case "quorum.provider":
		return s.Value == "corosync_votequorum"
	case "quorum.two_node": // a new pair gets it only with fencing
		return !x.config.Quorum.TwoNode && !x.mayGetTwoNode()
	case "quorum.expected_votes":
		byNodelist := x.config
		byNodelist.Quorum.ExpectedVotes = 0
		return byNodelist.ExpectedVotes() == x.config.ExpectedVotes()
	case "quorum.device.votes":
		d := x.config.Quorum.Device
		return d != nil && (d.Algorithm == "ffsplit" && d.Votes == 1 || d.Algorithm == "lms" && d.Votes == len(x.config.Nodes)-1)
	}
	without := x.Conf.Clone()
	if _, err := without.Unset(s.Path); err != nil {
		return false
	}
	return !slices.ContainsFunc(corosyncconf.Compare(without, x.Conf, x.Target.Release), func(c corosyncconf.Change) bool {
		return c.Effect != corosyncconf.NoEffect
	})
}

// exportMissingKeys writes null for the keys that the cluster lacks, and that create would add.
func (x *exporter) exportMissingKeys() {
	isUsual := map[string]bool{
		"totem.transport":     x.config.Totem.Transport == x.usualTransport(),
		"totem.crypto_cipher": x.hasUsualCrypto(),
		"totem.crypto_hash":   x.hasUsualCrypto(),
		"quorum.two_node":     !x.mayGetTwoNode(),
	}
	for _, text := range slices.Sorted(maps.Keys(isUsual)) {
		path, _ := corosyncconf.ParsePath(text) // these are valid
		if missing := (Setting{Path: path}); !isUsual[text] && !missing.differsFrom(x.Conf) {
			x.file.Conf = append(x.file.Conf, missing)
		}
	}
}

// exportLinks lists the links that have options. Without a nodelist, that is the only place for links.
func (x *exporter) exportLinks() {
	listed := x.file.linkNumbers()
	for _, number := range x.config.Links() {
		hasOptions := slices.ContainsFunc(x.file.Conf, func(s Setting) bool { link, ok := s.link(); return ok && link == number })
		if (hasOptions || !slices.Contains(listed, number)) && machine.CheckLinkNumber(number) == nil {
			x.file.Links = append(x.file.Links, Link{Number: number})
		}
	}
}

func (x *exporter) usualTransport() string {
	if x.Target.Release == corosyncconf.V24 {
		return "udpu"
	}
	return "knet"
}

func (x *exporter) hasUsualCrypto() bool {
	if x.Target.Release != corosyncconf.V24 && x.config.Totem.Transport != "knet" {
		return false // apply creates such a cluster only if the file turns encryption off
	}
	cipher, hash := x.config.Totem.Crypto()
	return cipher == usualCipher && hash == usualHash
}

func (x *exporter) mayGetTwoNode() bool {
	q := x.config.Quorum
	return x.config.CountVoters() == 2 && q.Device == nil && !q.AutoTieBreaker && !x.Target.PVE
}
