package doctor_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/test/clustertest"
)

func TestFixRestoresTheServicesOfAGoodBoot(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	v := w.ExaminedView(t)
	v.Node("n2").Facts.ServiceFaults = []node.ServiceFault{
		{Unit: "pvestatd", State: node.ServiceSuspended},
		{Unit: "pvescheduler", State: node.ServiceFailed},
		{Unit: "spiceproxy", State: node.ServiceMasked},
		{Unit: "pveproxy", State: node.ServiceStuck},
	}
	if !status.New(v).Problems.HasCode(problem.CodeUnusable, "n2") {
		t.Error("status finds nothing")
	}

	ops := firstFix(t, w, v)
	if want := []op.Op{op.RestoreService("pvestatd"), op.RestoreService("pvescheduler")}; !slices.Equal(ops, want) {
		t.Errorf("the plan has %v, want %v", ops, want)
	}
}

// firstFix returns the operations with which --fix begins.
func firstFix(t *testing.T, w *clustertest.World, v *view.View) (ops []op.Op) {
	t.Helper()
	causes := doctor.Diagnose(v)
	fixes := doctor.ForOutput(doctor.PlanRepair(t.Context(), v, w.Nodes(), causes).Fixes(v, causes), nil)
	i := slices.IndexFunc(fixes, func(c doctor.Cause) bool { return c.Fixable() })
	if i < 0 {
		return nil
	}
	p, err := doctor.PlanFix(t.Context(), &fixes[i], v, w.Nodes())
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range p.Steps {
		ops = append(ops, step.Do.Ops...)
	}
	return ops
}

func TestFixUnmasksAUnitBeforeItPlansItsStart(t *testing.T) {
	for unit, check := range map[string]finding.Check{"corosync": finding.Corosync, "pve-cluster": finding.Pmxcfs, "pve-ha-lrm": finding.Services} {
		w := clustertest.WithPVE(t, 3, 3)
		w.Trouble = nil
		w.Machine("n2").Stop(unit)
		w.Settle()
		v := w.ExaminedView(t)
		v.Node("n1").Facts.Units[unit] = node.Unit{Loaded: true, Active: "active"}
		v.Node("n2").Facts.Units[unit] = node.Unit{Masked: true, Active: "inactive"}

		if c := clustertest.Diagnose(v); len(c) == 0 || c[0].Check != check.String() || c[0].Node != "n2" || len(status.New(v).Problems) == 0 {
			t.Errorf("%s: got\n%s", unit, clustertest.Describe(c))
		}
		if ops := firstFix(t, w, v); !slices.Equal(ops, []op.Op{op.RestoreService(unit)}) {
			t.Errorf("%s: the plan has %v", unit, ops)
		}
	}
}

func TestFixResumesOnlyACorosyncThatCanRejoin(t *testing.T) {
	for _, hasOldKey := range []bool{false, true} {
		w := clustertest.Running(t, 3, 3, nil)
		v := w.ExaminedView(t)
		f := v.Node("n3").Facts
		f.ServiceFaults = []node.ServiceFault{{Unit: "corosync", State: node.ServiceSuspended}}
		f.Runtime = &node.Runtime{Err: errors.New("no answer")}
		if hasOldKey {
			f.Key.Hash = "old"
		}

		causes := clustertest.Diagnose(v)
		i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeHung })
		if i < 0 || causes[i].Fixable() == hasOldKey {
			t.Errorf("old key %v: got\n%s", hasOldKey, clustertest.Describe(causes))
		}
		if !hasOldKey && !slices.Equal(firstFix(t, w, v), []op.Op{op.RestoreService("corosync")}) {
			t.Errorf("the plan has %v", firstFix(t, w, v))
		}
	}
}

func TestFixLetsNoCorosyncRunThatCouldHaveAQuorumOfItsOwn(t *testing.T) {
	suspend := func(f *node.Facts) {
		f.ServiceFaults = []node.ServiceFault{{Unit: "corosync", State: node.ServiceSuspended}}
		f.Runtime = &node.Runtime{Err: errors.New("no answer")}
	}
	for name, harm := range map[string]func(*node.Facts){
		"suspended": suspend,
		"suspended and masked": func(f *node.Facts) {
			suspend(f)
			f.Units["corosync"] = node.Unit{Masked: true, Active: "active"}
		},
		"masked with another key": func(f *node.Facts) {
			f.Units["corosync"], f.Runtime, f.Key.Hash = node.Unit{Masked: true, Active: "inactive"}, nil, "old"
		},
	} {
		v := clustertest.Running(t, 2, 2, nil).ExaminedView(t)
		if !v.Conf.Config().Quorum.TwoNode {
			t.Fatal("the pair lacks two_node")
		}
		harm(v.Node("n2").Facts)

		releases := lists.Filter(clustertest.Diagnose(v), func(c doctor.Cause) bool {
			return c.Code == problem.CodeHung || c.Code == problem.CodeMasked
		})
		if len(releases) == 0 || slices.ContainsFunc(releases, func(c doctor.Cause) bool { return c.Fixable() || c.Command != "" }) {
			t.Errorf("%s: got\n%s", name, clustertest.Describe(releases))
		}
		for _, p := range status.New(v).Problems {
			if (p.Code == problem.CodeHung || p.Code == problem.CodeMasked) && len(p.Remedy.UsualWay()) > 0 {
				t.Errorf("%s: status advises without a condition: %s", name, p.Remedy)
			}
		}
	}
}

func TestFixDoesNotStartADamagedCorosync(t *testing.T) {
	for _, tt := range []struct {
		os, state            string
		isMissing, isStarted bool
	}{
		{os: "Debian GNU/Linux 13", state: "failed"},
		{os: "unheard of", state: "failed"},
		{os: "Debian GNU/Linux 13", state: "inactive", isMissing: true},
		{os: "Debian GNU/Linux 13", state: "inactive", isStarted: true}, // the file may have been edited on purpose
	} {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Machine("n2").Stop("corosync")
		w.Settle()
		v := w.ExaminedView(t)
		f := v.Node("n2").Facts
		f.OS, f.Units["corosync"] = tt.os, node.Unit{Loaded: true, Enabled: true, Active: tt.state}
		damaged := node.DamagedFile{Path: "/usr/sbin/corosync", Package: "corosync", IsEssential: true, IsMissing: tt.isMissing}
		f.Symptoms.UnitFiles = map[string]node.UnitFiles{"corosync": {Damaged: []node.DamagedFile{damaged}}}

		if ops := firstFix(t, w, v); len(ops) > 0 != tt.isStarted {
			t.Errorf("%+v: the plan has %v", tt, ops)
		}
	}
}

func TestEvidenceLeavesOutWhatOnlyFollowsFromTheFault(t *testing.T) {
	const cause = "Can't locate Net/LDAP/Constant.pm in @INC"
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	healthy := node.UnitFiles{IsActive: true, Hashes: map[string]string{"/usr/sbin/qmeventd": "1", "/etc/qmeventd.conf": "2"}}
	v.Node("n1").Facts.Symptoms.UnitFiles = map[string]node.UnitFiles{"qmeventd": healthy}

	f := v.Node("n2").Facts
	f.ServiceFaults = []node.ServiceFault{{Unit: "pvestatd", State: node.ServiceFailed}, {Unit: "qmeventd", State: node.ServiceMasked}}
	f.Symptoms.UnitFiles = map[string]node.UnitFiles{"qmeventd": {Hashes: map[string]string{"/etc/qmeventd.conf": "2"}}}
	log := []node.LogLine{{Text: cause}}
	for _, module := range []string{"LDAP.pm", "AD.pm"} {
		log = append(log, node.LogLine{Text: "BEGIN failed--compilation aborted at " + module}, node.LogLine{Text: "Compilation failed in require at " + module})
	}
	f.Symptoms.UnitLogs = map[string][]node.LogLine{"pvestatd": log}

	var evidence []string
	for _, c := range clustertest.Diagnose(v) {
		evidence = append(evidence, c.Evidence...)
	}
	if len(evidence) != 1 || !strings.Contains(evidence[0], cause) {
		t.Errorf("got %q", evidence)
	}
}

func TestADamagedProgramNeedsAReinstallation(t *testing.T) {
	for _, isEssential := range []bool{true, false} {
		v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
		f := v.Node("n2").Facts
		f.OS, f.ServiceFaults = "Debian GNU/Linux 13", []node.ServiceFault{{Unit: "pvestatd", State: node.ServiceFailed}}
		f.Symptoms.UnitFiles = map[string]node.UnitFiles{
			"pvestatd": {Damaged: []node.DamagedFile{{Path: "/usr/bin/x", Package: "pve-manager", IsEssential: isEssential}}},
		}

		c := clustertest.Diagnose(v)[0]
		if c.Fixable() == isEssential || len(c.Evidence) != 1 || c.Steps.Commands()[0].Script() != "apt-get install --reinstall pve-manager" {
			t.Errorf("essential %v: got %s", isEssential, clustertest.Describe([]doctor.Cause{c}))
		}
	}
}

func TestAServiceThatAllNodesMaskIsNotWanted(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).View(t)
	for _, f := range v.ReachedFacts() {
		f.ServiceFaults = []node.ServiceFault{{Unit: "spiceproxy", State: node.ServiceMasked}}
	}
	if ps := status.New(v).Problems; len(ps) > 0 {
		t.Errorf("got %v", ps)
	}
}

func TestAFailedServiceExplainsItself(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	v.Node("n1").Facts.Symptoms.UnitFiles = map[string]node.UnitFiles{
		"pvestatd": {IsActive: true, Hashes: map[string]string{"/usr/bin/pvestatd": "a", "/lib/pvestatd.service": "b"}},
	}
	f, now := v.Node("n2").Facts, time.Unix(1e9, 0)
	f.ServiceFaults = []node.ServiceFault{{Unit: "pvestatd", State: node.ServiceFailed}}
	f.Symptoms.UnitFiles = map[string]node.UnitFiles{
		"pvestatd": {Hashes: map[string]string{"/usr/bin/pvestatd": "other", "/lib/pvestatd.service": "b"}},
	}
	f.Symptoms.UnitLogs = map[string][]node.LogLine{"pvestatd": {
		{At: now.Add(-time.Hour), Text: "an error of long ago"},
		{At: now, Text: "unable to open the socket"},
		{At: now, Text: "unable to open the socket"},
		{At: now, Text: "pvestatd.service: Failed with result 'exit-code'.", IsFromSystemd: true},
	}}

	c := clustertest.Diagnose(v)[0]
	if c.Check != finding.Services.String() || len(c.Evidence) != 2 ||
		!strings.HasSuffix(c.Evidence[0], "unable to open the socket") || !strings.HasPrefix(c.Evidence[1], "/usr/bin/pvestatd ") {
		t.Errorf("got %s", clustertest.Describe([]doctor.Cause{c}))
	}
}

// withResources returns a sound cluster whose Pacemaker has one resource that runs and one that does not, after a change.
func withResources(t *testing.T, change func(*crm.State)) *view.View {
	t.Helper()
	v := clustertest.Running(t, 2, 2, nil).View(t)
	state := &crm.State{
		DC:    "n1",
		Nodes: []crm.Node{{Name: "n1", ID: "1", Online: true}, {Name: "n2", ID: "2", Online: true}},
		Resources: []crm.Resource{
			{ID: "web", Role: "Started", Nodes: []string{"n1"}, Managed: true},
			{ID: "db", Role: "Stopped", Managed: true},
		},
	}
	change(state)
	for _, f := range v.ReachedFacts() {
		f.Units["pacemaker"], f.Pacemaker = node.Unit{Loaded: true, Enabled: true, Active: "active"}, state
	}
	return v
}

func TestEachResourceMustRunUnlessItIsSwitchedOff(t *testing.T) {
	unmanageAll := func(s *crm.State) { s.Resources[0].Managed, s.Resources[1].Managed = false, false }
	lackingTicket := func(id string) func(*crm.State) {
		return func(s *crm.State) {
			s.LackedTickets, s.Constraints.Tickets = []string{"site"}, []crm.Relation{{Resource: id, Other: "site"}}
		}
	}
	promotable := func(role string) func(*crm.State) {
		return func(s *crm.State) {
			s.Resources[1] = crm.Resource{ID: "db", Parent: "db-clone", Role: role, Nodes: []string{"n2"}, Managed: true, IsPromotable: true}
		}
	}
	for name, c := range map[string]struct {
		change func(*crm.State)
		isDown bool
	}{
		"for no known reason":               {func(*crm.State) {}, true},
		"unmanaged by default":              {unmanageAll, true},
		"in maintenance mode":               {func(s *crm.State) { unmanageAll(s); s.Maintenance = true }, true},
		"stop-all-resources":                {func(s *crm.State) { s.StopsAll = true }, true},
		"disabled":                          {func(s *crm.State) { s.Resources[1].Disabled = true }, false},
		"unmanaged by itself":               {func(s *crm.State) { s.Resources[1].Managed = false }, false},
		"after another that is starting":    {func(s *crm.State) { s.Resources[0].Pending = "Starting" }, false},
		"although only one node is drained": {func(s *crm.State) { s.Nodes[1].Standby = true }, true},
		"pinned to a drained node": {func(s *crm.State) {
			s.Nodes[1].Standby, s.Bans = true, []crm.Ban{{ID: "pin", Resource: "db", Node: "n1", Score: -1000000}}
		}, false},
		"a spare instance":              {func(s *crm.State) { s.Resources[0].ID, s.Resources[1].ID = "ip:0", "ip:1" }, false},
		"without its ticket":            {lackingTicket("db"), false},
		"without the ticket of another": {lackingTicket("mail"), true},
		"after one without its ticket": {func(s *crm.State) {
			lackingTicket("web")(s)
			s.Resources[0].Nodes, s.Constraints.Needs = nil, []crm.Relation{{Resource: "db", Other: "web"}}
		}, false},
		"promotable only on a drained node": {func(s *crm.State) {
			promotable(crm.Unpromoted)(s)
			s.Resources[1].Nodes, s.Nodes[1].Standby = []string{"n1"}, true
			s.Bans = []crm.Ban{{ID: "pin", Resource: "db-clone", Node: "n1", Score: -1000000, IsPromotedOnly: true}}
		}, false},
		"promotable only on a dead node": {func(s *crm.State) {
			promotable(crm.Unpromoted)(s)
			s.Resources[1].Nodes, s.Nodes[1].Online = []string{"n1"}, false
			s.Bans = []crm.Ban{{ID: "pin", Resource: "db-clone", Node: "n1", Score: -1000000, IsPromotedOnly: true}}
		}, true},
		"not promoted":                {promotable(crm.Unpromoted), true},
		"promoted":                    {promotable(crm.Promoted), false},
		"running in maintenance mode": {func(s *crm.State) { unmanageAll(s); s.Maintenance, s.Resources[1].Nodes = true, []string{"n2"} }, false},
	} {
		s := status.New(withResources(t, c.change))
		isListed := slices.ContainsFunc(s.Impact, func(i status.Impact) bool { return i.ID == "db" })
		if s.Problems.HasCode(problem.CodeCannotRun, "") != c.isDown || isListed != c.isDown {
			t.Errorf("%s: the problems are %v, and the impact is %v", name, s.Problems, s.Impact)
		}
	}
}

func TestAPacemakerThatAnswersNowhereIsAnOutage(t *testing.T) {
	for name, change := range map[string]func(*node.Facts){
		"silent": func(f *node.Facts) { f.IsPacemakerSilent = true },
		"stopped": func(f *node.Facts) {
			f.Units["pacemaker"], f.CIB, f.HasStoredResources = node.Unit{Loaded: true, Active: "inactive"}, true, true
			f.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
		},
	} {
		v := withResources(t, func(*crm.State) {})
		for _, f := range v.ReachedFacts() {
			f.Pacemaker = nil
			change(f)
		}
		s := status.New(v)
		if len(s.Problems.Errors()) != 2 || len(s.Impact) != 1 || s.Impact[0].Kind != status.ImpactPacemaker {
			t.Errorf("%s: the problems are %v, and the impact is %v", name, s.Problems, s.Impact)
		}
	}
}

func TestACheckIsUnknownIfOneBelowItFails(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n3").Stop("corosync")
	w.Settle()
	v := w.ExaminedView(t)

	results := doctor.Answers(v, doctor.Diagnose(v))
	for check, want := range map[finding.Check]finding.Answer{
		finding.Files: finding.Yes, finding.Corosync: finding.No, finding.Quorum: finding.Yes, finding.Services: finding.Unknown,
	} {
		if got := results[check].Answer; got != want {
			t.Errorf("%s: got %s, want %s", check, got, want)
		}
	}
}

func TestANodeThatIsBackAfterARecoveryNeedsUndrain(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).View(t)
	v.Node("n1").Facts.PVE.Recovered = []string{"vm:100"}

	ps := status.New(v).Problems
	if len(ps) != 1 || !slices.Equal(ps[0].Remedy.Commands(), []howto.Command{howto.Tool("undrain", "n1")}) {
		t.Errorf("got %v", ps)
	}
}

func TestAPacemakerThatAloneIsDisabledIsNotWanted(t *testing.T) {
	v := clustertest.Running(t, 2, 2, nil).View(t)
	for _, f := range v.ReachedFacts() {
		f.Units["pacemaker"], f.CIB, f.HasStoredResources = node.Unit{Loaded: true, Active: "inactive"}, true, true
	}
	if ps := status.New(v).Problems; len(ps) > 0 {
		t.Errorf("got %v", ps)
	}
}

func TestFixDoesNotStartAGuestThatWasStoppedOnPurpose(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	f := v.Node("n2").Facts
	f.ServiceFaults, f.PVE.StoppedSinceBoot = []node.ServiceFault{{Unit: "pve-guests", State: node.ServiceFailed}}, []string{"100"}

	causes := clustertest.Diagnose(v)
	clustertest.WantCause(t, causes, problem.CodeUnusable, "")
	clustertest.WantNothingFixed(t, causes)
}

func TestTheRepairOfASplitBrainAnnouncesASharedAddress(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	w.Trouble = nil
	w.Machine("n2").Side(1)
	v := w.ExaminedView(t)
	for _, n := range v.Nodes {
		n.Facts.Pacemaker = &crm.State{
			DC: n.Name, Nodes: []crm.Node{{Name: n.Name, ID: n.Name[1:], Online: true}},
			Resources: []crm.Resource{
				{ID: "shared", Agent: "ocf:heartbeat:IPaddr2", Nodes: []string{n.Name}},
				{ID: "only-" + n.Name, Agent: "ocf:heartbeat:IPaddr2", Nodes: []string{n.Name}},
			},
		}
	}

	var announcers []string
	for _, command := range clustertest.Diagnose(v)[0].Steps.Commands() {
		if strings.Contains(command.Script(), "arp_count_refresh") {
			announcers = append(announcers, command.Node())
		}
	}
	if !slices.Equal(announcers, []string{"n1", "n2"}) {
		t.Errorf("got %q", announcers)
	}
}
