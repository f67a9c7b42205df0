package desired

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// Options say what may be done to make a cluster what its file says.
type Options struct {
	Prune   bool // remove the nodes and links that the file does not list
	Restart bool // make changes that need a restart of corosync

	KeepResources, NoOutage bool // as in planner.ConfSpec
}

// confStep returns the step for an edit of corosync.conf.
func (o Options) confStep(what string, edit func(*corosyncconf.File) error) Step {
	spec := planner.ConfSpec{What: what, Edit: edit, Restart: o.Restart, KeepResources: o.KeepResources, NoOutage: o.NoOutage}
	return Step{Kind: SetConf, What: what, Conf: spec}
}

// linkRequest returns the request for a link, with only these options.
func (o Options) linkRequest(link int) planner.LinkChange {
	return planner.LinkChange{Number: link, Restart: o.Restart, KeepResources: o.KeepResources, NoOutage: o.NoOutage}
}

// Difference is one thing in which a cluster differs from its file.
type Difference struct {
	Path  string `json:"path"`  // in the file, such as nodes.n1.votes or conf.totem.token
	Old   string `json:"old"`   // what the cluster has; "": nothing
	New   string `json:"new"`   // what the file has; "": nothing
	Words string `json:"words"` // one line for people
}

// Kind names the planner of a Step by its command.
type Kind string

// The kinds of steps.
const (
	Create       Kind = "create"
	AddNodes     Kind = "add"
	RemoveNodes  Kind = "delnode"
	AddLink      Kind = "link add"
	SetLink      Kind = "link set"
	RemoveLink   Kind = "link remove"
	SetConf      Kind = "conf set"
	AddDevice    Kind = "qdevice add"
	RemoveDevice Kind = "qdevice remove"
)

// Step is a request for one of the ordinary planners. Only the field for its kind is set.
type Step struct {
	Kind Kind
	What string // "add n4 and n5"

	// Newcomers are the nodes of Create and AddNodes. Their requests depend on what the
	// machines report: see File.CreateSpec and Comparison.AddSpec.
	Newcomers []Node
	Delete    planner.DeleteSpec
	Link      planner.LinkChange
	Conf      planner.ConfSpec
	Device    planner.DeviceSpec
}

// Comparison is how a cluster differs from a file.
type Comparison struct {
	Differences []Difference
	// Steps are those that can come next, the best first. If a planner refuses one, another may
	// clear the way. After each step, the cluster has to be compared again.
	Steps []Step
	// Kept warns of the nodes and links that only Prune would remove.
	Kept problem.Problems

	file     *File
	view     *view.View
	options  Options
	config   corosyncconf.Config
	listed   map[string]Node // the nodes of the file that the cluster has, by their names in the view
	refusals problem.Problems
}

// Compare compares a file with a cluster. v is nil if the cluster does not exist. The error is
// Problems, if no step can remove a difference.
func Compare(f *File, v *view.View, o Options) (*Comparison, error) {
	c := &Comparison{file: f, view: v, options: o, listed: map[string]Node{}}
	if v == nil {
		what := "create cluster " + f.Cluster + " with " + problem.NamesOrCount(namesOf(f.Nodes))
		c.differ("cluster", "", f.Cluster, "cluster %s does not exist", f.Cluster)
		c.Steps = []Step{{Kind: Create, What: what, Newcomers: f.Nodes}}
		return c, nil
	}
	c.config = v.EffectiveConfig()
	add := c.compareNewcomers()
	removeDead, remove := c.compareLeavers()
	links, votes, settings := c.compareLinks(), c.compareVotes(), c.compareSettings()
	removeDevice, addDevice := c.compareDevice()
	// Dead nodes go first and new ones come next, so that the cluster has the most votes to spare
	// for the rest. A quorum device that votes stays until then. One that is silent may be dead,
	// and could not sign the certificates of new nodes.
	grow := slices.Concat(add, removeDevice)
	if !v.HasDeviceVotes() {
		grow = slices.Concat(removeDevice, add)
	}
	reshape := slices.Concat(remove, links, votes)
	if len(c.file.Nodes) == 1 { // a node that is alone loses quorum for a moment when it goes from two votes to one
		reshape = slices.Concat(votes, remove, links)
	}
	c.Steps = slices.Concat(removeDead, grow, reshape, settings, c.takeLeaversVotes(remove))
	if len(c.Steps) == 0 { // a device needs the final nodes and votes
		c.Steps = addDevice
	}
	return c, c.refusals.Err()
}

func (c *Comparison) differ(path, old, wanted, format string, args ...any) {
	c.Differences = append(c.Differences, Difference{path, old, wanted, fmt.Sprintf(format, args...)})
}

func (c *Comparison) differInValue(path, what, old, wanted string) {
	c.differ(path, old, wanted, "%s: %s -> %s", what, cmp.Or(old, "not set"), cmp.Or(wanted, "not set"))
}

func namesOf(nodes []Node) []string { return machine.NodeNames(Specs(nodes)) }

// FindIn returns the node's entry in the cluster, or nil.
func (n Node) FindIn(v *view.View) *view.Node {
	sameName := func(m view.Node) bool { return hosts.Key(m.Name) == hosts.Key(n.Name) }
	sameHost := func(m view.Node) bool {
		return !view.IsIP(m.Name) && !view.IsIP(n.Name) && node.SameHost(m.Name, n.Name)
	}
	sameMachine := func(m view.Node) bool { // an entry without a name, or one that had none when the file was written
		if m.Conf.Name != "" {
			return view.IsIP(n.Name) && hosts.Key(m.Conf.Addrs[0]) == hosts.Key(n.Name)
		}
		hasAddress := n.Links[0] != "" && hosts.Key(m.Conf.Addrs[0]) == hosts.Key(n.Links[0])
		return hasAddress || m.Facts != nil && node.IsHostname(m.Facts.Hostname, n.Name)
	}
	for _, matches := range []func(view.Node) bool{sameName, sameHost, sameMachine} {
		if i := slices.IndexFunc(v.Nodes, func(m view.Node) bool { return m.Conf != nil && matches(m) }); i >= 0 {
			return &v.Nodes[i]
		}
	}
	return nil
}

// compareNewcomers finds the nodes of the file in the cluster, and returns the step that adds the others.
func (c *Comparison) compareNewcomers() []Step {
	var newcomers []Node
	for _, n := range c.file.Nodes {
		entry := n.FindIn(c.view)
		if entry == nil && c.view.FindParked(n.Name) != nil {
			continue
		}
		if entry == nil {
			newcomers = append(newcomers, n)
			c.differ("nodes."+n.Name, "", n.Name, "node %s is not in the cluster", n.Name)
			continue
		}
		if other, isTaken := c.listed[entry.Name]; isTaken {
			c.refusals.Add(problem.CodeDuplicate, "", howto.Step("List each node only once"),
				"%s: %s and %s refer to the same node", n.at, n.Name, other.Name)
		}
		c.listed[entry.Name] = n
		if n.ID != 0 && n.ID != entry.Conf.ID {
			c.differInValue("nodes."+n.Name+".id", "node id of "+n.Name, fmt.Sprint(entry.Conf.ID), fmt.Sprint(n.ID))
			remedy := howto.Join(howto.Step("Correct the node id in the file"),
				howto.Or("Alternatively, remove the node from the cluster first", howto.Tool("delnode", entry.Name)))
			c.refusals.Add(problem.CodeDifferent, "", remedy,
				"%s: cannot change the node id of %s (currently %d)", n.at, n.Name, entry.Conf.ID)
		}
	}
	if len(newcomers) == 0 {
		return nil
	}
	return addSteps(newcomers)
}

// addSteps returns the ways to add nodes. If the cluster cannot carry all votes of a node at
// once, it joins with one, and later steps give it the rest.
func addSteps(newcomers []Node) []Step {
	what := "add " + problem.NamesOrCount(namesOf(newcomers))
	steps := []Step{{Kind: AddNodes, What: what, Newcomers: newcomers}}
	hasSeveralVotes := func(n Node) bool { return n.Votes != nil && *n.Votes > 1 }
	if !slices.ContainsFunc(newcomers, hasSeveralVotes) {
		return steps
	}
	modest := slices.Clone(newcomers)
	for i, n := range modest {
		if hasSeveralVotes(n) {
			modest[i].Votes = new(1)
		}
	}
	return append(steps, Step{Kind: AddNodes, What: what + " (initially with fewer votes)", Newcomers: modest})
}

// compareLeavers returns the steps that remove the nodes which the file does not list.
func (c *Comparison) compareLeavers() (dead, alive []Step) {
	var silent, answering []string
	for _, n := range c.view.Nodes {
		if _, isListed := c.listed[n.Name]; isListed || n.Conf == nil || len(c.file.Nodes) == 0 {
			continue
		}
		if !c.options.Prune {
			c.Kept.AddNote(problem.Harmless("without --prune, apply removes nothing"),
				problem.CodeDifferent, n.Name, howto.Step("Add the node to the file, or use --prune to remove it from the cluster"),
				"the node is not listed in the cluster file")
			continue
		}
		c.differ("nodes."+n.Name, n.Name, "", "node %s is not listed in the cluster file", n.Name)
		isSilent := !n.IsRead() && problem.OfNode(n.Name, n.Err).Code == problem.CodeUnreachable
		if isSilent && c.view.StateOf(&n) != view.Unreadable { // the planner refuses one that is still a member
			silent = append(silent, n.Name)
		} else { // also a node that refuses the login or cannot be read: it is not dead
			answering = append(answering, n.Name)
		}
	}
	if len(c.listed) == 0 && len(silent)+len(answering) > 0 { // two clusters may have the same name
		remedy := howto.Join(howto.Step("Check that this is the right file, and that -H or -c selects the right cluster"),
			howto.If("To replace all nodes, first apply the file without --prune"))
		c.refusals.Add(problem.CodeOtherCluster, "", remedy,
			"--prune would remove every node in the cluster (%s), because none of them is listed in the file",
			problem.NamesOrCount(c.view.Names()))
	}
	if len(silent) > 0 {
		what := "remove " + problem.NamesOrCount(silent) + " (unreachable)"
		dead = []Step{{Kind: RemoveNodes, What: what, Delete: planner.DeleteSpec{Nodes: silent, Offline: true, NoOutage: c.options.NoOutage}}}
	}
	if len(answering) > 0 {
		spec := planner.DeleteSpec{Nodes: answering, NoOutage: c.options.NoOutage}
		alive = []Step{{Kind: RemoveNodes, What: "remove " + problem.NamesOrCount(answering), Delete: spec}}
	}
	return dead, alive
}

// movableVotes returns how many votes one reload can add or take. A member hears of the others'
// new votes and expected votes at different moments, and must have quorum in between.
func (c *Comparison) movableVotes() (mayGain, mayLose int) {
	now := c.view.VotingNow(c.config)
	return max(1, 2*now.Votes-1-now.Expected), max(1, now.Votes-now.Expected/2-1)
}

// takeLeaversVotes returns the step that brings the nodes of a removal closer to one vote each.
// It is the last resort, for nodes with more votes than the others can lose at once.
func (c *Comparison) takeLeaversVotes(remove []Step) []Step {
	_, mayLose := c.movableVotes()
	losses := map[node.ID]int{}
	for _, s := range remove {
		for _, name := range s.Delete.Nodes {
			n := c.view.Node(name).Conf
			if loss := min(n.Votes-1, mayLose); loss > 0 {
				losses[n.ID], mayLose = n.Votes-loss, mayLose-loss
			}
		}
	}
	return c.votesStep(losses)
}

// compareVotes returns the step that moves as many votes as one reload can.
func (c *Comparison) compareVotes() []Step {
	mayGain, mayLose := c.movableVotes()
	gains, losses := map[node.ID]int{}, map[node.ID]int{}
	for _, n := range c.view.Nodes {
		wanted := c.listed[n.Name].Votes
		if wanted == nil || n.Conf == nil || *wanted == n.Conf.Votes {
			continue
		}
		c.differInValue("nodes."+n.Name+".votes", "votes for "+n.Name, strconv.Itoa(n.Conf.Votes), strconv.Itoa(*wanted))
		if gain := min(*wanted-n.Conf.Votes, mayGain); gain > 0 {
			gains[n.Conf.ID], mayGain = n.Conf.Votes+gain, mayGain-gain
		} else if loss := min(n.Conf.Votes-*wanted, mayLose); loss > 0 {
			losses[n.Conf.ID], mayLose = n.Conf.Votes-loss, mayLose-loss
		}
	}
	return slices.Concat(c.votesStep(gains), c.votesStep(losses))
}

func (c *Comparison) votesStep(votes map[node.ID]int) []Step {
	if len(votes) == 0 {
		return nil
	}
	ids := slices.Sorted(maps.Keys(votes))
	var words []string
	for _, id := range ids {
		words = append(words, problem.CountOf(votes[id], "vote")+" to "+c.view.ByID(id).Name)
	}
	what := "assign " + problem.AndList(words)
	edit := func(conf *corosyncconf.File) error {
		for _, id := range ids {
			if err := planner.ChangeVotes(conf, id, votes[id]); err != nil {
				return err
			}
		}
		return nil
	}
	return []Step{c.options.confStep(what, edit)}
}

// compareDevice returns the steps that remove and add the quorum device. It takes both to replace one.
func (c *Comparison) compareDevice() (remove, add []Step) {
	have, want := c.config.Quorum.Device, c.file.Device
	remove = []Step{{Kind: RemoveDevice, What: "remove the quorum device"}}
	switch {
	case have != nil && c.file.NoDevice:
		c.differInValue("qdevice", "quorum device", cmp.Or(have.Host, have.Model), "")
		return remove, nil
	case want == nil:
		return nil, nil
	case have == nil:
		c.differInValue("qdevice", "quorum device", "", want.address())
		return nil, []Step{{Kind: AddDevice, What: "add the quorum device at " + want.address(), Device: want.Spec()}}
	}
	known := len(c.Differences)
	if !SameAddress(c.view, have.Host, want.address()) {
		c.differInValue("qdevice.address", "quorum device address", have.Host, want.address())
	}
	if want.Algorithm != "" && want.Algorithm != have.Algorithm {
		c.differInValue("qdevice.algorithm", "quorum device algorithm", have.Algorithm, want.Algorithm)
	}
	if want.TLS != "" && want.TLS != have.TLS { // the nodes may need certificates for it
		c.differInValue("qdevice.tls", "quorum device TLS mode", have.TLS, want.TLS)
	}
	if len(c.Differences) == known {
		return nil, nil
	}
	return remove, nil
}

func (d *Device) address() string { return cmp.Or(d.Address, node.HostOf(d.Host)) }

// Spec returns the device as qdevice add takes it. An algorithm that the file names is used
// even where the cluster gains nothing by it.
func (d *Device) Spec() planner.DeviceSpec {
	return planner.DeviceSpec{
		Host: node.PlanNode{Name: node.HostOf(d.Host), Addresses: []string{d.Host}}, Address: d.address(),
		Algorithm: cmp.Or(d.Algorithm, "ffsplit"), TLS: cmp.Or(d.TLS, "required"), Force: d.Algorithm != "",
	}
}

// KeepingDevice returns the file with what it leaves out about the quorum device that the cluster
// has. So that stays as it is if the device is replaced.
func (f *File) KeepingDevice(v *view.View) *File {
	if f.Device == nil || !v.HasDevice() {
		return f
	}
	now, _ := Export(Source{Conf: v.Conf, Target: v.Target()})
	if now.Device == nil {
		return f
	}
	kept, device := *f, *f.Device
	device.Algorithm, device.TLS = cmp.Or(device.Algorithm, now.Device.Algorithm), cmp.Or(device.TLS, now.Device.TLS)
	kept.Device, kept.Conf = &device, slices.Clone(f.Conf)
	for _, s := range now.Conf {
		isOverridden := slices.ContainsFunc(f.Conf, func(own Setting) bool { return own.Path == s.Path || own.Path == s.Path.Section() })
		if s.isOfDevice() && s.Path.Name() != "votes" && !isOverridden {
			kept.Conf = append(kept.Conf, s)
		}
	}
	return &kept
}
