package corosyncconf

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
)

// maxLinks is how many links corosync 3 has (totem.h: INTERFACE_MAX).
const maxLinks = 8

// ConfigVersion returns totem.config_version, 0 if it is not set.
func (f *File) ConfigVersion() uint64 { return f.settingsAt("totem").configVersion() }

// SetConfigVersion sets totem.config_version.
func (f *File) SetConfigVersion(v uint64) error {
	return f.Set(KeyPath{section: "totem", key: "config_version"}, strconv.FormatUint(v, 10))
}

// BumpVersion raises totem.config_version by one. Call it once for each set of changes. If
// the version is 0 or missing, the file stays as it is, because corosync then does not
// compare versions.
func (f *File) BumpVersion() error {
	v := f.ConfigVersion()
	if v == 0 {
		return nil
	}
	if v == math.MaxUint64 {
		return fmt.Errorf("cannot increment totem.config_version: %d is the maximum value", v)
	}
	return f.SetConfigVersion(v + 1)
}

// SetTwoNode sets quorum.two_node to 1, or removes it.
func (f *File) SetTwoNode(on bool) error {
	path := KeyPath{section: "quorum", key: "two_node"}
	if on {
		return f.Set(path, "1")
	}
	_, err := f.Unset(path)
	return err
}

// setLast changes the line for key that counts in sections which corosync merges. If there
// is no such line, it adds one to the first section.
func setLast(sections []*Section, key, value string) error {
	target := sections[0]
	for _, s := range sections {
		if s.lastLine(key) != nil {
			target = s
		}
	}
	return target.Set(key, value)
}

// nodeSections returns the sections that make up each node, by its index in cmap. A node
// has several sections if nodelist is repeated. corosync numbers the nodes from 0 in each
// nodelist, so later ones overwrite earlier ones.
func (f *File) nodeSections() [][]*Section {
	var nodes [][]*Section
	index := 0
	for _, l := range f.lines {
		switch s := l.section; {
		case s == nil:
		case s.path == "nodelist":
			index = 0
		case s.path == "nodelist.node":
			if index == len(nodes) {
				nodes = append(nodes, nil)
			}
			nodes[index] = append(nodes[index], s)
			index++
		}
	}
	return nodes
}

// findNode returns the sections of the node with the id. It fails if two nodes have the
// id.
func (f *File) findNode(id uint32) ([]*Section, error) {
	var found []*Section
	for i, parts := range f.nodeSections() {
		if mergeSettings(parts).toNode(i).ID != id || id == 0 {
			continue
		}
		if found != nil {
			return nil, errors.New("the node id appears more than once in the nodelist")
		}
		found = parts
	}
	if found == nil {
		return nil, errors.New("the node is not in the nodelist")
	}
	return found, nil
}

// AddNode adds n to the end of the nodelist. Its lines have the order and the style of the
// node before it. quorum_votes is written if Votes is not 1, or if the node before has it.
//
// AddNode fails, and changes nothing, if the id is missing, if the id or name is taken, if
// there is no address, if a link number is over 7, or if Section.Set refuses a value.
func (f *File) AddNode(n Node) error {
	if err := f.addNode(n); err != nil {
		return fmt.Errorf("cannot add node %s: %w", n.Label(), err)
	}
	return nil
}

func (f *File) addNode(n Node) error {
	if err := f.checkNode(n); err != nil {
		return err
	}
	values := map[string]string{"nodeid": strconv.FormatUint(uint64(n.ID), 10)}
	order := []string{"nodeid"}
	if n.Name != "" {
		values["name"] = n.Name
		order = []string{"name", "nodeid"}
	}
	for _, link := range slices.Sorted(maps.Keys(n.Addrs)) {
		values[linkKey(link)] = n.Addrs[link]
		order = append(order, linkKey(link))
	}
	order = append(order, "quorum_votes")
	if n.Votes != 1 {
		values["quorum_votes"] = strconv.Itoa(n.Votes)
	}

	if nodes := f.nodeSections(); len(nodes) > 0 {
		before := nodes[len(nodes)-1][0]
		if before.lastLine("quorum_votes") != nil {
			values["quorum_votes"] = strconv.Itoa(n.Votes)
		}
		var keys []string
		for _, o := range before.Options() {
			keys = append(keys, o.Key)
		}
		order = append(keys, order...)
	}
	added, made, err := f.addNodeSection()
	if err == nil {
		err = added.setInOrder(order, values)
	}
	if err != nil {
		made.removeFromFile()
	}
	return err
}

// addNodeSection adds an empty node to the end of the nodelist. If there is no nodelist,
// it adds one. made is the outermost section that it added.
func (f *File) addNodeSection() (added, made *Section, err error) {
	var list *Section
	name := "node"
	if nodes := f.nodeSections(); len(nodes) > 0 {
		before := nodes[len(nodes)-1][0]
		list, name = before.parent, before.Name()
	} else if lists := f.sectionsAt("nodelist"); len(lists) > 0 {
		list = lists[len(lists)-1]
	} else {
		made = f.root.AddSection("nodelist")
		list = made
	}
	if added = list.AddSection(name); added == nil {
		return nil, made, errNoSection
	}
	if made == nil {
		made = added
	}
	return added, made, nil
}

// errNoSection is the error if AddSection returns nil.
var errNoSection = errors.New("the required section cannot be added: either a closing brace is missing or a line would be too long")

// setInOrder sets the keys that have a value, in the order given.
func (s *Section) setInOrder(order []string, values map[string]string) error {
	for _, key := range order {
		value, ok := values[key]
		if _, done := s.Get(key); !ok || done {
			continue
		}
		if err := s.Set(key, value); err != nil {
			return err
		}
	}
	return nil
}

// checkNode returns all reasons why n cannot be added.
func (f *File) checkNode(n Node) error {
	var errs []error
	if n.ID == 0 {
		errs = append(errs, errors.New("node id is missing"))
	}
	for _, other := range f.Config().Nodes {
		if n.ID != 0 && n.ID == other.ID {
			errs = append(errs, fmt.Errorf("node id %d is already used by %s", n.ID, other.Label()))
		}
		if n.Name != "" && n.Name == other.Name {
			errs = append(errs, fmt.Errorf("the name is already used by the node with id %d", other.ID))
		}
	}
	if n.Votes < 0 {
		errs = append(errs, fmt.Errorf("invalid number of votes: %d", n.Votes))
	}
	if len(n.Addrs) == 0 {
		errs = append(errs, errors.New("at least one address is required"))
	}
	for _, link := range slices.Sorted(maps.Keys(n.Addrs)) {
		if link < 0 || link >= maxLinks {
			errs = append(errs, fmt.Errorf("invalid link number %d; expected 0 to %d", link, maxLinks-1))
		}
		if n.Addrs[link] == "" {
			errs = append(errs, fmt.Errorf("the address for link %d is empty", link))
		}
	}
	return errors.Join(errs...)
}

// RemoveNode removes the node from the nodelist, as Section.RemoveSection
// does. It fails if the nodelist does not have the id, or has it twice.
func (f *File) RemoveNode(id uint32) error {
	parts, err := f.findNode(id)
	if err != nil {
		return fmt.Errorf("cannot remove node %d: %w", id, err)
	}
	for _, s := range parts {
		s.parent.RemoveSection(s)
	}
	return nil
}

// SetNodeVotes sets the node's quorum_votes, adding the line if there is none.
// It fails if the nodelist does not have the id, or has it twice.
func (f *File) SetNodeVotes(id uint32, votes int) error {
	parts, err := f.findNode(id)
	if err == nil {
		err = setLast(parts, "quorum_votes", strconv.Itoa(votes))
	}
	if err != nil {
		return fmt.Errorf("cannot set the votes for node %d: %w", id, err)
	}
	return nil
}
