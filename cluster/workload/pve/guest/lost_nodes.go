package guest

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// LostNodes is what the members know about nodes that have failed, and about their guests.
type LostNodes struct {
	Nodes []LostNode
	site  *Site

	members map[string]lostAnswer
}

// LostNode is a node that has failed. It may have been removed from the cluster since.
type LostNode struct {
	Name      string
	Addresses []string // those of its links, and its management address
	Answers   []string // the signs of life that Probe has found, such as "10.0.0.3 (ping) from n1"

	guests []Config // by ID
}

// lostAnswer is one member's answer to look_at_lost_nodes.
type lostAnswer struct {
	running     []string         // its guests, and those whose processes it runs without their files
	replicaAges map[string]int64 // by dataset, the seconds since its latest replication
	replicasErr error
}

// AnyOn reports whether /etc/pve has guests in the directory of a node.
func AnyOn(v *view.View, name string) bool {
	member := v.PVEMember()
	return member != nil && len(FilesOn(member.PVE, name)) > 0
}

// AnyUnmanagedOn is AnyOn for the guests outside HA.
func AnyUnmanagedOn(v *view.View, name string) bool {
	member := v.PVEMember()
	if member == nil {
		return false
	}
	ha := ha.StateOf(member.PVE)
	return slices.ContainsFunc(FilesOn(member.PVE, name), func(file string) bool { return ha.FindGuest(pveconf.GuestIDOf(file)) < 0 })
}

// MeantToRun returns the guests of an offline node that start at boot, or that HA is to keep running and has not given up.
// Nobody knows whether the others were running.
func MeantToRun(v *view.View, name string) []string {
	member := v.PVEMember()
	if member == nil {
		return nil
	}

	var ids []string
	haState := ha.StateOf(member.PVE)
	for _, file := range FilesOn(member.PVE, name) {
		id := pveconf.GuestIDOf(file)
		isMeantToRun := slices.Contains(member.PVE.Onboot[name], file)
		if state := haState.Guest(id).State; state != "" {
			isMeantToRun = state != "error" && ha.RequestedState(member.PVE, id) == "started"
		}
		if isMeantToRun {
			ids = append(ids, id)
		}
	}
	return ids
}

// MayHaveRun returns the guests of an offline node that have neither onboot nor HA, except for templates.
func MayHaveRun(v *view.View, name string) []string {
	member := v.PVEMember()
	if member == nil {
		return nil
	}

	var ids []string
	ha := ha.StateOf(member.PVE)
	for _, file := range lists.Without(FilesOn(member.PVE, name), slices.Concat(member.PVE.Onboot[name], member.PVE.Templates[name])) {
		if id := pveconf.GuestIDOf(file); ha.FindGuest(id) < 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// ReadLostNodes asks the members about the guests of lost nodes. At least one member must have /etc/pve.
func ReadLostNodes(ctx context.Context, v *view.View, nodes map[string]node.Node, names []string) (*LostNodes, error) {
	inventory, err := ReadInventoryForFailures(ctx, v, nodes)
	if err != nil {
		return nil, err
	}

	members := v.WritableMembers()
	answers, err := askMembers(ctx, members, nodes, func(member string) []string {
		if member != members[0] { // /etc/pve is the same on all
			return []string{"look_at_lost_nodes"}
		}
		return append([]string{"look_at_lost_nodes"}, names...)
	})
	if err != nil {
		return nil, err
	}
	return parseLostNodes(NewSite(v, inventory), names, answers, members[0])
}

func askMembers(
	ctx context.Context, members []string, nodes map[string]node.Node, argsFor func(member string) []string,
) (map[string]remote.Sections, error) {
	return remote.Collect(members, func(name string) (remote.Sections, error) {
		sec, err := remote.Read(ctx, nodes[name], ssh.Command{Script: script.Named("guests-look"), Args: argsFor(name), Timeout: inventoryLimit})
		return sec, node.WrapError(name, err)
	})
}

// parseLostNodes takes the guests' files from the answer of reader.
func parseLostNodes(site *Site, names []string, answers map[string]remote.Sections, reader string) (*LostNodes, error) {
	l := &LostNodes{site: site, members: map[string]lostAnswer{}}
	for name, sec := range answers {
		answer, err := parseLostAnswer(sec)
		if err != nil {
			return nil, node.WrapError(name, err)
		}
		l.members[name] = answer
	}

	r := node.NewReader(answers[reader])
	for _, name := range names {
		certificate := answers[reader]["certificate:"+name].Unchecked() // the directory may have none
		l.Nodes = append(l.Nodes, LostNode{
			Name:      name,
			Addresses: addressesOfLost(site.v, name, certificate),
			guests:    stoppedAmong(ParseConfigs(r.Text("configurations:"+name, "read the guests of "+name)), nil),
		})
	}
	return l, node.WrapError(reader, r.Err())
}

// replicaSnapshot matches a snapshot that a replication has made, with its dataset and its time (ReplicationState.pm).
var replicaSnapshot = regexp.MustCompile(`(?m)^(\S+)@__replicate_\d+-\d+_(\d+)__$`)

func parseLostAnswer(sec remote.Sections) (lostAnswer, error) {
	r, zfs := node.NewReader(sec), node.NewReader(sec)
	answer := lostAnswer{running: strings.Fields(r.Text("guests", "list guests")), replicaAges: map[string]int64{}}
	now, err := strconv.ParseInt(strings.TrimSpace(r.Text("clock", "date")), 10, 64)
	if r.Err() != nil {
		return answer, r.Err()
	}

	for _, m := range replicaSnapshot.FindAllStringSubmatch(zfs.Optional("snapshots", "zfs list"), -1) {
		made, _ := strconv.ParseInt(m[2], 10, 64)
		age := max(now-made, 1)
		if known, hasOther := answer.replicaAges[m[1]]; !hasOther || age < known {
			answer.replicaAges[m[1]] = age
		}
	}
	answer.replicasErr = zfs.Err()
	return answer, err
}

var certificateAddress = regexp.MustCompile(`IP Address:([0-9A-Fa-f.:]+)`)

// addressesOfLost returns the addresses at which a lost node would answer. pmxcfs forgets the management address when it restarts,
// and when the node is removed. The node's certificate has it too, but that may be out of date.
func addressesOfLost(v *view.View, name, certificate string) []string {
	var addresses []string
	if n := v.Node(name); n != nil && n.Conf != nil {
		for _, link := range slices.Sorted(maps.Keys(n.Conf.Addrs)) {
			address := n.Conf.Addrs[link]
			if resolved, isKnown := view.ResolveOn(v.PVEMember(), address); isKnown { // ARP needs an IP address
				address = resolved.String()
			}
			addresses = append(addresses, address)
		}
	}

	var management, ofOthers []string
	for _, member := range v.WritableMembers() {
		f := v.Node(member).Facts
		ofOthers = append(ofOthers, view.AddressTexts(f)...)
		if address := f.PVE.Addresses[name]; address != "" {
			management = append(management, address)
		}
	}
	if len(management) == 0 {
		for _, m := range certificateAddress.FindAllStringSubmatch(certificate, -1) {
			if address, err := netip.ParseAddr(m[1]); err == nil && !address.IsLoopback() {
				management = append(management, address.String())
			}
		}
	}
	return lists.AppendNew(addresses, lists.Without(management, ofOthers)...)
}

// Probe has every member try all addresses of the lost nodes, and notes the answers in Nodes.
func (l *LostNodes) Probe(ctx context.Context, nodes map[string]node.Node) error {
	args := []string{"probe_lost_nodes"}
	for _, lost := range l.Nodes {
		args = append(args, lost.Addresses...)
	}
	members := l.site.v.WritableMembers()
	answers, err := askMembers(ctx, members, nodes, func(string) []string { return args })
	if err != nil {
		return err
	}

	for _, member := range members {
		text, err := answers[member]["answers"].Text()
		if err != nil {
			return node.WrapError(member, fmt.Errorf("failed to probe the offline nodes: %w", err))
		}
		for line := range strings.Lines(text) {
			l.noteAnswer(member, strings.TrimSpace(line))
		}
	}
	return nil
}

// noteAnswer takes a line of list_answering_addresses.
func (l *LostNodes) noteAnswer(member, line string) {
	address, _, _ := strings.Cut(line, " ")
	for i, lost := range l.Nodes {
		if slices.Contains(lost.Addresses, address) {
			l.Nodes[i].Answers = append(lost.Answers, line+" from "+member)
		}
	}
}

// FilesOn returns the configurations of guests in the directory of a node.
func FilesOn(p *node.PVE, name string) []string {
	return lists.Filter(p.Homes[name], func(file string) bool { return pveconf.GuestFileName.MatchString(path.Base(file)) })
}
