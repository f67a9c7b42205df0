package migration

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// Settings describes how Proxmox VE moves guests from node to node.
type Settings struct {
	Type    string // secure or insecure
	Network string // the target node's one address in this network is used; "": the cluster's own network
	Text    string // value of migration in datacenter.cfg; "": not set
	Legacy  string // value of migration_unsecure, which Proxmox VE used before 4.3; "": not set
	Err     error  // why Proxmox VE ignores Text
}

// String describes the migration for the admin.
func (m Settings) String() string {
	over := cmp.Or(m.Network, "the cluster network")
	how := map[string]string{"secure": "encrypted", "insecure": "unencrypted"}[m.Type]
	return fmt.Sprintf("%s (%s), over %s", how, m.Type, over)
}

// Spec is a requested change of Migration. An empty field leaves the value as it
// is.
type Spec struct{ Type, Network string }

// Check returns the errors that the request has whatever the cluster is like.
func (s Spec) Check() error {
	var ps problem.Problems
	if s.Type == "" && s.Network == "" {
		ps.Add(problem.CodeBadOption, "", howto.None, "nothing to set: specify --type, --network or both")
	}
	if s.Type != "" && !slices.Contains(migrationTypes, s.Type) {
		ps.Add(problem.CodeBadOption, "", howto.None, "invalid --type %s: must be secure or insecure", s.Type)
	}
	if s.Network != "" && !isMigrationNetwork(s.Network) {
		ps.Add(problem.CodeBadLink, "", howto.Say(machine.NetworkRemedy(s.Network, "Specify the network in CIDR notation, for example 10.0.0.0/24.")),
			"invalid network %q for --network", s.Network)
	}
	return ps.Err()
}

var migrationTypes = []string{"secure", "insecure"}

// isMigrationNetwork tells whether Proxmox VE accepts text as a network (JSONSchema.pm,
// pve_verify_cidr).
func isMigrationNetwork(text string) bool {
	p, err := netip.ParsePrefix(text)
	return err == nil && p.Bits() >= 8
}

// Datacenter is datacenter.cfg as a list of lines, unchanged.
type Datacenter []string

// ParseDatacenter splits a datacenter.cfg into its lines.
func ParseDatacenter(text []byte) Datacenter { return strings.SplitAfter(string(text), "\n") }

// setting matches a line that sets a key, and splits it into key, value and the blanks
// around the value. Proxmox VE ignores all other lines. If several lines set a key, the
// last one counts (JSONSchema.pm, parse_config).
var setting = regexp.MustCompile(`^(\s*([^\s#:][^\s:]*):[ \t]*)(.*?)(\s*)$`)

// Values returns the value that counts for each key.
func (d Datacenter) Values() map[string]string {
	values := map[string]string{}
	for _, line := range d {
		if m := setting.FindStringSubmatch(line); m != nil {
			values[m[2]] = m[3]
		}
	}
	return values
}

// LastLine returns the index and the value of the line that counts for a key. The index is
// -1 if no line sets the key.
func (d Datacenter) LastLine(key string) (int, string) {
	for i, line := range slices.Backward(d) {
		if m := setting.FindStringSubmatch(line); m != nil && m[2] == key {
			return i, m[3]
		}
	}
	return -1, ""
}

// ReadMigration returns the migration that the file sets.
func (d Datacenter) ReadMigration() Settings {
	m := Settings{Type: "secure"}
	_, m.Text = d.LastLine("migration")
	_, m.Legacy = d.LastLine("migration_unsecure")
	if pveconf.IsTrue(m.Legacy) {
		m.Type = "insecure"
	}
	if m.Text == "" {
		return m
	}
	typ, network, err := parseMigration(m.Text)
	if m.Err = err; err == nil {
		m.Type, m.Network = typ, network
	}
	return m
}

// parseMigration reads the value of migration as Proxmox VE does (JSONSchema.pm,
// parse_property_string). A blank is part of a name or value there.
func parseMigration(text string) (typ, network string, err error) {
	given := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		key, value, named := strings.Cut(part, "=")
		switch {
		case strings.TrimSpace(part) == "":
			continue
		case !named:
			key, value = "type", part
		}
		if _, twice := given[key]; twice {
			return "", "", fmt.Errorf("duplicate option %s", key)
		}
		switch {
		case key != "type" && key != "network":
			return "", "", fmt.Errorf("unknown option %q", key)
		case key == "type" && !slices.Contains(migrationTypes, value):
			return "", "", fmt.Errorf("invalid migration type %q", value)
		case key == "network" && !isMigrationNetwork(value):
			return "", "", fmt.Errorf("invalid network %q", value)
		}
		given[key] = value
	}
	if given["type"] == "" {
		return "", "", errors.New("the migration type is missing")
	}
	return given["type"], given["network"], nil
}

// withMigration returns the file with the change s made. If only the legacy key
// migration_unsecure is set, the new line replaces that one, as it does when Proxmox VE
// itself writes the file.
func (d Datacenter) withMigration(s Spec) Datacenter {
	d = slices.Clone(d)
	now := d.ReadMigration()
	i, value := d.LastLine("migration")
	if _, _, err := parseMigration(value); s.Type == "" && err != nil {
		s.Type = now.Type
	}
	value = withOption(value, "network", s.Network)
	value = withOption(value, "type", s.Type)
	if _, _, err := parseMigration(value); err != nil { // Proxmox VE would still ignore the line, because of its other options
		value = s.Type + text.OrNothing(",network=", cmp.Or(s.Network, now.networkGiven()))
	}
	if i < 0 {
		i, _ = d.LastLine("migration_unsecure")
	}
	if i >= 0 {
		m := setting.FindStringSubmatch(d[i])
		d[i] = strings.Replace(m[1], m[2], "migration", 1) + value + m[4]
	} else {
		d = d.withLine("migration: " + value)
	}
	return slices.DeleteFunc(d, func(line string) bool {
		m := setting.FindStringSubmatch(line)
		return m != nil && m[2] == "migration_unsecure"
	})
}

// withLine adds a line, with the same line ending as the others.
func (d Datacenter) withLine(line string) Datacenter {
	end := "\n"
	if strings.HasSuffix(d[0], "\r\n") {
		end = "\r\n"
	}
	if last := len(d) - 1; d[last] != "" {
		d[last] += end
		return append(d, line+end)
	}
	return slices.Insert(d, len(d)-1, line+end)
}

// withOption sets one option of a comma-separated list and leaves the others. The option
// type may stand there as a value without its name.
func withOption(list, key, value string) string {
	if value == "" {
		return list
	}
	var parts []string
	placed := false
	for part := range strings.SplitSeq(list, ",") {
		name, _, named := strings.Cut(part, "=")
		is := named && strings.TrimSpace(name) == key || !named && key == "type" && strings.TrimSpace(part) != ""
		switch {
		case is && placed:
		case is && named:
			parts, placed = append(parts, key+"="+value), true
		case is:
			parts, placed = append(parts, value), true
		case part != "":
			parts = append(parts, part)
		}
	}
	switch {
	case placed:
	case key == "type":
		parts = slices.Insert(parts, 0, value)
	default:
		parts = append(parts, key+"="+value)
	}
	return strings.Join(parts, ",")
}

// password matches a line that may contain a password. The file's diff is printed and
// logged, so the password must not be in it.
var password = regexp.MustCompile(`(?m)^(\s*http_proxy:).*`)

// pveWriter returns a node on which /etc/pve can be read, and if possible also written. It
// adds a problem if no node can read it, or, with write, if no node can write it.
func pveWriter(v *view.View, ps *problem.Problems, write bool) *node.Facts {
	if !v.IsPVE() {
		ps.Add(problem.CodeLayout, "", howto.None, "this is not a Proxmox VE cluster; %s only exists on Proxmox VE", node.PVEDatacenterPath)
		return nil
	}
	var reads *node.Facts
	for _, n := range v.Nodes {
		switch f := n.Facts; {
		case f == nil || f.PVE == nil || !f.PVE.Mounted || !f.Knows(node.PartPmxcfs):
		case f.PVE.Writable && view.IsActive(&n):
			return f
		case reads == nil:
			reads = f
		}
	}
	switch unknown := advice.WhyUnknown(v); {
	case len(unknown) > 0 && (write || reads == nil):
		*ps = append(*ps, unknown...)
	case write:
		ps.Add(problem.CodePmxcfs, "", howto.Join(
			pmxcfs.HowToCheck(),
			howto.Step("Check that the cluster has quorum", howto.Tool("status"))),
			"%s is not writable on any node", node.PVEDatacenterPath)
	case reads == nil:
		ps.Add(problem.CodePmxcfs, "", howto.Join(howto.Step("Make sure that you are logged in as root"), pmxcfs.HowToCheck()),
			"cannot read %s on any node", node.PVEDatacenterPath)
	}
	return reads
}

// Addrs returns the addresses that each node has in a network, by node name. Nodes
// that were not reached are left out.
//
// The problems name the nodes to which Proxmox VE could not move guests. It needs exactly
// one address of the node in the network (pve-cluster, pvecm mtunnel).
func Addrs(v *view.View, network string) (map[string][]netip.Addr, problem.Problems) {
	var ps problem.Problems
	p, err := netip.ParsePrefix(network)
	if err != nil {
		return nil, nil
	}
	addrs := map[string][]netip.Addr{}
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		if n.Facts == nil {
			ps.AddNote(problem.Harmless("without such an address, a migration to the node fails before the guest is touched"),
				problem.CodeUnreachable, n.Name, howto.If("When the node is back, check its address", howto.Tool("pve", "migration", "show")),
				"the node is unreachable, so its address in %s is unknown", network)
			continue
		}
		switch found := machine.InNetwork(n.Facts, p); len(found) {
		case 1:
			addrs[n.Name] = found
		case 0:
			addrs[n.Name] = nil
			ps.Add(problem.CodeAddress, n.Name,
				howto.Say(fmt.Sprintf("Add an address in that network, or choose a different network (the node has %s).", machine.UsableAddresses(n.Facts))),
				"the node has no address in migration network %s", network)
		default:
			addrs[n.Name] = found
			ps.Add(problem.CodeAddress, n.Name, howto.Step("Choose a network in which the node has exactly one address"),
				"the node has multiple addresses in %s (%s), but Proxmox VE requires exactly one", network, machine.JoinAddrs(found))
		}
	}
	return addrs, ps
}

// Current returns how guests are moved in the cluster. The error, if any, is Problems.
// The Problems returned beside it are warnings.
func Current(v *view.View) (Settings, problem.Problems, error) {
	var ps problem.Problems
	f := pveWriter(v, &ps, false)
	if err := ps.Err(); err != nil {
		return Settings{}, nil, err
	}
	m := ParseDatacenter(f.PVE.Datacenter).ReadMigration()
	m.warnOfOddities(&ps)
	return m, ps, nil
}

// networkGiven returns the valid network in Text, even if Proxmox VE ignores Text.
func (m Settings) networkGiven() string {
	for part := range strings.SplitSeq(m.Text, ",") {
		if key, value, _ := strings.Cut(part, "="); strings.TrimSpace(key) == "network" && isMigrationNetwork(strings.TrimSpace(value)) {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// warnOfOddities warns of settings in the file that have no effect or are out of date.
func (m Settings) warnOfOddities(ps *problem.Problems) {
	wasThere := problem.Harmless("the line was in the file before, and its effect does not change")
	if m.Err != nil {
		set := []string{"pve", "migration", "set", "--type", m.Type}
		if network := m.networkGiven(); network != "" {
			set = append(set, "--network", network)
		}
		ps.AddNote(wasThere, problem.CodeMigration, "", howto.Step("Replace the invalid setting", howto.Tool(set...)),
			"%s: Proxmox VE ignores %q: %v", node.PVEDatacenterPath, "migration: "+m.Text, m.Err)
	}
	switch {
	case m.Legacy == "":
	case m.Text != "" && m.Err == nil:
		ps.AddNote(wasThere, problem.CodeMigration, "", howto.Step("Remove the migration_unsecure line"),
			"%s: migration_unsecure is ignored because migration is also set", node.PVEDatacenterPath)
	default:
		ps.AddNote(wasThere, problem.CodeMigration, "",
			howto.Step("Switch to the current setting", howto.Tool("pve", "migration", "set", "--type", m.Type)),
			"%s: migration_unsecure is a deprecated setting from Proxmox VE 4", node.PVEDatacenterPath)
	}
}

// Plan plans to change how guests are moved, and returns the new Settings. The
// plan has no steps if nothing needs to change. The error, if any, is Problems.
func Plan(s Spec, v *view.View) (*node.Plan, Settings, error) {
	var ps problem.Problems
	if !advice.CheckAsked(&ps, v) {
		return nil, Settings{}, ps
	}
	f := pveWriter(v, &ps, true)
	if f == nil && len(ps) > 0 && ps[0].Code == problem.CodeLayout {
		return nil, Settings{}, ps
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Facts != nil && n.Conf != nil {
			advice.CheckUsable(n, &ps)
		}
	}
	if network, err := netip.ParsePrefix(s.Network); err == nil {
		s.Network = network.Masked().String()
	}
	var is Datacenter
	now := Settings{Network: s.Network}
	if f != nil {
		is = ParseDatacenter(f.PVE.Datacenter).withMigration(s)
		now = is.ReadMigration()
	}
	_, found := Addrs(v, now.Network) // also check a network that was ignored so far: it counts as soon as a type is set
	ps = append(ps, found...)
	if err := ps.Err(); err != nil {
		return nil, Settings{}, err
	}
	now.warnOfOddities(&ps)
	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	old, text := f.PVE.Datacenter, []byte(strings.Join(is, ""))
	if string(old) == string(text) {
		return p, now, nil
	}
	p.Diff = corosyncconf.UnifiedDiff(node.PVEDatacenterPath, node.PVEDatacenterPath,
		password.ReplaceAll(old, []byte("$1 ...")), password.ReplaceAll(text, []byte("$1 ...")))
	before := node.Absent
	if old != nil {
		before = p.AddBlob(old)
	}
	nodes, after := v.WritableMembers(), p.AddBlob(text)
	p.Steps = []node.Step{{
		ID: "migration", What: "write the migration settings to " + node.PVEDatacenterPath, Class: node.ClassSwitch,
		Do:   node.Act{Nodes: nodes, One: true, Ops: []op.Op{op.ShareFile(node.PVEDatacenterPath, before, after)}},
		Undo: []node.Act{{Nodes: nodes, One: true, Ops: []op.Op{op.UndoShareFile(node.PVEDatacenterPath, before, after)}}},
	}}
	return p, now, nil
}

// Options returns the parts of a line such as "crs: ha=static,ha-rebalance-on-start=1".
func (d Datacenter) Options(key string) map[string]string {
	_, text := d.LastLine(key)
	options := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		if name, value, _ := strings.Cut(part, "="); strings.TrimSpace(part) != "" {
			options[name] = value
		}
	}
	return options
}
