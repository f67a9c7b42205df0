package pacemaker

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/crm"
	"clusterctl/internal/failure"
)

// Losses is what the scheduler and the fencers say about partitions that have lost the other nodes.
type Losses struct {
	v *view.View
	x *examiner // nil: Pacemaker could not be asked

	testsFencing bool

	transitions map[string]crm.Transition // by lossOf; those for which crm_simulate has failed are missing
	constraints crm.Constraints
	delays      crm.FenceDelays
	messageWait time.Duration // msgwait of sbd's disk
}

// AskAboutLosses asks what each of the sides would do. It changes nothing. With testsFencing, the fence devices log in.
func AskAboutLosses(ctx context.Context, v *view.View, sides []failure.Side, nodes map[string]node.Node, testsFencing bool) *Losses {
	l := &Losses{v: v, testsFencing: testsFencing, x: newExaminer(v, nodes), transitions: map[string]crm.Transition{}}
	if l.x == nil {
		return l
	}
	sides = slices.DeleteFunc(slices.Clone(sides), func(s failure.Side) bool { return !l.takesOver(s) || l.lossOf(s) == "" })
	var wg sync.WaitGroup
	wg.Go(func() { l.simulate(ctx, sides) })
	if l.state().Fencing && hasFenceDevice(l.state()) {
		l.askForDevices(ctx, sides)
	}
	wg.Wait()
	return l
}

func (l *Losses) state() *crm.State { return l.x.on.Facts.Pacemaker }

// membersOf returns the nodes of a side on which Pacemaker runs, and the other nodes on which it does.
func (l *Losses) membersOf(s failure.Side) (own, lost []*view.Node) {
	for _, n := range l.x.members {
		if s.Has(n.Name) {
			own = append(own, n)
		} else {
			lost = append(lost, n)
		}
	}
	return own, lost
}

// lossOf returns Pacemaker's names of the nodes that a side has lost, in one string.
func (l *Losses) lossOf(s failure.Side) string {
	_, lost := l.membersOf(s)
	return strings.Join(l.namesOf(lost), " ")
}

func (l *Losses) namesOf(nodes []*view.Node) []string {
	var names []string
	for _, n := range nodes {
		names = append(names, nameIn(l.state(), n))
	}
	return names
}

// simulate shares the work among the members, since the scheduler needs seconds for a large cluster.
func (l *Losses) simulate(ctx context.Context, sides []failure.Side) {
	var losses, workers []string
	for _, s := range sides {
		losses = append(losses, l.lossOf(s))
	}
	for _, n := range l.x.members {
		if l.x.shells[n.Name] != nil {
			workers = append(workers, n.Name)
		}
	}
	shares := map[string][]string{}
	for i, loss := range slices.Compact(slices.Sorted(slices.Values(losses))) {
		worker := workers[i%len(workers)]
		shares[worker] = append(shares[worker], loss)
	}
	var settings map[string]node.Section
	for worker, sec := range l.x.ask(ctx, "put_losses", shares) {
		for i, loss := range shares[worker] {
			graph := sec["graph:"+strconv.Itoa(i)].Unchecked() // the parser refuses one that is missing or cut short
			if t, err := crm.ParseTransition([]byte(graph)); err == nil {
				l.transitions[loss], settings = t, sec
			}
		}
	}
	l.constraints, _ = crm.ParseConstraints([]byte(settings["constraints"].Unchecked()), "") // they only explain the forecast
	// grep reads the copy of the CIB that the scheduler has just read, and fails if that has no such line.
	l.delays = crm.ParseFenceDelays(settings["delays"].Unchecked())
	l.readMessageWait(ctx)
}

var messageWaitLine = regexp.MustCompile(`\(msgwait\) *: *(\d+)`)

func (l *Losses) readMessageWait(ctx context.Context) {
	on := l.x.on
	if disks := on.Facts.SBDSettings.Disks; runsSBD(on.Facts) && len(disks) > 0 {
		header := l.x.ask(ctx, "put_sbd_header", map[string][]string{on.Name: disks[:1]})[on.Name]["header"]
		if found := messageWaitLine.FindStringSubmatch(header.Unchecked()); found != nil { // it only adds to an estimated time
			l.messageWait = crm.ParseTime(found[1])
		}
	}
}

// askForDevices asks as doctor does, and then the other nodes of each side that has no device for a lost node so far.
func (l *Losses) askForDevices(ctx context.Context, sides []failure.Side) {
	l.x.readFenceDevices(ctx, l.v)
	rest := map[string][]string{}
	for _, s := range sides {
		own, lost := l.membersOf(s)
		for _, target := range l.namesOf(lost) {
			if _, err := l.findDevice(own, target); err == nil {
				continue
			}
			for _, n := range own {
				if _, wasAsked := l.x.devices[fenceQuery{n.Name, target}]; !wasAsked && !slices.Contains(rest[n.Name], target) {
					rest[n.Name] = append(rest[n.Name], target)
				}
			}
		}
	}
	l.x.askFencers(ctx, rest)
}

var (
	errNoDevice = errors.New("no surviving node has a working fence device for it")
	errNoAnswer = errors.New("stonith_admin has failed or timed out")
)

// findDevice returns a device with which one of the nodes can fence the target.
func (l *Losses) findDevice(nodes []*view.Node, target string) (string, error) {
	s, err := l.state(), errNoDevice
	isUsable := func(id string) bool {
		return id != watchdogDevice && !slices.ContainsFunc(s.Resources, func(r crm.Resource) bool { return r.ID == id && isDown(s, r) })
	}
	for _, n := range nodes {
		answer, wasAsked := l.x.devices[fenceQuery{n.Name, target}]
		if i := slices.IndexFunc(answer.devices, isUsable); i >= 0 {
			return answer.devices[i], nil
		}
		if wasAsked && !answer.isKnown {
			err = errNoAnswer
		}
	}
	return "", err
}
