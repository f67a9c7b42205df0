package pacemaker

import (
	"context"
	"encoding/xml"
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/crm"
	"clusterctl/internal/remote"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// Examination is what doctor asks Pacemaker beyond the facts. The zero value means that nothing was asked.
type Examination struct {
	fenceable map[string]fenceability // by Pacemaker's name of the node; those that need no device are left out
	moves     []moveConstraint
	pinned    []string          // the nodes that location constraints name
	standbyBy map[string]string // by node, the file in which PCMK_node_start_state is standby
	lostRoles []Stranded        // the promoted roles that have no successor

	constraintsErr error // why moves and pinned are not known
}

// fenceability says whether a node can be fenced. Of several answers, the highest counts.
type fenceability int

const (
	hasNoDevice   fenceability = iota
	mayHaveDevice              // a fencer did not answer
	hasDevice
)

// moveConstraint is a location constraint that crm_resource has made for a move or a ban.
type moveConstraint struct {
	ID       string     `xml:"id,attr"`
	Resource string     `xml:"rsc,attr"`
	Node     string     `xml:"node,attr"`
	Lifetime []struct{} `xml:"rule>date_expression"`
}

// Examine asks the members on which Pacemaker has joined. It changes nothing.
func Examine(ctx context.Context, v *view.View, nodes map[string]node.Node) Examination {
	x := newExaminer(v, nodes)
	if x == nil {
		return Examination{}
	}
	var wg sync.WaitGroup
	wg.Go(func() { x.readPlacement(ctx) })
	wg.Go(func() { x.lostRoles = findLostRoles(ctx, v, x.members, nodes) })
	if needsFenceDevices(x.on) {
		x.readFenceDevices(ctx, v)
	}
	wg.Wait()
	return x.Examination
}

// newExaminer returns nil if Pacemaker can be asked on no node.
func newExaminer(v *view.View, nodes map[string]node.Node) *examiner {
	on := Contact(v)
	if on == nil || !HasJoined(on) || on.Facts.UID != 0 {
		return nil
	}
	x := &examiner{on: on, shells: map[string]remote.Shell{}, devices: map[fenceQuery]fenceAnswer{}}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || !on.Facts.Pacemaker.HasJoined(n.Conf.ID) {
			continue
		}
		x.members = append(x.members, n)
		if shell, ok := nodes[n.Name].(remote.Shell); ok {
			x.shells[n.Name] = shell
		}
	}
	if len(x.shells) == 0 {
		return nil
	}
	return x
}

type examiner struct {
	Examination
	on      *view.Node
	members []*view.Node
	shells  map[string]remote.Shell
	devices map[fenceQuery]fenceAnswer
}

// fenceQuery asks the fencer of a member for the devices with which it can fence a target, which has Pacemaker's name.
type fenceQuery struct{ member, target string }

type fenceAnswer struct {
	devices []string
	isKnown bool
}

// ask runs a function of script/pacemaker_doctor.sh on each node that has arguments for it. A node that fails has no sections.
func (x *examiner) ask(ctx context.Context, function string, args map[string][]string) map[string]map[string]node.Section {
	var mu sync.Mutex
	answers := map[string]map[string]node.Section{}
	_ = node.Each(slices.Sorted(maps.Keys(args)), func(name string) error {
		if x.shells[name] == nil {
			return nil
		}
		command := ssh.Command{Script: script.Named("pacemaker-doctor"), Args: append([]string{function}, args[name]...)}
		out, err := x.shells[name].RunScript(ctx, command)
		if err != nil {
			return err
		}
		sec, err := node.ParseSections(out)
		mu.Lock()
		defer mu.Unlock()
		answers[name] = sec
		return err
	})
	return answers
}

func (x *examiner) readPlacement(ctx context.Context) {
	asked := map[string][]string{x.on.Name: nil}
	if isAllInStandby(x.on.Facts.Pacemaker) {
		for _, n := range x.members {
			asked[n.Name] = nil
		}
	}
	answers := x.ask(ctx, "put_placement", asked)
	constraints, err := answers[x.on.Name]["constraints"].Text()
	x.moves, x.pinned = parseMoveConstraints([]byte(constraints)), crm.NodesNamedIn([]byte(constraints))
	x.constraintsErr, x.standbyBy = err, map[string]string{}
	for name, sec := range answers {
		// This only explains a finding. grep fails as a rule, since a node has just one of the two files.
		if file := parseStandbyAtStart(sec["startstate"].Unchecked()); file != "" {
			x.standbyBy[name] = file
		}
	}
}

// parseMoveConstraints reads the constraints of the CIB. Those with a lifetime end by themselves, and are left out.
func parseMoveConstraints(text []byte) []moveConstraint {
	var constraints struct {
		Locations []moveConstraint `xml:"rsc_location"`
	}
	if xml.Unmarshal(text, &constraints) != nil {
		return nil
	}
	return slices.DeleteFunc(constraints.Locations, func(c moveConstraint) bool {
		isOfMove := strings.HasPrefix(c.ID, "cli-ban-") || strings.HasPrefix(c.ID, "cli-prefer-")
		return !isOfMove || len(c.Lifetime) > 0
	})
}

// parseStandbyAtStart reads lines of the form FILE:PCMK_node_start_state=VALUE. It returns the file if the last value is standby.
func parseStandbyAtStart(lines string) string {
	found := ""
	for line := range strings.Lines(lines) {
		file, setting, _ := strings.Cut(line, ":")
		_, value, _ := strings.Cut(setting, "=")
		if found = ""; strings.EqualFold(strings.Trim(value, "\"' \t\n"), "standby") {
			found = file
		}
	}
	return found
}

// readFenceDevices asks for the devices of each node of the nodelist. A fencer knows only the devices that may run on its
// own node. So each node's neighbour is asked first, and all members only about the nodes that are left.
func (x *examiner) readFenceDevices(ctx context.Context, v *view.View) {
	x.fenceable = map[string]fenceability{}
	first := map[string][]string{}
	for i, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		target := x.on.Facts.Pacemaker.Member(n.Conf.ID).Name
		others := slices.DeleteFunc(slices.Clone(x.members), func(m *view.Node) bool { return m.Name == n.Name })
		if target != "" && len(others) > 0 {
			neighbour := others[i%len(others)].Name
			first[neighbour] = append(first[neighbour], target)
		}
	}
	x.askFencers(ctx, first)
	rest := map[string][]string{}
	for target, answer := range x.fenceable {
		for _, n := range x.members {
			if answer != hasDevice && !slices.Contains(first[n.Name], target) {
				rest[n.Name] = append(rest[n.Name], target)
			}
		}
	}
	x.askFencers(ctx, rest)
}

// askFencers asks each node about its targets. A device that only the target itself has is of no use when it has
// failed, unless that is its watchdog.
func (x *examiner) askFencers(ctx context.Context, targets map[string][]string) {
	answers := x.ask(ctx, "put_fence_devices", targets)
	state := x.on.Facts.Pacemaker
	powerless := state.IDsWhere(func(r crm.Resource) bool { // these agents only wait for a crash dump, or test the network
		return r.Agent == "stonith:fence_kdump" || r.Agent == "stonith:fence_heuristics_ping"
	})
	for _, n := range x.members {
		for _, target := range targets[n.Name] {
			answer, isSelf := hasNoDevice, target == state.Member(n.Conf.ID).Name
			devices, isKnown := parseFenceDevices(answers[n.Name], target)
			devices = slices.DeleteFunc(devices, func(id string) bool { return slices.Contains(powerless, id) })
			x.devices[fenceQuery{n.Name, target}] = fenceAnswer{devices, isKnown}
			switch {
			case !isKnown:
				answer = mayHaveDevice
			case !isSelf && len(devices) > 0, slices.Contains(devices, watchdogDevice):
				answer = hasDevice
			}
			x.fenceable[target] = max(x.fenceable[target], answer)
		}
	}
}

// parseFenceDevices reads the answer of stonith_admin --list: a line for each device, and a sentence with their number.
// A query that failed has no section.
func parseFenceDevices(sec map[string]node.Section, target string) (devices []string, isKnown bool) {
	answer, err := sec["devices:"+target].Text()
	for line := range strings.Lines(answer) {
		if words := strings.Fields(line); len(words) == 1 {
			devices = append(devices, words[0])
		}
	}
	return devices, err == nil
}
