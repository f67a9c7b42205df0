package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/internal/cli"
)

// topic is something to explain that is not one command.
type topic struct{ name, about string }

var topics = []topic{
	{"tasks", "the command for each common task"},
	{"proxmox", "the commands for Proxmox VE"},
	{"pacemaker", "the commands for Pacemaker"},
	{"fencing", "how to check and test fencing (STONITH)"},
	{"flags", "global flags, and which cluster they mean"},
	{"exit-codes", "what the exit codes mean"},
	{"codes", "all problem codes"},
	{"environment", "the variables and files that are read"},
	{"json", "what -o json prints"},
}

// topicAliases has other words under which help finds a topic.
var topicAliases = map[string]string{"stonith": "fencing", "sbd": "fencing", "pcs": "pacemaker", "crm": "pacemaker", "pvecm": "proxmox"}

func topicNames() []string {
	var names []string
	for _, t := range topics {
		names = append(names, t.name)
	}
	return names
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
	case "flags":
		return flagsTopic(root, width)
	case "exit-codes":
		return exitCodesTopic(width)
	case "codes":
		return codesTopic(width)
	case "environment":
		return environmentTopic
	}
	return jsonTopic
}

const tasksTopic = `Common tasks. Add -H NODE to name the cluster, and --dry-run to see the plan.

  look at a cluster                clusterctl -H n1 status
  find out what is wrong           clusterctl doctor
  create a cluster                 clusterctl create prod n1 n2 n3 --prepare
  add a node                       clusterctl add n4 --prepare
  remove a node                    clusterctl delnode n4
  rename a node                    clusterctl rename n2 db2
  remove a dead node; keep it off  clusterctl delnode --offline n3
  take a cluster apart             clusterctl destroy prod
  regain quorum after a disaster   clusterctl help expected
  start after a power cut          clusterctl start --all
  rolling restart of corosync      clusterctl restart --all
  add a second link                clusterctl link add 1 10.0.1.0/24
  set the token timeout, in ms     clusterctl conf set totem.token 5000
  add a quorum device (QDevice)    clusterctl qdevice add q1 --prepare
  finish an interrupted change     clusterctl op resume
  find out what has happened       clusterctl events --since 7d
  update and reboot all nodes      clusterctl upgrade
  the same, with all VMs running   clusterctl upgrade --migrate
  empty a node; undrain ends that  clusterctl drain n2
  stop a node; start ends that     clusterctl stop n3
  test the network                 clusterctl check --quick
  go back to an earlier version    clusterctl conf restore 7
  change the authkey               clusterctl key rotate
  keep a cluster in git            clusterctl export
  make it match that file          clusterctl apply prod.yaml
  change a node's IP address       clusterctl renumber 10.0.0.12=10.0.0.22
  keep a node switched off         clusterctl park n3 --poweroff
  see which failures it survives   clusterctl whatif
  back it up                       clusterctl backup prod.age

` + whereManualIs

const whereManualIs = "The whole manual is installed in share/doc, under /usr or /usr/local.\n"

func flagsTopic(root *cobra.Command, width int) string {
	return `All commands take these flags, before or after the name of the command.

` + flagTable(visibleFlags(root.PersistentFlags()), width) + `
Which cluster is meant:
  -H n1      the cluster that n1 is a node of; n1 is reached by SSH
  -c prod    the cluster prod, whose nodes are listed in ~/.config/clusterctl
  neither    the cluster of this machine, if it is a node, else the only one
             in ~/.config/clusterctl

Commands that create a cluster or change its nodes write that list, apply too.
destroy sets it aside.
`
}

// exitCodeMeaning is a way in which clusterctl can end.
type exitCodeMeaning struct {
	code    int
	meaning string
}

// exitCodes lists all exit codes. 2 is never used.
var exitCodes = []exitCodeMeaning{
	{cli.ExitOK, "done, or healthy"},
	{
		cli.ExitFailed,
		"failed; nothing changed, or all of it was undone (config_version aside). " +
			"Some steps are final, as in start, delnode, separate, park, qdevice remove, doctor --fix and apply: " +
			"the message then says what stays. conf get: the key is not set",
	},
	{
		cli.ExitBad,
		"problems found: by status, doctor, check, conf check, net check or qdevice status. " +
			"conf diff and apply --check: there is a difference. ok-to-stop: no. whatif: a failure is not survived. " +
			"drill: it went otherwise than forecast",
	},
	{cli.ExitUnreachable, "a node could not be reached: it is offline, refuses the login, or its host key is not known. Nothing changed"},
	{
		cli.ExitPartial,
		"stopped midway and not undone: see clusterctl op list. Or the cluster is not as it was after a rollback: the message says what differs",
	},
	{cli.ExitUsage, "the command line is wrong. Nothing changed"},
	{cli.ExitInterrupted, "interrupted, as by Ctrl-C; the message says what was undone"},
}

// exitCodesRule says which exit code it is if several apply.
const exitCodesRule = "When several apply: 64, then 4, then 1; 5 beats 130. 2 is never used."

func exitCodesTopic(width int) string {
	var b strings.Builder
	b.WriteString("Exit codes:\n\n")
	for _, e := range exitCodes {
		b.WriteString(wrap(fmt.Sprintf("  %3d  ", e.code), e.meaning, width))
	}
	return b.String() + "\n" + exitCodesRule + "\n"
}

const environmentTopic = "Variables:\n\n" + variablesHelp + "\nFiles on this machine:\n\n" + filesHelp

const variablesHelp = `  XDG_CONFIG_HOME   is used in place of ~/.config
  VISUAL, EDITOR    the editor of conf edit
  SSH_AUTH_SOCK     the SSH agent whose keys are used
  SSH_ASKPASS       the program that asks for passwords, as for ssh
  CLUSTERCTL_HOST   a node of the cluster, if neither -H nor -c is given
  CLUSTERCTL_SSH    the ssh program to connect with, as --ssh
  CLUSTERCTL_ACCEPT words for --accept, separated by commas
  CLUSTERCTL_LOCK_TIMEOUT
                    how long to wait for another change, as --lock-timeout
  NO_COLOR          if set to anything: no colours
  TERM              dumb: no colours, and no progress that moves
`

const filesHelp = `  ~/.config/clusterctl/NAME.ssh_config   how to reach the nodes of the cluster
                                         NAME; also for: ssh -F FILE NODE
  ~/.ssh/config, /etc/ssh/ssh_config     as for ssh
  ~/.ssh/known_hosts                     the host keys that are trusted
  /etc/corosync/corosync.conf            if it exists, this machine is a node
`

const jsonTopic = `With -o json a command prints one JSON document on stdout, and no progress.
Each has "schema": 1. Fields are only ever added. Most changes print cluster and
changed; these are the other fields:

  any change with --dry-run   plan: steps, diff, quorum, warnings, changes,
                              resources
  status                      cluster, quorum, nodes, partitions, problems,
                              pacemaker, ha
  nodes, net list             nodes
  doctor                      health; causes, most likely first; notes,
                              incidents
  events                      since, until, incidents, gaps; events with --all,
                              assumptions with --file
  check                       fit, findings; paths, for each link and direction
  whatif, drill               failures, or drill
  ok-to-stop                  ok, nodes, problems
  report                      file, anonymized
  create, add, join           nodes
  prepare                     nodes, warnings
  invite                      line, invitation; or invitations, revoked
  delnode                     nodes, new_key
  separate                    node, new_key; left, what remains to do by hand
  destroy, restore            nodes, left
  backup                      file, warnings
  rename                      node, its new name
  start, stop, restart, enable, disable, drain, undrain, park, key rotate
                              nodes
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
  changes by net              interface
  key generate                file, size
  qdevice add                 host, address
  qdevice status              host, address, model, algorithm, votes, tls,
                              state, nodes, arbiter, survives,
                              survives_without_host, problems
  op list, op show            operations; or operation, plan
  op resume, op undo          id
  pve migration               type, network; show also has nodes and problems
  version                     version, commit, go, platform

On a cluster, conf show, check, get and diff add files, with one entry for each
node. After 1000 findings of a kind, one with the code "more" counts the rest.

Some fields of status:

  quorum                      describes the largest partition with quorum, or
                              else the largest partition
  quorum.quorate              whether the cluster works
  quorum.known                false if nodes that may have quorum could not be
                              queried; quorate means nothing then
  quorum.survives             how many more nodes may fail
  nodes[].member              whether the node is in the running cluster
  nodes[].corosync            active, inactive, failed or unknown
  nodes[].incomplete          the node could not be read in full
  nodes[].links[].peers       connected, disconnected or unknown

If a command fails, the last line on stderr is JSON as well:

  {"schema":1,"error":{"exit":64,"message":"...","problems":[
    {"code":"usage","node":"","message":"...","remedy":"..."}]}}

Use exit and code in scripts, not the texts: these can change.
`
