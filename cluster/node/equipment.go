package node

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node/script"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Equipment is what a machine has before it becomes a node: programs, a package manager,
// a firewall, and what else `clusterctl prepare` looks at.
type Equipment struct {
	Distribution *Distribution // nil: unknown
	Synchronized bool          // its clock is set by NTP
	Mislabeled   []string      // files of corosync whose SELinux context is wrong

	programs      map[string]bool // whether they are installed, by name
	hasRepository bool            // what has corosync is enabled

	interfaces []Interface
	firewalld  *firewalld // nil: it does not run
	hasUFW     bool       // ufw is active
	ufwRules   string     // as commands
	ruleset    string     // the rules of the packet filter that are in force
	filterRuns bool       // nftables.service loads rules from a file at boot
	filterFile string     // the content of that file
}

func (n *shellNode) Equipment(ctx context.Context, programs []string) (*Equipment, error) {
	out, err := n.RunScript(ctx, ssh.Command{Script: script.Named("equipment"), Args: programs, Timeout: 3 * time.Minute})
	if err != nil {
		return nil, fmt.Errorf("failed to check packages and firewall: %w", err)
	}
	return ParseEquipment(out)
}

// ParseEquipment reads what script/equipment.sh prints.
func ParseEquipment(out []byte) (*Equipment, error) {
	// Unchecked: a timeout is an error below. A tool that fails otherwise belongs to a service that the machine does not use. If
	// a firewall is overlooked that way, Plan.CheckConnectivity finds it.
	sec, err := ParseSections(out)
	if err != nil {
		return nil, fmt.Errorf("failed to check packages and firewall: %w", err)
	}
	text := func(name string) string { return strings.TrimSpace(sec[name].Unchecked()) }
	for _, name := range strings.Fields("repositories synchronized labels zone zones lasting ufw ufwrules filter") {
		isFirewalld := name == "zone" || name == "zones" || name == "lasting" // these come without an exit status
		if s, asked := sec[name]; s.status == 124 || asked && isFirewalld && s.Unchecked() == "" {
			return nil, fmt.Errorf("failed to check packages and firewall: the %q query timed out", name)
		}
	}
	release := parseSettings(text("os"))
	for key, value := range release {
		release[key] = strings.Trim(value, `"'`)
	}
	e := &Equipment{
		Distribution: findDistribution(release), Synchronized: text("synchronized") != "no", programs: map[string]bool{},
		interfaces: parseInterfaces(text("ifaces"), text("ifaddrs")),
		hasUFW:     strings.HasPrefix(text("ufw"), "Status: active"), ufwRules: text("ufwrules"), ruleset: text("filter"),
	}
	for name, s := range sec {
		if program, ok := strings.CutPrefix(name, "program:"); ok {
			e.programs[program] = s.status == 0
		}
	}
	for line := range strings.Lines(text("labels")) { // "Would relabel FILE from CONTEXT to CONTEXT"
		if f := strings.Fields(line); len(f) > 2 && f[1] == "relabel" {
			e.Mislabeled = append(e.Mislabeled, f[2])
		}
	}
	if d := e.Distribution; d != nil {
		e.hasRepository = d.repository == nothing || d.repository == haExtension && sec["extension"].status == 0 ||
			strings.Contains(strings.ToLower(text("repositories")), haRepository)
		file, runs := sec["nftables"]
		e.filterRuns, e.filterFile = runs && d.filterFile != "", file.Unchecked()
	}
	if zone := text("zone"); zone != "" {
		e.firewalld = &firewalld{zone, parseZones(sec["zones"].Unchecked()), parseZones(sec["lasting"].Unchecked())}
	}
	return e, nil
}

// Lacks returns those of the packages that are not installed.
func (e *Equipment) Lacks(packages []string) []string {
	return lists.Filter(packages, func(p string) bool { return !e.programs[p] })
}

// MissingRepository returns what has to be enabled before corosync can be installed, and by
// which command. It returns "" if nothing is missing.
func (e *Equipment) MissingRepository() (what, command string) {
	if e.hasRepository || e.Distribution == nil {
		return "", ""
	}
	return e.Distribution.repository, e.Distribution.enable
}

// Program returns the name of the package manager.
func (d *Distribution) Program() string { return d.program }

// SynchronizeCommand returns the command after which NTP sets the clock.
func (d *Distribution) SynchronizeCommand() string { return d.synchronize }

// Forecast returns the facts as they will be when the packages are installed.
func (e *Equipment) Forecast(f *Facts, packages []string) *Facts {
	after := *f
	after.Units = maps.Clone(f.Units)
	for _, p := range e.Lacks(packages) {
		unit := Unit{Loaded: true, Active: "inactive"}
		if p == "corosync" {
			after.Corosync = e.Distribution.Corosync
		}
		if e.Distribution.startsUnits && (p == "corosync" || p == "pacemaker") {
			unit = Unit{Loaded: true, Active: "active", Enabled: true}
		}
		after.Units[p] = unit
	}
	return &after
}

// networkDevice returns the interface that has an address in the network, or "".
func (e *Equipment) networkDevice(network netip.Prefix) string {
	for _, i := range e.interfaces {
		if slices.ContainsFunc(i.Addrs, func(p netip.Prefix) bool { return network.Contains(p.Addr()) }) {
			return i.Name
		}
	}
	return ""
}
