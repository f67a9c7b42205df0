package fencing

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Loss is a node that the survivors have to fence.
type Loss struct {
	Target       string
	ListedName   string // its name in the nodelist
	Survivors    []string
	IsUnpowered  bool
	CutAddresses []string // the survivors' addresses on networks that have failed
}

// Result is how a fencing ends. If that is not known, it is taken to succeed.
type Result struct {
	IsFenced    bool
	StaysOff    bool
	Least, Most time.Duration
}

// outcome is what an attempt to fence comes to. The later ones are worse.
type outcome int

const (
	works     outcome = iota
	isUnknown         // it may fail
	mayMisfire
	fails    // the fencer tries the next device or level
	misfires // the fencer reports success, though the node may still run
)

// finding is an outcome with its cause. The zero value means that nothing is wrong.
type finding struct {
	outcome outcome
	reason  string
	remedy  howto.Remedy
}

func found(o outcome, remedy howto.Remedy, format string, args ...any) finding {
	return finding{o, fmt.Sprintf(format, args...), remedy}
}

func worst(all ...finding) finding {
	return slices.MaxFunc(all, func(a, b finding) int { return cmp.Compare(a.outcome, b.outcome) })
}

// attempt is the use of a device, of a level, or of all that there are.
type attempt struct {
	finding
	least, most    time.Duration
	cuts, staysOff bool
}

// trial is the forecast of one loss. It notes in basis what it rests on.
type trial struct {
	*Survey
	Loss
	basis *risk.Effects
}

// Forecast adds the risks of a fencing, and what was checked. It asks nobody.
func (s *Survey) Forecast(e *risk.Effects, loss Loss) Result {
	a := trial{s, loss, e}.fence()
	result := Result{a.outcome < fails, a.staysOff, a.least, a.most}
	if result.IsFenced {
		s.addUnread(e, loss.Target)
	}
	e.AddUntested("actual fencing")
	others := lists.Filter(s.members, func(member string) bool { return member != loss.Target })
	crash := trial{s, Loss{Target: loss.Target, ListedName: loss.ListedName, Survivors: others}, &risk.Effects{}}
	broken := crash.findBrokenDevices()
	if a.outcome == works {
		e.Flaws = append(e.Flaws, broken...)
		return result
	}
	risk := risk.Risk{Code: problem.CodeCannotFence, Subject: loss.ListedName, Node: loss.ListedName}
	powered := trial{s, loss, crash.basis}
	powered.IsUnpowered = false
	if plain := crash.fence(); plain.outcome >= a.outcome { // a crash of this node alone ends no better, so that is the cause
		a, risk.IsFault = plain, plain.outcome >= fails
	} else if len(broken) == 0 && powered.fence().outcome < a.outcome {
		risk.Code = problem.CodePowerLoss
	}
	risk.Message, risk.Remedy = loss.ListedName+" cannot be fenced: "+a.reason, a.remedy
	if risk.IsUnknown = a.outcome < fails; risk.IsUnknown {
		risk.Message = fmt.Sprintf("cannot tell whether %s can be fenced: %s", loss.ListedName, a.reason)
	}
	e.AddRisk(risk)
	if a.outcome == misfires {
		e.AddHarm(a.remedy, "split brain: fencing may be reported as successful while %s is still running", loss.ListedName)
	}
	return result
}

// findBrokenDevices returns the target's devices that cannot be used, whether or not another one steps in.
func (t trial) findBrokenDevices() []risk.Risk {
	var risks []risk.Risk
	devices := t.devicesFor(t.Target)
	for _, d := range devices {
		isOtherHost := func(twin *device) bool { return twin != d && twin.Agent == d.Agent && d.kind == other } // only one has the VM
		if f := t.checkAccess(d); f.outcome == fails && !slices.ContainsFunc(devices, isOtherHost) {
			risks = append(risks, risk.Risk{
				Code: problem.CodeCannotFence, Subject: t.ListedName, Node: t.ListedName, IsFault: true,
				Message: fmt.Sprintf("one of the fence devices for %s is not working: %s", t.ListedName, f.reason), Remedy: f.remedy,
			})
		}
	}
	return risks
}

func (s *Survey) addUnread(e *risk.Effects, target string) {
	risks := unreadProperties(s.config)
	for _, d := range s.devicesFor(target) {
		risks = append(risks, d.unread()...)
	}
	for _, r := range risks {
		e.AddRisk(r)
	}
}

// topologiesOf returns the levels for a node. Those for its name take precedence. If several patterns or attributes match,
// the fencer follows any one of them (find_topology_for_host in fenced_remote.c).
func (s *Survey) topologiesOf(target string) (all [][]crm.FenceLevel, err error) {
	for _, l := range s.config.Levels {
		matches := strings.EqualFold(l.Name, target) || l.Attribute != "" && s.config.NodeAttributes[target].Get(l.Attribute) == l.Value
		if l.Pattern != "" {
			pattern, patternErr := regexp.CompilePOSIX(l.Pattern)
			matches, err = patternErr == nil && pattern.MatchString(target), cmp.Or(err, patternErr)
		}
		if !matches {
			continue
		}
		i := slices.IndexFunc(all, func(levels []crm.FenceLevel) bool { return levels[0].FenceTarget == l.FenceTarget })
		if i < 0 {
			all = append(all, []crm.FenceLevel{l})
		} else if last := &all[i][len(all[i])-1]; last.Index == l.Index {
			last.Devices = slices.Concat(last.Devices, l.Devices)
		} else {
			all[i] = append(all[i], l)
		}
	}
	if i := slices.IndexFunc(all, func(levels []crm.FenceLevel) bool { return levels[0].Name == target }); i >= 0 {
		return all[i : i+1], nil
	}
	return all, err
}

func (t trial) fence() attempt {
	if t.err != nil {
		return attempt{finding: found(isUnknown,
			howto.Step("Check that cibadmin works on "+t.cluster.Contact, howto.On(t.cluster.Contact, "cibadmin --query")),
			"failed to read the CIB on %s: %v", t.cluster.Contact, t.err)}
	}
	t.basis.AddChecked("fencing levels")
	topologies, err := t.topologiesOf(t.Target)
	if err != nil {
		return attempt{finding: found(isUnknown, howto.Step("Rewrite the pattern as a POSIX extended regular expression"),
			"invalid target-pattern in a fencing level: %v", err)}
	}
	if len(topologies) == 0 {
		return t.tryAnyDevice()
	}
	a := t.tryLevels(topologies[0])
	for _, levels := range topologies[1:] {
		if b := t.tryLevels(levels); (a.outcome < fails) != (b.outcome < fails) {
			a.finding = found(isUnknown, howto.Step("Define fencing levels that target "+t.Target+" by name"),
				"the node matches several fencing topologies by pattern or attribute, and Pacemaker uses only one of them: %s",
				worst(a.finding, b.finding).reason)
		} else {
			a.finding = worst(a.finding, b.finding)
		}
	}
	return a
}

func (t trial) tryLevels(levels []crm.FenceLevel) attempt {
	var attempts []attempt
	for _, level := range levels {
		a := t.tryTogether(level.Devices)
		a.reason = fmt.Sprintf("at fencing level %d, %s", level.Index, a.reason)
		attempts = append(attempts, a)
	}
	return inTurn(attempts)
}

// inTurn makes attempts until one reports success. There is at least one.
func inTurn(attempts []attempt) attempt {
	var least, most time.Duration
	var reasons []string
	var uncertain *attempt
	for _, a := range attempts {
		least, most = least+a.least, most+a.most
		a.least, a.most = least, most
		switch a.outcome {
		case works, mayMisfire, misfires:
			return a
		case isUnknown:
			uncertain = cmp.Or(uncertain, &a)
		case fails:
			reasons = append(reasons, a.reason)
		}
	}
	return *cmp.Or(uncertain, &attempt{finding: finding{fails, strings.Join(reasons, "; "), attempts[len(attempts)-1].remedy}})
}

// tryAnyDevice fences a node without levels. The order of the devices is not defined.
func (t trial) tryAnyDevice() attempt {
	var attempts []attempt
	for _, d := range t.devicesFor(t.Target) {
		a := t.tryTogether([]string{d.ID})
		if a.outcome == misfires || a.outcome == mayMisfire {
			return a
		}
		attempts = append(attempts, a)
	}
	switch {
	case len(attempts) == 0 && t.reliesOnWatchdog():
		return t.tryWatchdog()
	case len(attempts) == 0:
		return attempt{finding: found(fails, t.howToAddDevice(), "none of the surviving nodes has a fence device for this node")}
	}
	a := inTurn(attempts)
	if last := t.tryWatchdog(); a.outcome == fails && last.outcome == works {
		last.finding = found(isUnknown, howto.Step("Define fencing levels for "+t.Target+", with the watchdog device as the last level"),
			"%s; no fencing levels are defined, so Pacemaker will not fall back to the watchdog if fencing times out", a.reason)
		return last
	}
	return a
}

func (t trial) howToAddDevice() howto.Remedy {
	// The fencer of 3.0.0 ignores the devices if its own node was not in the CIB when they last changed.
	if i := slices.IndexFunc(t.devices, func(d *device) bool { return d.isFor(t.Target) }); i >= 0 && t.state.IsAtLeast(3, 0) {
		return howto.Join(howto.Step("Enable "+t.devices[i].ID+" and allow it to run on the other nodes"),
			howto.If("If stonith_admin --list-registered still does not show the device on those nodes, restart Pacemaker on them"))
	}
	return howto.Join(howto.Step("Configure a fence device for "+t.Target+" that the other nodes are allowed to run"),
		howto.Or("Alternatively, add "+t.Target+" to the pcmk_host_list or pcmk_host_map of an existing device"))
}

// tryTogether uses the devices of a level, which must all succeed. For a reboot, several are all switched off, and then on.
func (t trial) tryTogether(ids []string) (all attempt) {
	action := "reboot"
	if wanted := cmp.Or(t.property("action"), action); wanted != action || len(ids) > 1 {
		action = "off"
	}
	switchesOn := false
	for _, id := range ids {
		a := t.tryDevice(id, action)
		all.least, all.most = all.least+a.least, all.most+a.most
		if a.outcome == fails {
			all.finding = a.finding
			return all
		}
		all.finding, all.cuts, all.staysOff = worst(all.finding, a.finding), all.cuts || a.cuts, all.staysOff || a.staysOff
		if d := t.device(id); d != nil && d.actionFor(action) == "on" {
			switchesOn = true
		}
	}
	if !all.cuts {
		all.finding = found(misfires, howto.Step("Add a device whose action is reboot or off to the same fencing level"),
			"%s would report success without actually fencing the node", problem.AndList(ids))
	}
	all.finding, all.staysOff = worst(all.finding, t.checkPowerCords(ids)), all.staysOff && !switchesOn
	return all
}

// property returns fencing-NAME, which replaces stonith-NAME in Pacemaker 3.0.2.
func (s *Survey) property(name string) string {
	if !s.state.IsAtLeast(3, 0) || s.state.Version == "3.0.0" || s.state.Version == "3.0.1" {
		return s.config.Properties.Get("stonith-" + name)
	}
	return s.config.Properties.Get("fencing-"+name, "stonith-"+name)
}
