package main

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

// topic is something to explain that is not one command.
type topic struct{ name, about string }

var topics = []topic{
	{"tasks", "commands for common tasks"},
	{"proxmox", "commands for Proxmox VE clusters"},
	{"pacemaker", "commands for Pacemaker clusters"},
	{"fencing", "how to check and test fencing (STONITH)"},
	{"rrp", "redundant rings (RRP) and knet links"},
	{"token", "the token timeout, and how to change it"},
	{"flags", "global flags and how to select a cluster"},
	{"accept", "the words for --accept, by kind of harm"},
	{"exit-codes", "exit codes and their meanings"},
	{"codes", "all problem codes"},
	{"environment", "environment variables and files"},
	{"json", "the JSON output format"},
}

// topicAliases has other words under which help finds a topic.
var topicAliases = map[string]string{
	"stonith": "fencing", "sbd": "fencing", "pcs": "pacemaker", "crm": "pacemaker", "pvecm": "proxmox",
	"rrp_mode": "rrp", "knet": "rrp", "totem.token": "token", "consensus": "token", "consent": "accept",
}

func topicNames() []string {
	return lists.Map(topics, func(t topic) string { return t.name })
}

func isTopic(name string) bool { return slices.Contains(topicNames(), name) }

// topicText explains a topic. Its lists have at most width columns.
func topicText(root *cobra.Command, name string, width int) string {
	switch name {
	case "tasks":
		return tasksTopic
	case "proxmox":
		return proxmoxTopic
	case "pacemaker":
		return pacemakerTopic
	case "fencing":
		return fencingTopic
	case "rrp":
		return rrpTopic
	case "token":
		return tokenTopic
	case "flags":
		return flagsTopic(root, width)
	case "accept":
		return acceptTopic(width)
	case "exit-codes":
		return exitCodesTopic(width)
	case "codes":
		return codesTopic(width)
	case "environment":
		return environmentTopic
	}
	return jsonTopic
}

const tasksTopic = `Common tasks. Add -H NODE to select the cluster, or --dry-run to see the plan.

  show the cluster status          clusterctl -H n1 status
  diagnose problems                clusterctl doctor
  create a cluster                 clusterctl create prod n1 n2 n3 --prepare
  add a node                       clusterctl add n4 --prepare
  add a Proxmox node with guests   clusterctl add n4 --keep-guests
  replace a node (same host name)  clusterctl add n3 --prepare
  remove a node                    clusterctl delnode n4
  rename a node                    clusterctl rename n2 db2
  remove a permanently dead node   clusterctl delnode --offline n3
  destroy a cluster                clusterctl destroy prod
  regain quorum after a disaster   clusterctl help expected
  power off the whole cluster      clusterctl stop --all --poweroff
  start after a power outage       clusterctl start --all
  rolling restart of corosync      clusterctl restart --all
  add a second link                clusterctl link add 1 10.0.1.0/24
  set the token timeout, in ms     clusterctl conf set totem.token 5000
  add a quorum device (QDevice)    clusterctl qdevice add q1 --prepare
  finish an interrupted change     clusterctl op resume
  review recent cluster events     clusterctl events --since 7d
  update and reboot all nodes      clusterctl upgrade
  update, and migrate the guests   clusterctl upgrade
  evacuate a node (until undrain)  clusterctl drain n2
  stop a node (until start)        clusterctl stop n3
  test the network                 clusterctl check --quick
  restore an older corosync.conf   clusterctl conf restore 7
  rotate the authkey               clusterctl key rotate
  export a cluster to keep in git  clusterctl export
  apply an exported file           clusterctl apply prod.yaml
  change a node's IP address       clusterctl renumber 10.0.0.12=10.0.0.22
  keep a node powered off          clusterctl park n3 --poweroff
  check fault tolerance            clusterctl whatif
  back up the configuration        clusterctl backup prod.age

` + whereManualIs

const whereManualIs = "The full manual is installed in /usr/share/doc or /usr/local/share/doc.\n"

func flagsTopic(root *cobra.Command, width int) string {
	return "All commands accept these flags, before or after the command name.\n" +
		groupedFlagTables(visibleFlags(root.PersistentFlags()), flagGroupsOf(root), width) + `
The cluster is selected by the first of these that applies:
  -H n1             the cluster that n1 belongs to; n1 is contacted over SSH
  -c prod           the cluster saved as prod in ~/.config/clusterctl
  $CLUSTERCTL_HOST  a cluster node, as with -H
  this machine      its own cluster, if it is a cluster node
  a saved cluster   the cluster in ~/.config/clusterctl, if there is only one

Commands that create a cluster or change its nodes, including apply, save the
list of nodes in ~/.config/clusterctl. destroy renames that file to .bak.
`
}

const acceptIntro = `A command refuses any harm that you have not asked for, and prints the words
that accept it. Pass them to --accept, separated by commas, or put them in
CLUSTERCTL_ACCEPT. On a terminal, you are asked instead. --yes accepts no harm.

CODE:SUBJECT covers one subject. CODE alone covers all subjects, and every kind
of harm under which it is listed below.
`

// acceptTopic lists the words for --accept by kind of harm.
func acceptTopic(width int) string {
	var b strings.Builder
	b.WriteString(acceptIntro)
	for _, alike := range lists.GroupBy(problem.HarmTable(), func(h problem.HarmInfo) problem.HarmKind { return h.Kind }) {
		rows := lists.Map(alike, func(h problem.HarmInfo) helpRow {
			return helpRow{problem.AcceptWord(h.Code, h.Subject), h.Meaning}
		})
		kind := string(alike[0].Kind)
		fmt.Fprintf(&b, "\n%s:\n%s", strings.ToUpper(kind[:1])+kind[1:], alignedRows(rows, width*3/8-4, width))
	}
	return b.String()
}

// exitCodeMeaning is a way in which clusterctl can end.
type exitCodeMeaning struct {
	code    int
	meaning string
}

// exitCodes lists all exit codes. 2 is never used.
var exitCodes = []exitCodeMeaning{
	{cli.ExitOK, "the whole job is done, or the cluster is healthy"},
	{
		cli.ExitFailed,
		"the command failed; nothing was changed, or all changes were rolled back (except config_version). " +
			"Some steps of start, delnode, separate, park, qdevice remove, doctor --fix and apply, among others, cannot be rolled back; " +
			"the message then lists the changes that remain. For conf get: the key is not set",
	},
	{
		cli.ExitBad,
		"a part of the job is not done, such as a node that stop --all could not reach; the message names that part. " +
			"For status, doctor, check, conf check, net check and qdevice status: problems were found. " +
			"For conf diff and apply --check: differences were found. For ok-to-stop: the nodes cannot be stopped safely. " +
			"For whatif: the cluster would not survive a failure. For drill: the result differed from the forecast",
	},
	{cli.ExitUnreachable, "a node is unreachable: it is offline, rejected the login, or has an unknown host key. Nothing was changed"},
	{
		cli.ExitPartial,
		"the operation did not finish and was not rolled back (see `clusterctl op list`), " +
			"or a rollback did not fully restore the cluster (the message lists the differences)",
	},
	{cli.ExitUsage, "the command line is invalid. Nothing was changed"},
	{cli.ExitInterrupted, "the command was interrupted, for example by Ctrl-C; the message says which changes were rolled back"},
}

// exitCodesRule says which exit code it is if several apply.
const exitCodesRule = "If several codes apply, the order of precedence is 64, 5, 130, 4, 1.\nExit code 2 is never used."

func exitCodesTopic(width int) string {
	var b strings.Builder
	b.WriteString("Exit codes:\n\n")
	for _, e := range exitCodes {
		b.WriteString(cli.Prose(fmt.Sprintf("  %3d  ", e.code), e.meaning, width))
	}
	return b.String() + "\n" + exitCodesRule + "\n"
}

const environmentTopic = "Environment variables:\n\n" + variablesHelp + "\nFiles on this machine:\n\n" + filesHelp

const variablesHelp = `  XDG_CONFIG_HOME   directory to use instead of ~/.config
  VISUAL, EDITOR    editor for conf edit
  SSH_AUTH_SOCK     socket of the SSH agent
  SSH_ASKPASS       program that prompts for passwords, as in ssh
  CLUSTERCTL_HOST   cluster node to connect to if neither -H nor -c is given
  CLUSTERCTL_SSH    default for --ssh: the external ssh command to use
  CLUSTERCTL_ACCEPT additional values for --accept, separated by commas
  CLUSTERCTL_LOCK_TIMEOUT
                    default for --lock-timeout
  NO_COLOR          set to any value to disable colors
  TERM              set to dumb to disable colors and animated progress
`

const filesHelp = `  ~/.config/clusterctl/NAME.ssh_config   SSH settings for the nodes of cluster
                                         NAME; also usable with ssh -F
  ~/.ssh/config, /etc/ssh/ssh_config     SSH client configuration
  ~/.ssh/known_hosts                     trusted host keys
  /etc/corosync/corosync.conf            marks this machine as a cluster node
`

const jsonTopic = `With -o json, a command prints a single JSON document on stdout and does not
show progress. Every document contains "schema": 1. Later releases may add
fields, but never remove them. Most commands that make changes print the fields
cluster and changed. The other fields are:

  any change with --dry-run   plan: steps, diff, quorum, warnings, changes,
                              resources
  status                      cluster, quorum, nodes, partitions, problems,
                              pacemaker, ha
  nodes, net list             nodes
  doctor                      health; causes (most likely first); notes,
                              incidents
  events                      since, until, incidents, gaps; events with --all,
                              assumptions with --file
  check                       fit, findings; paths (per link and direction)
  whatif, drill               failures, or drill
  ok-to-stop                  ok, nodes, problems
  report                      file, anonymized
  create, add, join           nodes
  prepare                     nodes, warnings
  invite                      line, invitation; or invitations, revoked
  delnode                     nodes, new_key
  separate                    node, new_key; left (remaining manual steps)
  destroy, restore            nodes, left
  backup                      file, warnings
  rename                      node (the new name)
  start, stop, restart, enable, disable, drain, undrain, park, key rotate
                              nodes
  drain --offline             nodes, recoveries
  upgrade, reboot             nodes, forecast
  expected                    quorum
  apply                       differences, plans, diff, warnings
  conf set, unset, edit, restore and link add, remove, set
                              config_version; with --file: file, diff, changes
  conf show                   file, release, totem, interfaces, nodes, quorum
  conf get                    settings
  conf check, net check       findings
  conf diff                   equal, diff, effect, changes
  conf history                versions
  link list                   links
  net commands (changes)      interface
  key generate                file, size
  qdevice add                 host, address
  qdevice status              host, address, model, algorithm, votes, tls,
                              state, nodes, arbiter, survives,
                              survives_without_host, problems
  op list, op show            operations; or operation, plan
  op resume, op undo          id
  pve migration               type, network; show also has nodes and problems
  version                     version, commit, go, platform

On a cluster, conf show, check, get and diff also print the field files, with
one entry per node. After 1000 findings of the same kind, a final finding with
the code "more" gives the number omitted.

Important fields in the output of status:

  quorum                      describes the largest quorate partition, or the
                              largest partition if none is quorate
  quorum.quorate              whether the cluster has quorum
  quorum.known                false if nodes that may have quorum could not be
                              queried; in that case, ignore quorate
  quorum.survives             how many more node failures can be tolerated
  nodes[].member              whether the node is currently a cluster member
  nodes[].corosync            active, inactive, failed or unknown
  nodes[].incomplete          whether some of the node's state is unavailable
  nodes[].links[].peers       connected, disconnected or unknown

If a command fails, the last line on stderr is also JSON:

  {"schema":1,"error":{"exit":64,"message":"...","problems":[
    {"code":"usage","node":"","message":"...","remedy":"...","steps":[]}]}}

In scripts, rely on exit and code. The message texts may change.
`

const proxmoxTopic = `clusterctl detects Proxmox VE nodes and handles /etc/pve, HA and guests. When a
node joins, its /etc/pve is replaced with the cluster's. If it has guests, use
--keep-guests with create, add or join.

  create a cluster                 clusterctl create prod n1 n2 n3
  add a node without guests        clusterctl add n4
  add a node and keep its guests   clusterctl add n4 --keep-guests
  replace a node (same host name)  clusterctl add n3
  power off the whole cluster      clusterctl stop --all --poweroff
  evacuate a node (until undrain)  clusterctl drain n2
  update, and migrate the guests   clusterctl upgrade
  update, and shut guests down     clusterctl upgrade --migrate=false
  remove a node and its leftovers  clusterctl delnode --purge n3
  make a node standalone           clusterctl separate n3
  show the migration network       clusterctl pve migration show
  see which guests would recover   clusterctl whatif
  add a third vote to two nodes    clusterctl qdevice add q1 --prepare

Do not set two_node: in a split brain, HA would start guests on both nodes.

See also proxmox.md and existing-clusters.md in the manual.
` + whereManualIs

const pacemakerTopic = `clusterctl starts and stops Pacemaker and corosync in the correct order, and
shows in advance which resources will move. Configure resources with pcs or crm.

  create a cluster with Pacemaker  clusterctl create prod n1 n2 n3 --pacemaker
  show resources and failures      clusterctl status
  check resource failover          clusterctl doctor
  check if a node can be stopped   clusterctl ok-to-stop n2
  enter standby (until undrain)    clusterctl drain n2
  restart, leaving resources up    clusterctl restart --all --keep-resources
  upgrade without an outage        clusterctl upgrade --no-outage
  read about fencing               clusterctl help fencing

See also pacemaker.md, maintenance.md and existing-clusters.md in the manual.
` + whereManualIs

const fencingTopic = `Fencing (STONITH) ensures that a lost node is powered off before its workload is
started elsewhere. Pacemaker uses fence devices or sbd, which you configure with
pcs or crm. On Proxmox VE, a watchdog resets any node with HA guests that loses
quorum.

  check the fencing configuration  clusterctl doctor
  see which nodes would be fenced  clusterctl whatif
  predict a node and BMC failure   clusterctl whatif power n3
  test by really fencing a node    clusterctl drill node n3
  find out why a node was fenced   clusterctl events --since 7d
  if fencing does not work         clusterctl help cannot-fence
  if a change would fence a node   clusterctl help fence
  risks of two-node clusters       clusterctl help two-node

--keep-resources and restore put Pacemaker into maintenance mode, in which it
does not fence any node. sbd and dlm can still fence nodes.

See also maintenance.md, pacemaker.md and two-nodes.md in the manual.
` + whereManualIs

const rrpTopic = `With a second network, the cluster stays together when one network fails.
corosync 2 calls this the Redundant Ring Protocol (RRP), and has two rings.
corosync 3 has up to eight knet links instead, and totem.link_mode replaces
totem.rrp_mode. clusterctl calls both rings and links "links".

  show the links and their state   clusterctl link list
  add a second link                clusterctl link add 1 10.0.1.0/24
  prefer that link                 clusterctl link set 1 --priority 10
  predict the failure of a link    clusterctl whatif link 0
  create a cluster with two links  clusterctl help create

With corosync 2, add --restart: a ring cannot be changed while corosync runs.

See also network.md in the manual.
` + whereManualIs

const tokenTopic = `The token timeout is how long the members wait for a silent node before they
form a cluster without it. totem.token sets it, in milliseconds. corosync adds
totem.token_coefficient (650 ms by default) for each node after the second.

  show the effective timeout       clusterctl conf show
  change it, without a restart     clusterctl conf set totem.token 5000
  return to the default            clusterctl conf unset totem.token
  measure the network's latency    clusterctl check
  list recent token timeouts       clusterctl events --since 7d

If the timeout is too short, a busy node can be declared dead and fenced. A
longer one delays the recovery from a real failure, which takes about 2.2 times
the effective timeout. With sbd or Proxmox VE HA, the recovery must finish
before the watchdog expires.

See also configuration.md in the manual.
` + whereManualIs

// codeAdvice has a section for each problem code, with its causes and remedies. It is Markdown with paragraphs, lists
// and blocks of commands.
//
//go:embed code_advice.md
var codeAdvice string

// adviceFor returns the section of a problem code, or "" if there is none.
func adviceFor(code string) string {
	_, rest, _ := strings.Cut("\n"+codeAdvice, "\n## "+code+"\n")
	section, _, _ := strings.Cut(rest, "\n## ")
	return strings.TrimSpace(section)
}

// commandParagraph matches a paragraph that consists of one command in backquotes.
var commandParagraph = regexp.MustCompile("^`([^`]+)`$")

// wrapAdvice fits the paragraphs and lists of a section to width. Commands are laid out as in a
// remedy, so that they can be copied: indented below their sentence, each on one line and without backquotes.
func wrapAdvice(section string, width int) string {
	var b strings.Builder
	for paragraph := range strings.SplitSeq(section, "\n\n") {
		if block, isBlock := strings.CutPrefix(paragraph, "```"); isBlock {
			_, commands, _ := strings.Cut(strings.TrimSuffix(block, "```"), "\n") // the first line may name a language
			for line := range strings.Lines(commands) {
				b.WriteString("  " + line)
			}
			continue
		}
		if command := commandParagraph.FindStringSubmatch(paragraph); command != nil {
			b.WriteString("  " + strings.ReplaceAll(command[1], "\n", " ") + "\n")
			continue
		}

		b.WriteString("\n")
		head := ""
		if list, isList := strings.CutPrefix(paragraph, "- "); isList {
			head, paragraph = "- ", list
		}
		for item := range strings.SplitSeq(paragraph, "\n- ") {
			b.WriteString(cli.Prose(head, strings.Join(strings.Fields(item), " "), width))
		}
	}
	return b.String()
}

// codeGroup is a list of problem codes that are reported in the same way.
type codeGroup struct {
	title string
	next  string // the command that shows more; "" for codes with advice of their own
	codes []helpRow
}

// codeGroups returns all codes of problems and findings. A code can be in several groups.
func codeGroups() []codeGroup {
	ofClass := func(class problem.Class) (rows []helpRow) {
		for _, info := range problem.CodeTable() {
			if info.Class == class {
				rows = append(rows, helpRow{string(info.Code), info.Meaning})
			}
		}
		return rows
	}
	var conf, network []helpRow
	for _, info := range corosyncconf.CodeTable() {
		conf = append(conf, helpRow{string(info.Code), info.Meaning})
	}
	for _, info := range ifupdown.CodeTable() {
		network = append(network, helpRow{string(info.Code), info.Meaning})
	}
	return []codeGroup{
		{"Usage errors (exit code 64)", "", ofClass(problem.Usage)},
		{"Unreachable nodes (exit code 4)", "", ofClass(problem.Unreachable)},
		{"Refused or failed operations (exit code 1), and warnings", "", ofClass(problem.Refused)},
		{"Problems reported by status, check or doctor (exit code 3)", "", ofClass(problem.Finding)},
		{"Problems in corosync.conf", "clusterctl conf check", conf},
		{"Problems in the network configuration", "clusterctl net check", network},
	}
}

// codeRows returns all codes with their meanings.
func codeRows() []helpRow {
	var rows []helpRow
	for _, g := range codeGroups() {
		rows = append(rows, g.codes...)
	}
	return rows
}

// codesTopic lists all codes.
func codesTopic(width int) string {
	var b strings.Builder
	b.WriteString("With -o json, each problem is reported with a code. To look up a code, run:\n  clusterctl help CODE\n")
	for _, g := range codeGroups() {
		fmt.Fprintf(&b, "\n%s:\n%s", g.title, helpTable(g.codes, width))
	}
	return b.String()
}

// explainCode explains a problem code or an exit code. It returns "" if there is no such code.
func explainCode(code string, width int) string {
	var parts []string
	for _, g := range codeGroups() {
		for _, row := range g.codes {
			if row.term != code {
				continue
			}
			text := cli.Prose(code+": ", row.text, width)
			if g.next == "" {
				text += wrapAdvice(adviceFor(code), width)
			} else {
				text += "\n" + cli.Prose("", "To see the affected line and how to fix it, run:", width) + "  " + g.next + "\n"
			}
			parts = append(parts, text+"\n"+cli.Prose("Category: ", g.title, width))
		}
	}
	for _, e := range exitCodes {
		if strconv.Itoa(e.code) == code {
			parts = append(parts, cli.Prose("Exit code "+code+": ", e.meaning, width))
		}
	}
	return strings.Join(parts, "\n")
}
