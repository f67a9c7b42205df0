//go:build linux && node

package corosync

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
)

// shortWindow is a window of last_man_standing that a trace waits for. The other one outlasts every trace.
const (
	shortWindow = 500 * time.Millisecond
	longWindow  = time.Hour
)

// traceKind is what all files of a trace have in common.
type traceKind struct {
	algorithm  string // of the quorum device
	tieBreaker string
	window     time.Duration // of last_man_standing
	isPair     bool
}

// traceKinds are chosen by the seed, in turn.
var traceKinds = []traceKind{
	{algorithm: "ffsplit"},
	{isPair: true},
	{tieBreaker: "list"},
	{window: shortWindow},
	{algorithm: "lms"},
	{},
	{tieBreaker: "lowest"},
	{algorithm: "ffsplit", isPair: true},
	{tieBreaker: "highest"},
	{window: shortWindow, tieBreaker: "lowest"},
	{algorithm: "lms"},
	{window: longWindow},
}

// traceFile is a corosync.conf of a trace.
type traceFile struct {
	votes     []int // of the listed nodes, whose ids count from 1
	settings  []string
	hasDevice bool

	text  string
	model *votequorum.File
}

func (f *traceFile) String() string {
	return fmt.Sprintf("votes %v, device %t, %q", f.votes, f.hasDevice, f.settings)
}

func (f *traceFile) lists(id votequorum.ID) bool { return int(id) <= len(f.votes) }

func hasChance(random *rand.Rand, percent int) bool { return random.IntN(100) < percent }

func anyOf[T any](random *rand.Rand, items []T) T { return items[random.IntN(len(items))] }

// randomFile returns a file that lists so many nodes, and with which corosync starts.
func (tr *trace) randomFile(nodes int) *traceFile {
	f := &traceFile{votes: slices.Repeat([]int{1}, nodes), hasDevice: tr.kind.algorithm != "" && hasChance(tr.random, 85)}
	if hasChance(tr.random, 35) && (!tr.usesFFSplit() || hasChance(tr.random, 25)) {
		f.votes[tr.random.IntN(nodes)] = anyOf(tr.random, []int{0, 2, 2, 3})
	}
	total := 0
	for _, votes := range f.votes {
		total += votes
	}
	set := func(key string, value any) { f.settings = append(f.settings, fmt.Sprintf("%s: %v", key, value)) }

	if nodes == 2 && !f.hasDevice && hasChance(tr.random, 60) {
		set("two_node", 1)
	}
	if !f.hasDevice && hasChance(tr.random, 10) {
		set("expected_votes", total+1)
	}
	switch needsWait := tr.kind.window > 0 && tr.kind.tieBreaker != "" && total%2 == 1; {
	case needsWait || hasChance(tr.random, 25):
		set("wait_for_all", 1)
	case hasChance(tr.random, 20):
		set("wait_for_all", 0)
	}
	if tr.kind.window > 0 {
		set("last_man_standing", 1)
		set("last_man_standing_window", tr.kind.window.Milliseconds())
	}
	if tr.kind.tieBreaker != "" {
		set("auto_tie_breaker", 1)
		set("auto_tie_breaker_node", tr.kind.tieBreaker)
	}

	f.text = tr.textOf(f)
	parsed, err := corosyncconf.Parse("", []byte(f.text))
	tr.s.Try(err)
	f.model = votequorum.NewFile(parsed, parsed.Config())
	if unmodelled := f.model.Unmodelled(); len(unmodelled) > 0 {
		tr.s.T.Fatalf("the model does not know %v", unmodelled)
	}
	return f
}

// usesFFSplit reports whether corosync-qdevice exits unless every node has one vote.
func (tr *trace) usesFFSplit() bool { return tr.kind.algorithm == "ffsplit" }

// traceTotem makes links come up at once, so that a node joins all members in one step.
const traceTotem = `totem {
	version: 2
	cluster_name: trace
	token: 1000
	token_coefficient: 0
	interface {
		linknumber: 0
		knet_ping_interval: 200
		knet_ping_timeout: 1000
		knet_pong_count: 1
	}
}
system {
	sched_rr: no
	qb_ipc_type: socket
}
logging {
	to_syslog: yes
}
`

const traceDevice = `	device {
		model: net
		votes: %d
		timeout: 3000
		net {
			host: %s
			port: %d
			algorithm: %s
			tls: off
		}
	}
`

func (tr *trace) textOf(f *traceFile) string {
	var text strings.Builder
	text.WriteString(traceTotem + "nodelist {\n")
	for i, votes := range f.votes {
		fmt.Fprintf(&text, "\tnode {\n\t\tnodeid: %d\n\t\tring0_addr: %s\n\t\tquorum_votes: %d\n\t}\n", i+1, tr.s.Nodes()[i].Addr(0), votes)
	}

	text.WriteString("}\nquorum {\n\tprovider: corosync_votequorum\n")
	for _, setting := range f.settings {
		text.WriteString("\t" + setting + "\n")
	}
	if f.hasDevice {
		votes := 1
		if tr.kind.algorithm == "lms" {
			votes = len(f.votes) - 1
		}
		fmt.Fprintf(&text, traceDevice, votes, tr.arbiter.Addr(0), tr.port, tr.kind.algorithm)
	}
	return text.String() + "}\n"
}
