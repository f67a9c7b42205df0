package pacemaker

import (
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// Handover is what new nodes take over from the members besides corosync.conf and its key. It
// is no part of the facts, because it has a secret. The zero value hands nothing over.
type Handover struct {
	members  []inventory          // in the order of the nodelist
	newNodes map[string]inventory // by name
}

// inventory is what script/handover.sh has found on one machine.
type inventory struct {
	facts   *node.Facts
	key     []byte            // Pacemaker's authkey
	sbd     []byte            // the settings of sbd
	uidgid  map[string][]byte // the files of uidgid.d, by name
	unusual string            // a file there whose name clusterctl does not handle

	// found has the questions about things that exist. For a disk it has the header, if that could be read.
	found map[question]string

	sbdDropIns []string // the paths of the drop-ins of sbd.service

	isDebian, usesPCS, usesBooth bool
}

// question asks whether a machine has a watchdog, a disk, a user (uid) or a group (gid).
type question struct{ kind, name string }

func (i inventory) has(q question) bool {
	_, exists := i.found[q]
	return exists
}

// maxInventory is the longest answer that is accepted from a machine, in bytes.
const maxInventory = 1 << 20

// ReadHandover reads what the members of v have for the machines that join, and whether these
// can use it. nodes has the connections to all of them.
func ReadHandover(ctx context.Context, v *view.View, joining []*node.Facts, nodes map[string]node.Node) (Handover, error) {
	var h Handover
	var err error
	h.members, err = takeInventories(ctx, "look_at_member", modelMembers(v, joining), nodes, func(f *node.Facts) []question {
		return sbdQuestions(f.SBDSettings)
	})
	questions := h.questions()
	if err != nil || len(questions) == 0 && len(h.uidgidFiles()) == 0 {
		return h, err
	}
	found, err := takeInventories(ctx, "look_at_new_node", joining, nodes, func(f *node.Facts) []question {
		return slices.Concat(questions, sbdQuestions(f.SBDSettings))
	})
	h.newNodes = map[string]inventory{}
	for _, i := range found {
		h.newNodes[i.facts.Node] = i
	}
	return h, err
}

// modelMembers returns the running members that new nodes take after: those that have Pacemaker, or else one.
func modelMembers(v *view.View, joining []*node.Facts) []*node.Facts {
	var all, withPacemaker []*node.Facts
	for _, n := range v.WithoutMachines(joining...).Nodes {
		if n.Conf == nil || !view.IsActive(&n) || n.Facts.UID != 0 || !v.HasOwnFile(n.Facts) {
			continue
		}
		all = append(all, n.Facts)
		if n.Facts.Units["pacemaker"].Loaded || runsSBD(n.Facts) {
			withPacemaker = append(withPacemaker, n.Facts)
		}
	}
	if len(withPacemaker) > 0 {
		return withPacemaker
	}
	return all[:min(1, len(all))]
}

// questions returns what the files of the members rely on.
func (h Handover) questions() []question {
	var all []question
	if model := h.sbdModel(); model != nil {
		all = sbdQuestions(model.facts.SBDSettings)
	}
	for _, text := range h.uidgidFiles() {
		all = append(all, accountsIn(text)...)
	}
	return all
}

// takeInventories asks machines at once. It leaves out those that are not connected.
func takeInventories(
	ctx context.Context, function string, machines []*node.Facts, nodes map[string]node.Node, ask func(*node.Facts) []question,
) ([]inventory, error) {
	all := make([]inventory, len(machines))
	err := node.Each(machines, func(f *node.Facts) error {
		if nodes[f.Node] == nil {
			return nil
		}
		questions, args := ask(f), []string{function}
		for _, q := range questions {
			args = append(args, q.kind+":"+q.name)
		}
		out, err := remote.Run(ctx, nodes[f.Node], ssh.Command{Script: script.Named("handover"), Args: args})
		if err == nil {
			all[slices.Index(machines, f)], err = parseInventory(f, out, questions)
		}
		if err != nil {
			return node.WrapError(f.Node, fmt.Errorf("failed to read the Pacemaker, sbd and uidgid.d files: %w", err))
		}
		return nil
	})
	return slices.DeleteFunc(all, func(i inventory) bool { return i.facts == nil }), err
}

var uidgidName = regexp.MustCompile(`^[\w@+-][\w.@+-]*$`)

// parseInventory reads what script/handover.sh prints. Its errors quote nothing of that: it may be a key.
func parseInventory(f *node.Facts, out []byte, questions []question) (inventory, error) {
	if len(out) > maxInventory {
		return inventory{}, fmt.Errorf("the files exceed the size limit of %d bytes", maxInventory)
	}
	sections, err := node.ParseSections(out)
	if err != nil {
		return inventory{}, fmt.Errorf("malformed response (%d bytes)", len(out))
	}
	has := func(name string) bool { _, exists := sections[name]; return exists }
	i := inventory{
		facts: f, uidgid: map[string][]byte{}, found: map[question]string{},
		unusual:  sections["unusual"].Unchecked(), // no tool is involved
		isDebian: has("debian"), usesPCS: has("pcs"), usesBooth: has("booth"),
	}
	for name, s := range sections {
		content, err := base64.StdEncoding.DecodeString(s.Unchecked()) // the script fails if it cannot read a file
		switch file, isUIDGID := strings.CutPrefix(name, "uidgid:"); {
		case name == "key":
			i.key = content
		case name == "sbd":
			i.sbd = content
		case name == "dropins":
			i.sbdDropIns = strings.Split(strings.TrimSpace(string(content)), "\n")
		case isUIDGID && uidgidName.MatchString(file):
			i.uidgid[file] = content
		default:
			continue
		}
		if err != nil {
			return inventory{}, fmt.Errorf("failed to decode %s: %w", name, err)
		}
	}
	for position, q := range questions {
		if s, exists := sections["answer:"+strconv.Itoa(position)]; exists {
			i.found[q] = s.Unchecked() // empty for a disk that cannot be read, which hasDiskOf allows for
		}
	}
	return i, nil
}

// Packages returns a member that runs Pacemaker, and the names of all packages that it
// has. The member is nil if none runs it.
func Packages(
	ctx context.Context, v *view.View, joining []*node.Facts, nodes map[string]node.Node,
) (member *node.Facts, packages []string, err error) {
	members := modelMembers(v, joining)
	i := slices.IndexFunc(members, func(f *node.Facts) bool { return f.Units["pacemaker"].Running() })
	if i < 0 {
		return nil, nil, nil
	}
	member = members[i]
	if nodes[member.Node] == nil {
		return member, nil, nil
	}
	packages, err = readPackages(ctx, nodes[member.Node])
	if err != nil {
		return nil, nil, node.WrapError(member.Node, fmt.Errorf("failed to list installed packages: %w", err))
	}
	return member, packages, nil
}

func readPackages(ctx context.Context, n node.Node) ([]string, error) {
	sections, err := remote.Read(ctx, n, ssh.Command{Script: script.Named("handover"), Args: []string{"put_packages"}})
	if err != nil {
		return nil, err
	}
	text, err := sections["packages"].Text()
	return strings.Fields(text), err
}
