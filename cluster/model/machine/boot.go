package machine

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/bootnet"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Boot judges what the next boot of a node does to its /etc/hosts and its host name.
type Boot struct {
	Node     *view.Node
	Answer   map[string]node.Section // that of look_at_boot in script/boot_look.sh
	Hostname string                  // the new host name; "": only /etc/hosts changes
	Problems *problem.Problems
}

// CheckKeeps refuses a change that the boot would undo, and returns the lines that it has refused. news names what
// the change writes, and hasNews reports whether a command writes that too.
func (b Boot) CheckKeeps(news string, hasNews func(command string) bool) []search.Line {
	b.checkCloudInit(news)
	return b.checkScripts(news, hasNews)
}

// lines returns the lines that grep_existing has printed on a node. It refuses the change if that has failed.
func (b Boot) lines(section string) (lines []search.Line, wasRead bool) {
	answer, wasAsked := b.Answer[section]
	if !wasAsked {
		return nil, false
	}
	const nothingFound = 1
	text, err := answer.Text(nothingFound)
	if err != nil {
		search.RefuseFailure(b.Problems, b.Node.Name, fmt.Errorf("failed to read the boot configuration: %w", err))
		return nil, false
	}
	for line := range strings.SplitSeq(text, "\n") {
		path, content, _ := strings.Cut(line, ":")
		lines = append(lines, search.Line{Node: b.Node.Name, Path: path, Text: search.ActiveText(path, content)})
	}
	return lines, true
}

var (
	cloudSetting = regexp.MustCompile(`^["']?(\w+)["']?\s*:\s*["']?(\w*)`)
	hostsModule  = regexp.MustCompile(`update[_-]etc[_-]hosts`)
	listedModule = regexp.MustCompile(`^ *- *update[_-]etc[_-]hosts`)
)

// cloudValue returns the value of a setting of cloud-init, and whether a new file in cloud.cfg.d would override it.
// The instance's user data overrides all files in /etc.
func cloudValue(lines []search.Line, key string) (value string, canOverride bool) {
	for _, l := range slices.Backward(lines) {
		if m := cloudSetting.FindStringSubmatch(l.Text); m != nil && m[1] == key {
			return strings.ToLower(m[2]), l.Path <= cloudDropIn
		}
	}
	return "", true
}

const cloudDropIn = "/etc/cloud/cloud.cfg.d/zz-keep-names.cfg"

// checkCloudInit follows cloud-init's modules set_hostname, update_hostname and update_etc_hosts.
func (b Boot) checkCloudInit(news string) {
	lines, mayRun := b.lines("cloud-init")
	if !mayRun {
		return
	}
	const disable = "touch /etc/cloud/cloud-init.disabled"
	isOn := func(value string) bool { return slices.Contains([]string{"true", "yes", "on", "1", "template"}, value) }
	var effects, commands []string
	preserves, canOverride := cloudValue(lines, "preserve_hostname")
	if b.Hostname != "" && !isOn(preserves) {
		effects, commands = []string{"restore the old host name"}, []string{"echo preserve_hostname: true >>" + cloudDropIn}
		if !canOverride {
			commands = []string{disable}
		}
	}
	manages, canOverride := cloudValue(lines, "manage_etc_hosts")
	modules := slices.DeleteFunc(lines, func(l search.Line) bool { return !hostsModule.MatchString(l.Text) })
	isFixed := func(l search.Line) bool {
		return !strings.HasPrefix(l.Path, "/etc/") || !listedModule.MatchString(l.Text)
	}
	if len(modules) > 0 && (isOn(manages) || manages == "localhost" && b.Hostname != "") {
		effects = append(effects, "regenerate /etc/hosts without "+news)
		switch {
		case canOverride:
			commands = append(commands, "echo manage_etc_hosts: false >>"+cloudDropIn)
		case !slices.ContainsFunc(modules, isFixed):
			for _, l := range modules {
				commands = append(commands, `sed -i "/update.etc.hosts/s/^/#/" `+ssh.Quote(l.Path))
			}
		default:
			commands = append(commands, disable)
		}
	}
	advice := "Prevent cloud-init from reverting the change"
	if slices.Contains(commands, disable) {
		advice, commands = "Update the instance's user data and reboot, or disable cloud-init", []string{disable}
	}
	if len(effects) > 0 {
		b.Problems.AddHarm(problem.Outage, problem.CodeNameAtBoot, []string{"cloud-init"}, b.Node.Name,
			howto.Step(advice, view.CommandOnNode(b.Node, strings.Join(commands, " && "))),
			"at the next boot, cloud-init may %s", problem.AndList(effects))
	}
}

// overwriting returns a pattern for the commands, and the lines of tmpfiles.d, that replace a file.
func overwriting(file string) string {
	return `([^>]>\s*|\btee\s+|\b(cp|mv|ln|install|rsync)\s.*\s)` + file + `\s*($|[;&|<>"']|\s\d>)|^([CLf]\+|[Fw])\s+` + file + `\s`
}

var (
	writesHosts  = regexp.MustCompile(overwriting("/etc/hosts"))
	setsHostname = regexp.MustCompile(overwriting("/(etc|proc/sys/kernel)/hostname") +
		`|hostnamectl\s.*hostname\s+["'$\w-]|(kernel|systemd)[./]hostname\s*=|^DHCLIENT6?_SET_HOSTNAME="?yes` +
		`|(^\s*(- )?|^Exec\w+=-?|[;&|]\s*|-c ["']|bin/|(then|root|@reboot)\s+)hostname\s+(-[bF]\s+)*(["']?[$/A-Za-z])`)
	commandSeparator = regexp.MustCompile(`;|&&`)
	readsHostname    = regexp.MustCompile(`(cat\s|<|-F)\s*/etc/hostname\b([^.]|$)`)
)

// checkScripts examines units, cron jobs, sysctl settings and the kernel's command line.
func (b Boot) checkScripts(news string, hasNews func(string) bool) (refused []search.Line) {
	lines, _ := b.lines("boot-lines")
	var reported []string
	for _, l := range lines {
		message := "%s overwrites /etc/hosts, so the change would be reverted"
		remedy := "Remove the command that overwrites /etc/hosts. Alternatively, add " + news +
			" to the file that /etc/hosts is generated from, then use --accept."
		text := strings.Join(slices.DeleteFunc(commandSeparator.Split(l.Text, -1), hasNews), ";")
		switch {
		case slices.Contains(reported, l.Path):
			continue
		case b.Hostname != "" && setsHostname.MatchString(text) && !readsHostname.MatchString(text):
			message = "%s sets the host name, so the change would be reverted"
			remedy = "Remove the line that sets the host name, or change the name in it to " + b.Hostname + "."
		case !writesHosts.MatchString(text):
			continue
		}
		switch l.Path {
		case "/etc/sysconfig/network/dhcp":
			remedy = `Set DHCLIENT_SET_HOSTNAME and DHCLIENT6_SET_HOSTNAME to "no".`
		case "/proc/cmdline":
			remedy = "Remove systemd.hostname from the boot loader configuration and reboot."
		}
		reported = append(reported, l.Path)
		refused = append(refused, l)
		b.Problems.AddHarm(problem.Outage, problem.CodeNameAtBoot, []string{l.Path}, b.Node.Name, howto.Say(remedy), message, l.Path)
	}
	return refused
}

// WarnOfUnsavedAddresses adds a harm to a plan if one of its new ring addresses will be gone after the next boot.
func WarnOfUnsavedAddresses(ctx context.Context, p *node.Plan, machines []view.Node, nodes map[string]node.Node) {
	if !slices.ContainsFunc(machines, func(n view.Node) bool { return n.Facts.HasNetworkManager }) {
		return
	}
	entries := plannedEntries(p)
	gained := map[string][]netip.Addr{}
	for _, n := range machines {
		present := bootnet.RingAddresses(&n)
		n.Conf = entries[n.Name]
		for _, a := range bootnet.RingAddresses(&n) {
			if !slices.Contains(present, a) && node.HasAddress(n.Facts, a) && !p.Notes.HasCode(problem.CodeAddressAtBoot, n.Name) {
				gained[n.Name] = append(gained[n.Name], a)
			}
		}
	}
	gaining := lists.Filter(machines, func(n view.Node) bool { return len(gained[n.Name]) != 0 })
	configs := bootnet.Read(ctx, gaining, nodes)
	for _, n := range gaining {
		configs[n.Name].Refuse(&p.Notes, &n, gained[n.Name]...)
	}
}

// plannedEntries returns the nodelist of the last corosync.conf that a plan writes, by name.
func plannedEntries(p *node.Plan) map[string]*corosyncconf.Node {
	entries := map[string]*corosyncconf.Node{}
	if f := p.PlannedConf(); f != nil {
		for _, n := range f.Config().Nodes {
			entries[n.Label()] = &n
		}
	}
	return entries
}
