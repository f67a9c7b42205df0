// Package failover checks what Pacemaker's scheduler takes for granted: that a node can run the resources that it gets, that a
// service keeps its own quorum, and that nothing else depends on the nodes that are lost. Only Read asks the nodes.
// Nodes have Pacemaker's names.
package failover

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// Site is what the resources need, and what the nodes have.
type Site struct {
	on     *view.Node
	now    *crm.State
	layout *crm.Layout
	err    error // why there is no layout

	resources []*resource
	byID      map[string]*resource
	machines  map[string]*machine
	providers map[string][]string   // by path, the resources that mount or link it
	floating  map[netip.Addr]string // the resource of each floating address

	needs     map[placed][]need
	ports     map[string][]listener // by resource, where it runs now
	obstacles map[placed][]obstacle
}

// placed is a resource on a node.
type placed struct{ id, node string }

// Read asks all members at the same time: twice, and again for what the files on shared storage name,
// and for the services that can test their configuration.
// on is the one whose state counts. shells has the nodelist's names.
func Read(ctx context.Context, on *view.Node, members []*view.Node, shells map[string]node.Node) *Site {
	s := &Site{on: on, now: on.Facts.Pacemaker, layout: &crm.Layout{}, byID: map[string]*resource{}, machines: map[string]*machine{}}
	if s.listResources(); len(s.resources) == 0 {
		return s
	}
	for _, n := range members {
		m := &machine{name: s.now.Member(n.Conf.ID).Name, node: n}
		if s.machines[m.name] = m; shells[n.Name] == nil || n.Facts == nil {
			m.err = errNoAnswer
		}
	}
	agents := s.listAgents()
	s.err = errNoAnswer
	s.each(func(m *machine) {
		words := agents
		if m.node.Name == on.Name {
			words = append([]string{"cib"}, agents...)
		}
		sections := m.ask(ctx, shells, "put_machine", "", words...)
		if m.node.Name == on.Name {
			s.err = cmp.Or(m.err, s.readLayout(sections["cib"]))
		}
		m.readMachine(sections)
	})
	if s.err != nil {
		return s
	}
	s.findProviders()
	things := s.listThings()
	inspect := func(m *machine) { m.readThings(m.ask(ctx, shells, "put_things", s.listShared(m)+things)) }
	s.each(inspect)
	s.readSharedFiles(ctx, shells)
	if more := s.listThings(); more != things {
		things = more
		s.each(inspect)
	}
	s.testConfigs(ctx, shells)
	s.compareNodes()
	return s
}

var errNoAnswer = errors.New("the node is not responding")

func (s *Site) nodeNames() []string { return slices.Sorted(maps.Keys(s.machines)) }

func (s *Site) each(work func(*machine)) {
	_ = node.Each(s.nodeNames(), func(name string) error { // a machine keeps its own error
		if m := s.machines[name]; m.err == nil {
			work(m)
		}
		return nil
	})
}

func (m *machine) ask(ctx context.Context, shells map[string]node.Node, function, input string, args ...string) map[string]node.Section {
	own := []string{m.name}
	for i, p := range m.node.Facts.Addrs { // a second address in a network is a floating one
		if !slices.ContainsFunc(m.node.Facts.Addrs[:i], p.Overlaps) {
			own = append(own, p.Addr().String())
		}
	}
	command := ssh.Command{Script: script.Named("failover"), Args: append([]string{function, strings.Join(own, " ")}, args...)}
	if input != "" {
		command.Stdin = [][]byte{[]byte(input)}
	}
	sections, err := remote.Read(ctx, shells[m.node.Name], command)
	m.err = err
	return sections
}

// primitiveID returns an id without the number that an instance of a unique clone has.
func primitiveID(id string) string {
	id, _, _ = strings.Cut(id, ":")
	return id
}

func (s *Site) listResources() {
	for _, instance := range s.now.Resources {
		d := crm.Definition{ID: primitiveID(instance.ID), Top: cmp.Or(instance.Parent, instance.ID)}
		if d.Class, d.Type, _ = strings.Cut(instance.Agent, ":"); d.Class == "ocf" {
			d.Provider, d.Type, _ = strings.Cut(d.Type, ":")
		}
		if instance.IsFenceDevice() || d.Type == "" {
			continue
		}
		r := s.byID[d.ID]
		if r == nil {
			r = &resource{Primitive: &crm.Primitive{Definition: d}, isImplicit: true}
			s.byID[d.ID], s.resources = r, append(s.resources, r)
		}
		r.nodes, r.instances = append(r.nodes, instance.Nodes...), r.instances+1
	}
	s.resources = slices.DeleteFunc(s.resources, func(r *resource) bool { return len(r.nodes) == 0 })
	maps.DeleteFunc(s.byID, func(_ string, r *resource) bool { return len(r.nodes) == 0 })
}

// listAgents returns the paths of the OCF agents, and the names of the units.
func (s *Site) listAgents() []string {
	words := map[string]bool{}
	for _, r := range s.resources {
		if words[r.unitName()] = true; r.Class == "ocf" {
			words[r.agentPath()] = true
		}
	}
	delete(words, "")
	return slices.Sorted(maps.Keys(words))
}

func (s *Site) readLayout(cib node.Section) error {
	text, err := cib.Text()
	if err != nil {
		return err
	}
	layout, err := crm.ParseLayout([]byte(text))
	if err != nil {
		return err
	}
	s.layout = layout
	for _, r := range s.resources {
		if p := layout.Primitives[r.ID]; p != nil {
			r.Primitive, r.isImplicit = p, false
		}
	}
	return nil
}

// home returns a node on which a resource runs now. It prefers one that could be read.
func (s *Site) home(r *resource) *machine {
	for _, name := range r.nodes {
		if m := s.machines[name]; m != nil && m.err == nil {
			return m
		}
	}
	return cmp.Or(s.machines[r.nodes[0]], &machine{name: r.nodes[0]})
}

// providedPaths has, by agent, the parameter with the path that it provides.
var providedPaths = map[string]string{"Filesystem": "directory", "symlink": "link"}

func (s *Site) findProviders() {
	s.providers, s.floating = map[string][]string{}, map[netip.Addr]string{}
	for _, r := range s.resources {
		here := s.home(r)
		name := cmp.Or(s.layout.Parameters(r.Primitive, here.name)[providedPaths[r.Type]], here.units[r.unitName()].get("Where"))
		if name = path.Clean(name); path.IsAbs(name) {
			s.providers[name] = append(s.providers[name], r.ID)
		}
		if a := parseAddress(s.floatingAddress(r, here.name)); a.IsValid() {
			s.floating[a] = r.ID
		}
	}
	for _, r := range s.resources { // other agents add an address too, such as those for clouds
		here := s.home(r)
		parameters := s.layout.Parameters(r.Primitive, here.name)
		a := parseAddress(cmp.Or(parameters["ip"], parameters["address"], parameters["vip"]))
		if device := here.addresses[a]; device != "" && here.firstAddress[device] != a && s.floating[a] == "" {
			s.floating[a] = r.ID
		}
	}
}

// listShared returns the lines for put_things with the mounts that a node must not touch, or only if they answer.
func (s *Site) listShared(m *machine) string {
	var lines strings.Builder
	for point, mounted := range m.mounts {
		if mounted.kind == "autofs" || s.providers[point] != nil {
			lines.WriteString("shared " + point + "\n")
		} else if mounted.server != "" {
			lines.WriteString("server " + point + "\n")
		}
	}
	return lines.String()
}

// listThings returns the input of put_things. It keeps the nodes from touching the files on shared storage.
func (s *Site) listThings() string {
	lines := map[string]bool{}
	for _, m := range s.machines {
		needs := s.listSharedNeeds(m)
		for _, r := range s.resources {
			needs = append(needs, s.listNeeds(r, m)...)
		}
		for _, n := range needs {
			switch {
			case n.kind == aPath && findAbove(s.providers, path.Dir(n.name)) == "":
				lines["path "+n.name+"\n"], lines["path "+path.Dir(n.name)+"\n"] = true, true
			case n.kind != aPath && !parseAddress(n.name).IsValid() && len(strings.Fields(n.name)) == 1:
				lines[string(n.kind)+" "+n.name+"\n"] = true
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(lines)), "")
}

// compareNodes finds the obstacles of each resource on each node on which it does not run.
func (s *Site) compareNodes() {
	s.needs, s.ports, s.obstacles = map[placed][]need{}, map[string][]listener{}, map[placed][]obstacle{}
	for name, ids := range maps.Clone(s.providers) { // a mount point may be behind a symbolic link
		if r := s.byID[ids[0]]; r.Type != "symlink" {
			s.providers[cmp.Or(s.home(r).files[name].real, name)] = ids
		}
	}
	for _, r := range s.resources {
		for name, m := range s.machines {
			s.needs[placed{r.ID, name}] = m.withMentions(s.listNeeds(r, m))
		}
		s.claimListeners(r)
	}
	for _, r := range s.resources {
		for name, m := range s.machines {
			if !slices.Contains(r.nodes, name) {
				s.obstacles[placed{r.ID, name}] = s.findObstacles(r, m)
			}
		}
	}
}

// HasReachedThreshold reports whether the fail count of a resource keeps it off a node. s may be nil.
func (s *Site) HasReachedThreshold(id, node string) bool {
	return s != nil && s.layout.HasReachedThreshold(primitiveID(id), node)
}

// LacksAgent reports whether a node cannot run the agent of a resource. Pacemaker's probe notices that, and the resource
// then never moves there.
func (s *Site) LacksAgent(id, node string) bool {
	r, m := s.byID[primitiveID(id)], s.machines[node]
	return r != nil && m != nil && m.agents[r.agentPath()].err != nil
}
