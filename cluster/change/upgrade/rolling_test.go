package upgrade_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

var oneUpdate = upgrade.Survey{Updates: []upgrade.Package{{Name: "vim", From: "1", To: "2"}}}

func viewOf(v *view.View) *view.View { return &view.View{Conf: v.Conf, Nodes: v.Nodes} }

func plan(t *testing.T, v *view.View, surveys upgrade.Surveys) (*node.Plan, error) {
	t.Helper()
	spec := upgrade.Spec{All: true}
	chosen, err := upgrade.Choose(spec, v, "upgrade")
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := upgrade.Upgrade(spec, v, chosen, surveys)
	return p, err
}

// nodesWith returns the nodes of the steps that have an operation, in order.
func nodesWith(p *node.Plan, kind op.Kind) []string {
	var names []string
	for _, s := range p.Steps {
		if s.Do.HasOp(kind) {
			names = append(names, s.Do.Nodes...)
		}
	}
	return names
}

func TestThisMachineGoesLastAndNodesWithoutUpdatesAreSkipped(t *testing.T) {
	v := viewOf(clustertest.Running(t, 3, 3, nil).View(t))
	v.Nodes[0].Local = true
	p, err := plan(t, v, upgrade.Surveys{"n1": oneUpdate, "n3": oneUpdate})
	if err != nil {
		t.Fatal(err)
	}
	if got := nodesWith(p, op.KindInstallUpdates); !slices.Equal(got, []string{"n3", "n1"}) || p.Check() != nil {
		t.Errorf("updates %v: %v", got, p.Check())
	}
	if !strings.Contains(p.Notes.Error(), "op resume") {
		t.Errorf("nothing says how to finish: %v", p.Notes)
	}
}

func TestAnUpgradeThatWouldDoHarmIsRefused(t *testing.T) {
	updating := func(p upgrade.Package) upgrade.Survey { return upgrade.Survey{Updates: []upgrade.Package{p}} }
	for name, c := range map[string]struct {
		survey upgrade.Survey
		down   []string
		want   problem.Code
	}{
		"a new major version": {survey: updating(upgrade.Package{Name: "corosync", To: "1:4.0.0-1"}), want: problem.CodeVersion},
		"corosync is removed": {survey: updating(upgrade.Package{Name: "corosync", From: "3.1.7-1"}), want: problem.CodePackages},
		"no vote to spare":    {survey: oneUpdate, down: []string{"n3"}, want: problem.CodeQuorum},
	} {
		w := clustertest.Running(t, 3, 3, nil)
		for _, name := range c.down {
			w.Machine(name).Stop("corosync")
		}
		if _, err := plan(t, viewOf(w.View(t)), upgrade.Surveys{"n1": c.survey}); !problem.ProblemsOf(err).HasCode(c.want, "n1") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTumbleweedIsRefused(t *testing.T) {
	v := viewOf(clustertest.Running(t, 3, 3, nil).View(t))
	v.Node("n2").Facts.OS = "openSUSE Tumbleweed"
	if _, err := plan(t, v, upgrade.Surveys{"n2": oneUpdate}); err == nil || !strings.Contains(err.Error(), "zypper dist-upgrade") {
		t.Errorf("got %v", err)
	}
}

func TestOnProxmoxVECorosyncRunsUntilTheGuestsAreDown(t *testing.T) {
	v := viewOf(clustertest.WithPVE(t, 3, 3).View(t))
	surveys := upgrade.Surveys{"n2": {Updates: oneUpdate.Updates, Machine: verdict.Machine{Ceph: ceph.Host{Daemons: []string{"osd.4"}}}}}
	p, err := plan(t, v, surveys)
	if err != nil {
		t.Fatal(err)
	}
	if len(nodesWith(p, op.KindStopUnit)) > 0 || len(nodesWith(p, op.KindAwaitCephDaemons)) != 1 {
		t.Errorf("steps %+v, warnings %v", p.Steps, p.Notes)
	}
}

func TestExitCodesThatAreNoFailure(t *testing.T) {
	for _, c := range []struct{ manager, program, call, want string }{
		{"dnf", "exit 100", "list_updates", "0\n"},
		{"dnf", "exit 1", "list_updates", "1\n"},
		{"zypper", `[ -e "$ASKED" ] && { echo again; exit 102; }; touch "$ASKED"; exit 103`, "install_updates", "again\n0\n"},
		{"zypper", "exit 8", "install_updates", "8\n"},
		{"zypper", "exit 106", "list_updates", "0\n"},
		{"zypper", "exit 107", "install_updates", "107\n"},
		{"dnf", "echo Metadata cache created.", "refresh_lists", "0\n"},
		{"dnf", `[ "$2" = repolist ] || echo Ignoring repositories: gone`, "refresh_lists", "1\n"},
		{"zypper", "echo or use the --auto-agree-with-licenses option.; exit 4", "download_updates",
			"To accept it, set autoAgreeWithLicenses = yes in /etc/zypp/zypper.conf.\n4\n"},
	} {
		out := nodetest.RunScript(t, script.Named("updates.sh")+c.call+` "$1"; echo $?`,
			map[string]string{c.manager: c.program}, c.manager)
		if string(out) != c.want {
			t.Errorf("%+v: got %q", c, out)
		}
	}
}

func TestOnlyANodeThatWasNotInMaintenanceModeIsMarked(t *testing.T) {
	const (
		online      = "node n1 maintenance\nnode n2 online\nmaintenance n1"
		maintenance = "node n1 online\nnode n2 maintenance\nmaintenance n2"
	)
	manager := map[string]string{"ha-manager": `echo "$*" >>"$ASKED.log"
if [ "$3" = enable ]; then echo '` + maintenance + `'; else echo '` + online + `'; fi >"$ASKED"`}
	const turn = `read_ha() { ha_node=n2 ha_commands='' ha_status=$(<"$ASKED"); }
is_pve() { true; }; sync() { :; }
ENTRY=/op/1 DRAINED=$ASKED.drained; echo "$name" >"$ASKED"; : >"$ASKED.log"
op_drain && op_drain && op_undrain && [ ! -e "$DRAINED" ] && cat "$ASKED.log"`
	for before, want := range map[string]string{
		online:      "crm-command node-maintenance enable n2\ncrm-command node-maintenance disable n2\n",
		maintenance: "",
	} {
		if got := nodetest.RunScript(t, script.Change("upgrade.sh", "power.sh"), manager, "eval", "name='"+before+"'\n"+turn); string(got) != want {
			t.Errorf("from %s: got %q, want %q", before, got, want)
		}
	}
}

func threeNodes(t *testing.T) *view.View { return viewOf(clustertest.Running(t, 3, 3, nil).View(t)) }
