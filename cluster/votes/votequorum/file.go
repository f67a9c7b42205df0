package votequorum

import (
	"cmp"
	"slices"

	"clusterctl/cluster/node/risk"
	"clusterctl/corosyncconf"
)

// File is what votequorum reads from a corosync.conf. It never changes once it is made.
type File struct {
	conf           corosyncconf.Config
	votes          map[ID]int
	nodeVotes      int // the sum over the nodelist
	expected       int // at a start or a reload, before the votes that are present raise it
	setsWaitForAll bool
	unmodelled     []string
}

// The settings below quorum in corosync.conf. Any other makes the model's answers unknown.
var settings = risk.Settings{
	Kind: "quorum setting",
	Modelled: []string{
		"provider", "expected_votes", "two_node", "wait_for_all", "last_man_standing", "auto_tie_breaker", "auto_tie_breaker_node",
		"device.model", "device.votes", "device.net.algorithm",
	},
	Harmless: map[string]string{
		"votes":                    "corosync ignores it if there is a nodelist",
		"last_man_standing_window": "the model lets the window end at any time",
		"device.timeout":           "the model has no clock",
		"device.sync_timeout":      "the model has no clock",
		"device.net.*":             "it concerns the connection, or a tie, which the model decides both ways",
		"device.heuristics.*":      "they only rank the partitions, and the model lets any of them win a tie",
	},
}

// NewFile returns what votequorum reads from f. conf is the meaning of f, and must have an id for every node.
func NewFile(f *corosyncconf.File, conf corosyncconf.Config) *File {
	file := FileWith(conf)
	for _, section := range f.Root().Sections("quorum") {
		for _, o := range optionsBelow(section, "") {
			file.setsWaitForAll = file.setsWaitForAll || o.Key == "wait_for_all"
			if isOff := o.Value == "0"; !isOff && !settings.Knows(o.Key) {
				file.unmodelled = append(file.unmodelled, "quorum."+o.Key)
			}
		}
	}
	if d := conf.Quorum.Device; d != nil && (d.Model != "net" || !slices.Contains([]string{"ffsplit", "lms"}, d.Algorithm)) {
		file.unmodelled = append(file.unmodelled, "quorum.device.net.algorithm")
	}
	return file
}

// FileWith is NewFile for a file whose text is not at hand. It takes wait_for_all to follow two_node, and knows of no other settings.
func FileWith(conf corosyncconf.Config) *File {
	file := &File{conf: conf, votes: map[ID]int{}, expected: conf.ExpectedVotesWith(0)}
	for _, n := range conf.Nodes {
		file.votes[n.ID] = n.Votes
		file.nodeVotes += n.Votes
	}
	return file
}

// QuorumAtStart returns the votes that a node requires when it starts alone with conf.
func QuorumAtStart(conf corosyncconf.Config) int {
	d := daemon{rules: rules{twoNode: conf.Quorum.TwoNode && !conf.Quorum.AutoTieBreaker}}
	needed, _ := d.quorumFor(count{}, conf.ExpectedVotesWith(0))
	return needed
}

// optionsBelow returns the options of a section and of its subsections, with their paths as keys.
func optionsBelow(s *corosyncconf.Section, prefix string) []corosyncconf.Option {
	var options []corosyncconf.Option
	for _, o := range s.Options() {
		o.Key = prefix + o.Key
		options = append(options, o)
	}
	for _, sub := range s.Sections("") {
		options = append(options, optionsBelow(sub, prefix+sub.Name()+".")...)
	}
	return options
}

// Config returns the configuration from which the file was made.
func (f *File) Config() corosyncconf.Config { return f.conf }

// Unmodelled returns the settings of the file that the model does not take into account.
func (f *File) Unmodelled() []string { return f.unmodelled }

// Lists reports whether the nodelist has a node.
func (f *File) Lists(id ID) bool {
	_, isListed := f.votes[id]
	return isListed
}

// newClient returns a corosync-qdevice that has started with the file, which must have a device.
func (f *File) newClient() client {
	q := f.conf.Quorum
	isLMS := q.Device.Algorithm == "lms"
	return client{runsDevice: true, isLMS: isLMS, outlastsArbiter: isLMS && f.setsWaitForAll && q.WaitForAll}
}

// tieBreaker returns auto_tie_breaker_node, or "" if auto_tie_breaker is off.
func (f *File) tieBreaker() string {
	if !f.conf.Quorum.AutoTieBreaker {
		return ""
	}
	return cmp.Or(f.conf.Quorum.AutoTieBreakerNode, "lowest")
}
