package prepare

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/nodetest"
)

func TestAMachineGetsTheMembersPacemakerPackages(t *testing.T) {
	member := &node.Facts{OS: "Debian GNU/Linux 12 (bookworm)"}
	installed := strings.Fields("bash pacemaker pacemaker-cli-utils pacemaker-remote pcs fence-agents fence-virt fence-virtd resource-agents libpacemaker1")
	for os, want := range map[string]string{
		"Debian GNU/Linux 12 (bookworm)": "pacemaker pacemaker-cli-utils; fence-agents fence-virt pcs resource-agents",
		"Debian GNU/Linux 13 (trixie)":   "pacemaker pacemaker-cli-utils; ",
		"Rocky Linux 9.4 (Blue Onyx)":    "pacemaker pacemaker-cli; ",
	} {
		m := &bareMachine{facts: &node.Facts{OS: os}}
		m.needPacemaker(member, installed)
		got := strings.Join(m.packages, " ") + "; " + strings.Join(m.extras, " ")
		if got != want || (len(m.notes) == 0) != (os == member.OS) {
			t.Errorf("%s: got %q with %v, want %q", os, got, m.notes, want)
		}
	}
}

// addressed is a node of which only the address is asked for.
type addressed struct{ node.Node }

func (addressed) Address() string { return "" }

// planBesidePacemaker plans that a Debian machine gets Pacemaker, like a member with pcs and fence agents.
func planBesidePacemaker(t *testing.T, sbd node.Unit) (*bareMachine, []node.Step) {
	t.Helper()
	equipment, err := node.ParseEquipment([]byte(nodetest.Section("os", 0, "ID=debian\nVERSION_ID=12\n") + nodetest.Section("end", 0, "")))
	if err != nil {
		t.Fatal(err)
	}
	f := &node.Facts{Node: "n4", OS: "Debian GNU/Linux 12 (bookworm)", Systemd: true, Units: map[string]node.Unit{"sbd": sbd}}
	m := &bareMachine{node: addressed{}, facts: f, equipment: equipment}
	m.needPacemaker(f, []string{"pacemaker", "pcs", "fence-agents"})
	p, err := Machines{[]*bareMachine{m}}.plan()
	if err == nil {
		err = p.plan.Check()
	}
	if err != nil {
		t.Fatal(err)
	}
	return m, p.plan.Steps
}

func TestOnlyPacemakerAndItsToolsAreRequired(t *testing.T) {
	_, steps := planBesidePacemaker(t, node.Unit{})
	var got []string
	for _, s := range steps {
		if s.Do.Soft {
			s.What += " (may fail)"
		}
		got = append(got, s.What)
	}
	want := []string{
		"download pacemaker and pacemaker-cli-utils with apt-get", "install pacemaker and pacemaker-cli-utils",
		"try to install fence-agents (may fail)", "try to install pcs (may fail)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnIdleSBDIsDisabledBeforeThePackagesCanStartIt(t *testing.T) {
	for sbd, want := range map[node.Unit]bool{
		{Loaded: true}: false, {Loaded: true, Enabled: true}: true, {Loaded: true, Enabled: true, Active: "active"}: false,
	} {
		m, steps := planBesidePacemaker(t, sbd)
		disables := steps[1].Do.HasOp(op.KindDisableUnit) && steps[1].Undo[0].HasOp(op.KindResetBoot) && steps[2].ID == "install"
		if disables != want || m.forecast().Units["sbd"].Enabled != (sbd.Enabled && !want) {
			t.Errorf("%+v: got %+v, and then %+v", sbd, steps, m.forecast().Units)
		}
	}
}
