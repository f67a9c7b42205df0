package events

import (
	"regexp"
	"slices"
	"time"

	"clusterctl/cluster/node/op"
)

// These match the command in the journal of a drill. That is a stored format: see package drill.
var (
	drillCommand = regexp.MustCompile(` drill (?:.* )?(?:node|link|arbiter|split)(?: |$)`)
	drillTime    = regexp.MustCompile(` --for[ =]([\w.]+)`)
)

// faultEnd returns until when the fault of a drill lasts. The operation only begins the fault.
func (a *analysis) faultEnd(o *finding) time.Time {
	lasts := time.Minute
	if found := drillTime.FindStringSubmatch(o.command); found != nil {
		lasts, _ = time.ParseDuration(found[1])
	}
	end := o.end.Add(op.DrillLead + min(lasts, op.LongestDrill))
	for _, other := range a.ops {
		if other.start.After(o.start) && other.command == op.EndDrill {
			end = earlier(end, other.end)
		}
	}
	return end.Add(slack)
}

// withDrills puts the failures that a drill can cause down to the drill during which they began.
func (a *analysis) withDrills(all []*finding) []*finding {
	for _, o := range slices.Backward(a.ops) { // a reboot may have ended an earlier drill before its time
		if !drillCommand.MatchString(o.command) || len(o.effects) > 0 { // it was rolled back, or not finished
			continue
		}
		drill, end, count := new(*o), a.faultEnd(o), len(all)
		all = slices.DeleteFunc(all, func(f *finding) bool {
			isOfDrill := f.isFenced || slices.Contains([]Cause{LinkDown, Network, Fenced, Watchdog, Arbiter}, f.cause)
			if !isOfDrill || f.cause == Operation || f.start.Before(o.start) || f.start.After(end) {
				return false
			}
			drill.addEffect(f.sentence())
			drill.absorb(f)
			return true
		})
		if len(all) < count {
			all = append(all, drill)
		}
	}
	return all
}
