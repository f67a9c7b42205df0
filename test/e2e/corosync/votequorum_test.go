//go:build linux && node

package corosync

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

var (
	traceCount = flag.Int("traces", 4, "how many random traces are compared with the model of votequorum")
	firstSeed  = flag.Int("first-seed", 400, "the seed of the first trace")
)

const (
	nodesPerTrace  = 4
	eventsPerTrace = 10 // after the start of the cluster
)

// Random events happen to real nodes and to the model of votequorum, without clusterctl. After each, the nodes that have quorum
// must be those of one of the model's states. That holds for the model that has followed the whole trace, and for one that has
// only observed the nodes before the event.
//
//suite:containers 45s ci both
func TestNodeVotequorumAgreesWithItsModel(t *testing.T) {
	t.Parallel()
	clusters := min(max(*traceCount/2, 1), 6) // a trace waits most of the time, so several run side by side
	s := site.New(t, lab.Options{Nodes: clusters * nodesPerTrace, Links: 1, Arbiter: true})
	s.OnEach(prepareForTraces)
	s.Try(s.Arbiter().WriteFile("/etc/systemd/system/qnetd@.service", []byte(qnetdOnPort), 0o644))

	seeds := make(chan int, *traceCount)
	for i := range *traceCount {
		seeds <- *firstSeed + i
	}
	close(seeds)

	counts := &traceCounts{of: map[string]int{}}
	var players sync.WaitGroup
	for i := range clusters {
		part := s.Part(s.Names()[i*nodesPerTrace : (i+1)*nodesPerTrace]...)
		nodes := &traceNodes{arbiter: s.Arbiter(), port: 6000 + i, blocked: map[votequorum.ID][]string{}}
		players.Go(func() {
			for seed := range seeds {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					nodes.s = &site.Site{Lab: part, T: t, AdminHome: s.AdminHome}
					nodes.playUndisturbed(seed, counts)
				})
			}
		})
	}
	players.Wait()

	for _, what := range slices.Sorted(maps.Keys(counts.of)) {
		t.Logf("%5d %s", counts.of[what], what)
	}
}

// traceCounts says how often things have happened in all traces.
type traceCounts struct {
	mu sync.Mutex
	of map[string]int
}

func (c *traceCounts) add(things ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, what := range things {
		c.of[what]++
	}
}

// trace is a sequence of random events on the nodes and in the model.
type trace struct {
	*traceNodes
	random *rand.Rand
	kind   traceKind
	ids    []votequorum.ID

	// What the events have done to the nodes.
	installed, loaded map[votequorum.ID]*traceFile
	partitions        [][]votequorum.ID
	isArbiterUp       bool

	seen   map[votequorum.ID]sighting // after the last event
	states []votequorum.State         // those that have matched after every event
	log    []string
	counts []string
}

// playUndisturbed plays a trace. If a busy machine makes corosync form a membership that no event has asked for, the nodes and
// the model have not had the same events. The trace then begins again, without a look at who has quorum.
func (n *traceNodes) playUndisturbed(seed int, counts *traceCounts) {
	for range 5 {
		tr := n.newTrace(seed)
		if tr.play() {
			counts.add(append(tr.counts, "traces")...)
			return
		}
		n.s.T.Log("an extra membership has formed after ", tr.log[len(tr.log)-1])
		counts.add("traces begun again")
	}
	n.s.T.Error("every attempt had an extra membership")
}

func (n *traceNodes) newTrace(seed int) *trace {
	tr := &trace{
		traceNodes: n, random: rand.New(rand.NewPCG(uint64(seed), 0)), kind: traceKinds[seed%len(traceKinds)],
		installed: map[votequorum.ID]*traceFile{}, loaded: map[votequorum.ID]*traceFile{}, states: []votequorum.State{{}},
	}
	size := anyOf(tr.random, []int{2, 3, 3, 4, 4})
	if tr.kind.isPair {
		size = 2
	}
	tr.ids = []votequorum.ID{1, 2, 3, 4}[:size]
	if tr.kind.tieBreaker == "list" {
		order := tr.random.Perm(size)
		tr.kind.tieBreaker = fmt.Sprint(order[0]+1, order[1]+1)
	}
	return tr
}

// play starts the cluster, and plays events until one disagrees. It reports false if an extra membership has formed.
func (tr *trace) play() bool {
	defer func() {
		if tr.s.T.Failed() {
			tr.s.T.Logf("the trace, with %+v:\n%s", tr.kind, strings.Join(tr.log, "\n"))
		}
		tr.s.OnEach("systemctl stop corosync")
	}()

	for _, playEvent := range slices.Concat(tr.opening(), slices.Repeat([]func() *traceEvent{tr.playRandomEvent}, eventsPerTrace)) {
		observed := tr.observe()
		event := playEvent()
		tr.log = append(tr.log, event.kind+" "+event.details)
		if !tr.compare(event, observed) {
			return false
		}
		if len(tr.states) == 0 {
			break
		}
	}
	return true
}

// opening returns the events that start the cluster, one node at a time.
func (tr *trace) opening() []func() *traceEvent {
	f := tr.randomFile(len(tr.ids))
	events := []func() *traceEvent{func() *traceEvent { return tr.installOn(tr.ids, f) }}
	if tr.kind.algorithm != "" {
		events = append(events, func() *traceEvent { return tr.setArbiter(true) })
	}
	for _, i := range tr.random.Perm(len(tr.ids)) {
		events = append(events, func() *traceEvent { return tr.start(tr.ids[i], tr.running()) })
		if f.hasDevice {
			events = append(events, func() *traceEvent { return tr.setDevice(tr.ids[i], true) })
		}
	}
	return events
}

// observe returns the model's state from what the tools have said last. They show neither the files nor a lost arbiter.
func (tr *trace) observe() []votequorum.State {
	var reports []votequorum.Report
	for _, id := range tr.running() {
		seen := tr.seen[id]
		cmap := func(key string) string { return seen.cmap[key] }
		reports = append(reports, votequorum.Report{
			Status: seen.status, File: tr.loaded[id].model, Cmap: cmap, RunsDevice: seen.runsDevice, ReachesArbiter: seen.isConnected,
		})
	}

	state := votequorum.Observe(reports)
	for id, f := range tr.installed {
		state = state.Install(f.model, id)
	}
	if !tr.isArbiterUp {
		return state.SetArbiter(false)
	}
	return justOne(state)
}

// compare checks the result of an event against both predictions. It reports false if an extra membership has formed.
func (tr *trace) compare(event *traceEvent, observed []votequorum.State) bool {
	followed, observed := votequorum.Then(tr.states, event.predict), votequorum.Then(observed, event.predict)
	if event.kind == cancelsWait && tr.kind.tieBreaker != "" {
		// The tie then depends on the previous membership, which no tool shows.
		observed = followed
		tr.counts = append(tr.counts, "the observed state is not compared")
	}
	before := tr.seen
	tr.seen = tr.awaitRest()
	tr.setFirewalls() // a node that a reload has unlisted must not return with the next one

	if tr.kind.window == shortWindow {
		endWindow := func(s votequorum.State) []votequorum.State { return justOne(s.EndWindow()) }
		followed, observed = votequorum.Then(followed, endWindow), votequorum.Then(observed, endWindow)
		time.Sleep(shortWindow) // corosync does not show this timer
		tr.seen = tr.awaitRest()
	}

	// A slow node may still be on its way to the result.
	isPredicted := func() bool {
		return slices.ContainsFunc(followed, tr.matches) && slices.ContainsFunc(observed, tr.matches)
	}
	for deadline := time.Now().Add(5 * time.Second); !isPredicted() && time.Now().Before(deadline); {
		tr.seen = tr.awaitRest()
	}
	tr.readCmap()
	if hasExtraMembership(before, tr.seen) {
		return false
	}

	for _, id := range tr.running() {
		tr.log = append(tr.log, fmt.Sprintf("\t%d: %s", id, describeSighting(tr.seen[id])))
	}
	tr.counts = append(tr.counts, "events", "events: "+event.kind)
	tr.judge("the model", followed)
	tr.judge("the observed state", observed)
	tr.states = lists.Filter(followed, tr.matches)
	return true
}

// matches reports whether a state has the partitions of the real nodes, and quorum on the same ones.
func (tr *trace) matches(s votequorum.State) bool {
	return !slices.ContainsFunc(tr.ids, func(id votequorum.ID) bool {
		return s.IsQuorate(id) != tr.seen[id].status.Quorate || !slices.Equal(s.Members(id), tr.seen[id].members())
	})
}

// judge fails the test if no state matches. Other figures than quorum are only counted.
func (tr *trace) judge(who string, states []votequorum.State) {
	var answers, tallies []string
	hasSameFigures := false
	for _, s := range states {
		answers = lists.AppendNew(answers, fmt.Sprint(lists.Filter(tr.ids, s.IsQuorate)))
		var own []quorum.Tally
		for _, id := range tr.running() {
			own = append(own, s.Tally(id))
		}
		tallies = lists.AppendNew(tallies, fmt.Sprint(own))
		hasSameFigures = hasSameFigures || slices.EqualFunc(own, tr.running(), func(t quorum.Tally, id votequorum.ID) bool {
			return t == tr.seen[id].tally()
		})
	}

	if len(answers) > 1 {
		tr.counts = append(tr.counts, who+" allows several answers")
	}
	switch {
	case !slices.ContainsFunc(states, tr.matches):
		tr.counts = append(tr.counts, who+" disagrees")
		tr.log = append(tr.log, fmt.Sprintf("\t%s disagrees: %v", who, tallies))
		tr.s.T.Errorf("%s has quorum on one of %v, unlike the nodes", who, answers)
	case !hasSameFigures:
		tr.counts = append(tr.counts, who+" agrees on quorum, but has other figures")
		tr.log = append(tr.log, fmt.Sprintf("\t%s has other figures: %v", who, tallies))
	}
}
