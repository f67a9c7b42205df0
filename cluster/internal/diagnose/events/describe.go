package events

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/text"
)

// asSeries makes one finding of those that repeat: a link that fails twice, or anything else three times.
// What cost quorum, led to fencing or still lasts stays by itself.
func asSeries(all []*finding) []*finding {
	keyOf := func(f *finding) string { return f.what + "\n" + strings.Join(f.nodes, "\n") }
	alike := map[string][]*finding{}
	for _, f := range all {
		if f.cause != Operation && f.noQuorum == 0 && !f.isFenced && !f.end.IsZero() {
			alike[keyOf(f)] = append(alike[keyOf(f)], f)
		}
	}
	for _, list := range alike {
		if first := list[0]; len(list) > 2 || len(list) == 2 && first.cause == LinkDown {
			first.makeSeries(list)
		}
	}
	return slices.DeleteFunc(all, func(f *finding) bool { return f.isDropped })
}

// makeSeries makes f stand for all findings of list, of which it is the first.
func (f *finding) makeSeries(list []*finding) {
	var longest time.Duration
	departures := 0
	for _, o := range list {
		f.repeats, o.isDropped = append(f.repeats, Span{o.start, o.end}), o != f
		longest = max(longest, cmp.Or(o.length, o.end.Sub(o.start)))
		if !o.noticed.IsZero() {
			departures++
		}
	}
	last := list[len(list)-1]
	f.end, f.evidence, f.effects, f.fencing = last.end, last.evidence, nil, nil
	if f.cause == Unknown || f.isTrouble && f.noticed.IsZero() {
		f.effects = last.effects
	}
	if longest > 0 {
		f.addEffect("The longest lasted " + text.Duration(longest) + ".")
	}
	if f.cause == Frozen && departures > 0 {
		f.addEffect("It left the cluster " + text.Times(departures) + ".")
	}
}

func (c *cluster) incidents(all []*finding) []Incident {
	incidents := []Incident{}
	for _, f := range all {
		i := Incident{Start: f.start, End: cmp.Or(f.end, c.now), Cause: f.cause, Nodes: []string{}, QuorumLost: f.noQuorum > 0,
			Message: printable(c.message(f)), Evidence: []string{}, Remedy: c.remedy(f),
			Ongoing: f.end.IsZero(), Link: f.link, Times: f.repeats}
		i.End = later(i.Start, i.End)
		if i.Times == nil {
			i.Times = []Span{{i.Start, i.End}}
		}
		for _, name := range f.nodes {
			i.Nodes = append(i.Nodes, printable(name))
		}
		for _, e := range slices.SortedStableFunc(slices.Values(f.evidence), func(a, b *entry) int { return a.loggedAt().Compare(b.loggedAt()) }) {
			i.Evidence = append(i.Evidence, printable(fmt.Sprintf("%s %s: %s", e.loggedAt().Format(time.TimeOnly), e.Node, e.Message)))
		}
		i.Evidence = slices.Compact(i.Evidence) // a line may have given several events
		incidents = append(incidents, i)
	}
	return incidents
}

func (c *cluster) message(f *finding) string {
	sentences := slices.Concat([]string{f.sentence()}, f.effects, f.fencing[:min(len(f.fencing), maxEffects)])
	isAway := f.isOutage || !f.noticed.IsZero()
	it := text.SingularOrPlural(len(f.nodes), "It", "They")
	if f.failedStarts > 1 && f.repeats == nil {
		sentences = append(sentences, "The start failed "+text.Times(f.failedStarts)+".")
	}
	switch {
	case f.repeats != nil:
	case f.cause == Frozen && !isAway:
		sentences = append(sentences, it+" stayed in the cluster.")
	case c.isPast && f.end.IsZero():
		sentences = append(sentences, "The logs were read up to "+c.now.Local().Format(time.DateTime)+", and it was not over by then.")
	case c.isFromFiles && f.end.IsZero():
		sentences = append(sentences, "It was not over when the logs end.")
	case f.end.IsZero() && (f.isTrouble || f.what == whatAlone || f.what == whatPathCut):
		sentences = append(sentences, "It is still going on.")
	case f.cause == LinkDown && f.end.IsZero():
		sentences = append(sentences, "It is still down.")
	case isAway && f.end.IsZero():
		sentences = append(sentences, it+" did not come back.")
	}
	return strings.Join(sentences, " ")
}

// sentence completes f.what. {nodes} stands for the nodes, {was} for the verb that fits them, and {when} for how long
// or how often.
func (f *finding) sentence() string {
	if f.cause == Operation {
		return f.what + "."
	}
	when := ""
	if n := len(f.repeats); n > 0 {
		pauses := make([]time.Duration, n-1)
		for i := range pauses {
			pauses[i] = f.repeats[i+1].Start.Sub(f.repeats[i].Start)
		}
		slices.Sort(pauses)
		when = fmt.Sprintf(" %d times, about every %s", n, text.Duration(pauses[len(pauses)/2]))
		if n == 2 {
			when = fmt.Sprintf(" 2 times, %s apart", text.Duration(pauses[0]))
		}
	} else if f.length > 0 {
		when = " for " + text.Duration(f.length)
	}
	was := text.SingularOrPlural(len(f.nodes), "was", "were")
	return strings.NewReplacer("{nodes}", problem.AndList(f.nodes), "{was}", was, "{when}", when).Replace(f.what) + "."
}

var adviceMeasure = problem.ToolCommand("check") + " measures latency, loss and MTU"

func (c *cluster) remedy(f *finding) string {
	remedy := strings.ReplaceAll(cmp.Or(f.nicAdvice(), f.advice, remedies[f.cause]), "{nodes}", printable(problem.AndList(f.nodes)))
	if f.end.IsZero() && !c.isFromFiles {
		remedy += "; " + problem.ToolCommand("doctor") + " says what to do now"
	}
	return remedy
}

const adviceUnplanned = "if that was not planned, see who was logged in to {nodes} (last), and whether a package update did it"

var remedies = map[Cause]string{
	Network: "check the switches, cables and firewall of {nodes}, and give corosync links on separate networks; " + adviceMeasure,
	Frozen: "look for what stalled {nodes}: swapping, overload, or a snapshot, backup or migration of its virtual machine; " +
		"if such pauses cannot be avoided, raise totem.token above their length",
	Crashed:      "look for a core dump (coredumpctl list corosync) or for who killed it, on {nodes}, and update corosync and knet",
	Stopped:      adviceUnplanned,
	Reboot:       adviceUnplanned,
	PowerOrReset: "check the power supply of {nodes}, the event log of the BMC or hypervisor, and /var/crash for a kernel panic",
	Watchdog: "sbd and Proxmox VE's HA reset a node that loses quorum or its disk, or hangs: see the incident before this one, " +
		"or the end of that boot's journal on {nodes}",
	Fenced:  "stonith_admin --history '*' shows who asked for it; if a resource failed to stop, repair that resource",
	Arbiter: "check corosync-qnetd on the arbiter and the network to it; " + problem.ToolCommand("qdevice", "status") + " shows how it is now",
	Config: problem.ToolCommand("conf", "check") + " finds mistakes; " + problem.ToolCommand("conf", "sync") +
		" gives all nodes the same file and key",
	Operation: "nothing, if that was planned",
	Unknown:   "ask again when the log of {nodes} can be read, or see the event log of the BMC or hypervisor",
}

// CanRecur reports whether the incident has a cause that stays when its effect has gone, such as a bad cable.
func (i Incident) CanRecur() bool {
	return !i.Ongoing && !slices.Contains([]Cause{Stopped, Reboot, Config, Operation}, i.Cause)
}

// IsLastingFault reports whether an incident is still going on, and nobody has asked for it.
func IsLastingFault(i Incident) bool {
	return i.Ongoing && !slices.Contains([]Cause{Stopped, Reboot, Operation}, i.Cause)
}

// CompleteCommands writes out the commands in all remedies.
func (h *History) CompleteCommands(complete problem.CompleteCommand) {
	for i := range h.Incidents {
		h.Incidents[i].Remedy = problem.CompleteCommands(h.Incidents[i].Remedy, complete)
	}
	for i := range h.Gaps {
		h.Gaps[i].Remedy = problem.CompleteCommands(h.Gaps[i].Remedy, complete)
	}
}
