package events

import (
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// findOperations finds the operations of clusterctl. Each lasts from its first line on any node to its last.
func (a *analysis) findOperations() {
	byID := map[string]*finding{}
	for _, e := range a.all(kindOpBegin) {
		if byID[e.op] == nil {
			byID[e.op] = &finding{cause: Operation, what: e.detail, command: commandIn(e.detail), start: e.Time, end: a.now, evidence: []*entry{e}}
			a.ops = append(a.ops, byID[e.op])
		}
	}
	isOver := map[string]bool{}
	for _, e := range a.all(kindOpEnd) {
		op := byID[e.op]
		if op == nil || e.detail == notFinished && isOver[e.op] { // this node has missed the end
			continue
		}
		isOver[e.op] = e.detail != notFinished
		op.end, op.effects, op.evidence = e.Time, nil, []*entry{op.evidence[0], e}
		if e.detail != outcomeDone {
			op.addEffect("The operation was " + e.detail + ".")
		}
	}
}

// operationAt returns the operation that was under way at a time, or nil.
func (a *analysis) operationAt(t time.Time) *finding {
	return a.ops.latest(t, func(op *finding) bool { return op.lastsAt(t) })
}

// participantsOf returns the nodes that have logged the beginning of an operation.
func (a *analysis) participantsOf(op *finding) []string {
	id := op.evidence[0].op
	return a.own(anyone, kindOpBegin, op.start, op.end).where(func(e *entry) bool { return e.op == id }).loggers()
}

// removalOf returns the time by which all of the nodes had been removed from the cluster. It returns zero unless the logs
// show a removal for each of them within the span.
func (a *analysis) removalOf(nodes []string, s Span) (last time.Time) {
	ops := a.ops[a.ops.countUntil(s.Start):a.ops.countUntil(later(s.Start, s.End))]
	for _, node := range nodes {
		removal := a.find(anyone, kindNodeRemoved, node, s.Start, s.End).first().at()
		namesNode := func(word string) bool { return word == node || a.names[word] == node }
		for _, op := range ops {
			if hasSucceeded := len(op.effects) == 0; hasSucceeded && slices.ContainsFunc(removedBy(op.command), namesNode) {
				removal = earlier(removal, op.end)
			}
		}
		if removal.IsZero() {
			return never
		}
		last = later(last, removal)
	}
	return last
}

// poweroffBefore returns the operation that powered machines off shortly before a given time, or nil.
func (a *analysis) poweroffBefore(t time.Time) *finding {
	return a.ops.latest(t, func(op *finding) bool {
		return strings.Contains(op.command, " --poweroff") && op.lastsAt(t.Add(-restartTime))
	})
}

// isOrderly reports whether somebody has stopped or rebooted the nodes on purpose.
func (f *finding) isOrderly() bool {
	return f.cause == Stopped || f.cause == Reboot || f.cause == Operation
}

// withOperations puts orderly stops, reboots and reloads down to the operation in which they happened. An operation
// that did none of these is no incident.
func (a *analysis) withOperations(all []*finding) []*finding {
	var causing []*finding
	copies := map[*finding]*finding{} // the operations keep their times for operationAt
	all = slices.DeleteFunc(all, func(f *finding) bool {
		op := a.operationAt(f.start)
		if op == nil && f.isOrderly() { // a machine begins to power off when the operation has ended
			op = a.poweroffBefore(f.start)
		}
		if op == nil || !f.isOrderly() && f.what != whatReload {
			return false
		}
		if f.isOutage && f.noticed.IsZero() && takesInNodes(op.command) {
			return true
		}
		if copies[op] == nil {
			copies[op] = new(*op)
			causing = append(causing, copies[op])
		}
		if f.what == whatReload {
			f.affected, f.nodes = nil, nil
			copies[op].affected = a.nodes
			f.addEffect("corosync.conf was reloaded.")
		}
		copies[op].absorb(f)
		return true
	})
	for _, op := range causing {
		if len(op.nodes) > 0 {
			op.effects = slices.Insert(op.effects, 0, a.describeStops(op))
		} else {
			op.nodes = a.participantsOf(op)
		}
	}
	return append(all, causing...)
}

// describeStops says whether an operation stopped running nodes, or only those that it had started, as a rollback does.
func (a *analysis) describeStops(op *finding) string {
	wasRunning := func(node string) bool {
		stop := a.own(node, kindStop, op.start, op.end).first()
		return stop == nil || !a.has(node, op.start, justBefore(stop.Time), kindStart)
	}
	if slices.ContainsFunc(op.nodes, wasRunning) {
		return "This stopped corosync on " + problem.AndList(op.nodes) + "."
	}
	return "This started corosync on " + problem.AndList(op.nodes) + ", but then stopped it again."
}

const whatReload = "{nodes} triggered a reload of corosync.conf{when}"

// findReloads finds the reloads of corosync.conf, and the nodes that refused one.
func (a *analysis) findReloads() {
	var last *finding
	for _, e := range a.all(kindReload) {
		if last == nil || e.Time.Sub(last.start) > slack || e.Node == last.evidence[0].Node {
			last = &finding{cause: Config, nodes: []string{e.Peer}, affected: a.nodes, what: whatReload, start: e.Time, end: e.Time,
				advice: howto.Step("List the saved versions of corosync.conf", howto.Tool("conf", "history")), evidence: []*entry{e}}
			a.others = append(a.others, last)
		}
	}
	for _, e := range a.all(kindReloadFailed) {
		a.others = append(a.others, &finding{cause: Config, nodes: []string{e.Node}, start: e.Time, end: e.Time.Add(slack),
			what: "{nodes} refused to reload corosync.conf{when}", evidence: []*entry{e}})
	}
	for _, list := range a.ofNode {
		for _, f := range list {
			if e := a.own(anyone, kindReload, f.start.Add(-a.token), f.start).last(); e != nil && f.what == whatCutOff {
				f.cause, f.what = Config, "{nodes} {was} cut off from the cluster{when} after corosync.conf was reloaded"
				f.evidence = append(f.evidence[:min(len(f.evidence), maxEvidence-1)], e)
			}
		}
	}
}

// This file reads the command lines of operations, which are logged as the admin typed them.

// takesInNodes reports whether an operation's command stops a corosync that is not yet part of the cluster.
func takesInNodes(command string) bool {
	_, isFound := argumentsOf(command, "create", "add", "join", "prepare")
	return isFound
}

// removedBy returns the words that may name the nodes that a command removes.
func removedBy(command string) []string {
	arguments, _ := argumentsOf(command, "delnode", "remove", "rm")
	if i := slices.IndexFunc(arguments, func(word string) bool { return word == "-H" || word == "--host" }); i >= 0 {
		return slices.Delete(arguments, i, min(i+2, len(arguments)))
	}
	return arguments
}

// argumentsOf returns the words after the command's verb, if that is one of verbs.
func argumentsOf(command string, verbs ...string) (arguments []string, isFound bool) {
	words := strings.Fields(command)
	for i := 1; i < len(words); i++ {
		switch word := words[i]; {
		case slices.Contains(verbs, word):
			return words[i+1:], true
		case slices.Contains([]string{"link", "net", "qdevice"}, word): // these have an add and a remove of their own
			return nil, false
		case !strings.HasPrefix(word, "-") && !strings.HasPrefix(words[i-1], "-"): // neither a flag nor its value
			return nil, false
		}
	}
	return nil, false
}
