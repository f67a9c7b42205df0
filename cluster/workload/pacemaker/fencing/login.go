package fencing

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

const (
	// A login may take so many seconds, unless --tool-timeout is given. A cloud is slow to list its machines.
	quickLimit, otherLimit = 10, 20
	// freshMonitor is the longest interval of a monitor that counts as evidence.
	freshMonitor = 5 * time.Minute
)

// login is one run of an agent with a harmless action.
type login struct {
	member, action string
	question       question
	result         loginResult
	list           string
	isPlugCheck    bool // an earlier login has succeeded, so a refusal is about the plug
}

type loginResult int

const (
	wasNotRun loginResult = iota
	succeeded
	foundOff // it has succeeded, and the plug is off
	wasRefused
	wasSpared // not tried after a refusal at the same address, since the account might be locked
	timedOut
)

func (l *login) hasList() bool { return l.result == succeeded && strings.HasPrefix(l.action, "list") }

// LogIn lets each device for the targets log in once, all in parallel. It runs the agents itself: the fencer would repeat a
// failed login, and would hold up real fencing behind one that hangs. Then it asks for the status of each plug that a
// device has not listed.
func (s *Survey) LogIn(ctx context.Context, targets []string) {
	s.testsLogins = true
	if s.checkIdle().outcome != works {
		return
	}
	queues := loginQueues{}
	for _, d := range s.devices {
		for _, served := range d.groupTargets() {
			if l := s.planLogin(d, served, targets); l != nil {
				s.enqueue(queues, d, served[0], l)
				for _, target := range served {
					d.logins[target] = l
				}
			}
		}
	}
	s.runLogins(ctx, queues)

	for _, d := range s.devices {
		for _, target := range d.targets {
			if slices.Contains(targets, target) && d.needsPlugCheck(target) {
				l := &login{member: d.logins[target].member, action: "status", question: d.loginQuestion("status", target), isPlugCheck: true}
				s.enqueue(queues, d, target, l)
				d.plugChecks[target] = l
			}
		}
	}
	s.runLogins(ctx, queues)
}

// groupTargets returns the targets that share a login: those at one address, unless the agent cannot list them.
func (d *device) groupTargets() [][]string {
	if d.hasFragileList() && d.hostCheck() == staticList {
		return slices.Collect(slices.Chunk(d.targets, 1))
	}

	byAddress := map[string][]string{}
	for _, target := range d.targets {
		byAddress[d.addressFor(target)] = append(byAddress[d.addressFor(target)], target)
	}
	return slices.Collect(maps.Values(byAddress))
}

// hasFragileList reports whether the action list may fail on a sound device: that of fence_vmware_rest in a large vCenter,
// and that of fence_gce without a zone. Such a failure looks like a wrong password, after which no login may follow.
func (d *device) hasFragileList() bool {
	return d.Agent == "fence_vmware_rest" || d.Agent == "fence_gce" && !d.has("zone")
}

// loginQueues has the logins that must not run at the same time, by their endpoint.
type loginQueues map[[4]string][]*login

func (s *Survey) enqueue(queues loginQueues, d *device, target string, l *login) {
	key := [4]string{d.ID}
	if d.kind == pdu || d.kind == bmc || d.kind == other { // it may have only one session
		key = s.endpointOf(d, target)
	}
	queues[key] = append(queues[key], l)
}

// runLogins empties the queues.
func (s *Survey) runLogins(ctx context.Context, queues loginQueues) {
	for len(queues) > 0 {
		s.runFirstLogins(ctx, queues)
	}
}

// runFirstLogins takes one login from each queue. A timeout counts for the whole queue, and a refusal ends it.
func (s *Survey) runFirstLogins(ctx context.Context, queues loginQueues) {
	questions := map[string][]question{}
	for _, queue := range queues {
		questions[queue[0].member] = append(questions[queue[0].member], queue[0].question)
	}
	s.collect(ctx, questions)
	for key, queue := range queues {
		first, rest := queue[0], queue[1:]
		if s.readResult(first); first.result == timedOut {
			for _, l := range rest {
				l.member, l.result = first.member, timedOut
			}
			rest = nil
		} else if first.result == wasRefused && !first.isPlugCheck {
			for _, l := range rest {
				l.result = wasSpared
			}
			rest = nil
		}
		if queues[key] = rest; len(rest) == 0 {
			delete(queues, key)
		}
	}
}

func (s *Survey) readResult(l *login) {
	answer, hasAnswered := s.answers[l.member][l.question]
	list, err := answer.Text()
	switch {
	case err == nil:
		l.result, l.list = succeeded, list
	case !hasAnswered, exitedWith(answer, 125):
		l.result = wasNotRun
	case exitedWith(answer, 124, 137):
		l.result = timedOut
	case exitedWith(answer, 2) && l.action == "status":
		l.result = foundOff
	default:
		l.result = wasRefused
	}
}

// checkIdle finds a fencing that is pending. A login might then take the only session of a device.
func (s *Survey) checkIdle() finding {
	remedy := howto.Join(howto.Step("Try again after fencing has completed"),
		howto.Step("To see pending fencing actions, run this on any node", howto.OnAny("stonith_admin --history '*' --verbose")))
	answer, wasAsked := s.answers[s.cluster.Contact]["pending"]
	pending, err := answer.Text()
	switch {
	case pending != "", slices.ContainsFunc(s.state.FenceEvents, func(e crm.FenceEvent) bool { return e.Status == "pending" }),
		slices.ContainsFunc(s.state.Nodes, func(n crm.Node) bool { return n.Unclean }):
		return found(isUnknown, remedy, "the fence devices were not tested because a fencing action is pending")
	case wasAsked && err != nil:
		return found(isUnknown, remedy,
			"cannot tell whether a fencing action is pending: stonith_admin failed on %s: %v", s.cluster.Contact, err)
	}
	return finding{}
}

// planLogin returns nil if a login for the served nodes is needless or impossible.
func (s *Survey) planLogin(d *device, served, asked []string) *login {
	isAsked := func(name string) bool { return slices.Contains(asked, name) }
	users := lists.Filter(d.users, func(user string) bool {
		return !slices.Equal(served, []string{user}) && s.checkUser(d, user, served[0], nil).outcome == works
	})
	action := d.harmlessAction(len(served))
	if action == "" || len(users) == 0 || !slices.ContainsFunc(served, isAsked) || s.hasFailed(d) || d.exposesSecret() {
		return nil
	}
	monitors := func(user string) bool { return s.isMonitoredOn(d, user) }
	if d.kind == bmc && slices.ContainsFunc(users, monitors) {
		return nil
	}
	// The best member survives the failure, and has not logged in to start the device.
	rank := func(user string) (rank int) {
		if isAsked(user) {
			rank += 2
		}
		if slices.ContainsFunc(s.instancesOf(d), func(r crm.Resource) bool { return r.RunsOn(user) }) {
			rank++
		}
		return rank
	}
	member := slices.MinFunc(users, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	if action == "monitor" && monitors(member) {
		return nil
	}
	return &login{member: member, action: action, question: d.loginQuestion(action, served[0])}
}

// exposesSecret reports whether the agent would put a secret on the command line of its tool. Only a monitor is evidence then.
func (d *device) exposesSecret() bool {
	secrets := strings.Fields("community passwd password passwd_script password_script snmp_priv_passwd snmp_priv_passwd_script")
	passesSecrets := d.tool == "snmpset" || d.Agent == "fence_vmware"
	return d.has("hexadecimal_kg") || passesSecrets && slices.ContainsFunc(secrets, d.has)
}

// harmlessAction returns the action that proves the most in one login, or "". The device's own pcmk_*_action is never used.
func (d *device) harmlessAction(targets int) string {
	choices := []string{"monitor"}
	needsList := d.hostCheck() == dynamicList && len(d.pluginHosts()) == 0
	switch {
	case d.kind == crashDump, d.kind == heuristic, d.kind == unreliable:
		return ""
	case d.kind == reservation, d.isPlugin() && !needsList && d.kind != poisonPill:
	case d.kind == poisonPill: // the other actions fail if one of three disks is gone
		choices = []string{"list"}
	case d.kind == bmc, targets == 1 && !needsList && (d.takes("port") || d.takes("plug")):
		choices = []string{"status", "list", "monitor"}
	default:
		choices = []string{"list-status", "list", "monitor"}
	}

	// With network-fencing, the monitor of fence_azure_arm unfences machines and starts them.
	mayMonitor := d.Agent != "fence_azure_arm"
	isUsable := func(action string) bool { return d.can(action) && (action != "monitor" || mayMonitor) }
	if i := slices.IndexFunc(choices, isUsable); i >= 0 {
		return choices[i]
	}
	if mayMonitor && !d.has("pcmk_monitor_action") { // Pacemaker runs it at each start, declared or not
		return "monitor"
	}
	return ""
}

var plainName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

// isPassedOn reports whether a login gets a parameter. Old agents take option and operation for the action.
// runonfail is a command that fence_gce runs if any action fails.
func isPassedOn(name string) bool {
	withheld := strings.Fields("action option operation delay separator nodename runonfail " + logParameters)
	return plainName.MatchString(name) && !strings.HasPrefix(name, "pcmk_") && !containsFold(withheld, strings.ReplaceAll(name, "-", "_"))
}

func (d *device) loginQuestion(action, target string) question {
	limit, agent, tool := otherLimit, d.Agent, ""
	var input []string
	if d.isQuick() {
		limit = quickLimit
	}
	if d.isPlugin() {
		agent, input = "fence_legacy", []string{"plugin=" + d.Agent}
	} else if d.tool == ipmitool {
		tool = d.toolPath()
	}
	for _, p := range d.Parameters {
		if isPassedOn(p.Name) {
			input = append(input, p.Name+"@"+p.ID)
		}
	}
	if d.Agent == "external/ipmi" && cmp.Or(d.get("passwd_method"), "param") == "param" { // that puts the password on a command line
		input = append(input, "passwd_method=env")
	}
	if action == "status" {
		input = append(input, "nodename="+target)
		if name := d.plugParameter(); name != "none" && isPassedOn(name) && d.fixedPlug() == "" {
			input = append(input, name+"="+d.plugOf(target))
		}
	}
	return ask(append([]string{"login", strconv.Itoa(limit), action, agent, d.ID, tool}, input...)...)
}

func (s *Survey) instancesOf(d *device) []crm.Resource {
	var all []crm.Resource
	for _, r := range s.state.Resources {
		if id, _, _ := strings.Cut(r.ID, ":"); id == d.ID {
			all = append(all, r)
		}
	}
	return all
}

// hasFailed reports whether the device has failed, and works on no node. One more login might lock its account.
func (s *Survey) hasFailed(d *device) bool {
	instances := s.instancesOf(d)
	hasFailure := slices.ContainsFunc(s.state.Failures, func(f crm.Failure) bool { return f.Resource == d.ID }) ||
		slices.ContainsFunc(instances, func(r crm.Resource) bool { return r.Failed })
	return hasFailure && !slices.ContainsFunc(instances, func(r crm.Resource) bool { return r.IsActive() && !r.Failed })
}

// isMonitoredOn reports whether a recurring monitor has logged in from a member in the last few minutes.
func (s *Survey) isMonitoredOn(d *device, member string) bool {
	logsIn := slices.Contains([]string{"", "monitor", "status", "list"}, d.get("pcmk_monitor_action"))
	isHealthy := func(r crm.Resource) bool { return r.RunsOn(member) && r.Managed && !r.Failed && r.Role == "Started" }
	hasFailed := func(f crm.Failure) bool { return f.Resource == d.ID && f.Node == member }
	return logsIn && d.Monitor > 0 && d.Monitor <= freshMonitor &&
		slices.ContainsFunc(s.instancesOf(d), isHealthy) && !slices.ContainsFunc(s.state.Failures, hasFailed)
}
