package network_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func onFirstNode(action network.Action, name string) network.Change {
	return network.Change{Action: action, Name: name, Nodes: []string{"n1"}, Confirm: 30 * time.Second}
}

func TestAnInterfaceInUseIsNotRemoved(t *testing.T) {
	for want, tt := range map[string]struct {
		name string
		more []string
	}{
		"in use by corosync link 0":     {"eno1", nil}, // corosync.conf has a name for it
		"storage connections":           {"eno2", []string{"storage", "0 0 10.0.7.1:700 10.0.7.9:2049\n"}},
		"10.0.7.1 is in use by storage": {"eno2", []string{"mountsources", "10.0.7.1\n"}},
		"is used for migrations":        {"eno2", []string{"datacenter", "migration: secure,network=10.0.7.0/24\n"}},
		"clusterctl uses to connect":    {"eno2", []string{"login", "10.0.7.9 40000 10.0.7.1 22"}},
		"configured in a sourced file":  {"eno2", []string{"interfaces", clustertest.TwoCards + "iface eno2 inet6 manual\n"}},
	} {
		_, err := network.PlanChange(onFirstNode(network.RemoveInterface, tt.name), clustertest.ByName(t, "10.0.0.2"), clustertest.FirstNetwork(t, tt.more...))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}

func TestThePlanFollowsANodeToItsNewAddress(t *testing.T) {
	s := onFirstNode(network.SetInterface, "eno2")
	s.Network = netip.MustParsePrefix("10.0.8.0/24")
	p, err := network.PlanChange(s, clustertest.ByName(t, "10.0.0.2"), clustertest.FirstNetwork(t, "login", "10.0.7.9 40000 10.0.7.1 22"))
	if err != nil {
		t.Fatal(err)
	}
	if p.Nodes[0].MovesTo.String() != "10.0.8.1" || !p.Steps[0].Do.HasOp(op.KindTryNetworkDetached) || p.Check() != nil {
		t.Errorf("nodes %v, steps %+v, %v", p.Nodes, p.Steps, p.Check())
	}
}

// corosync lists the old members for a while after the ring has broken, and HA must not start in that time.
func TestTheRingMustOutlastItsTimeoutsAfterTheOnlyLinkWasInterrupted(t *testing.T) {
	w := clustertest.WithHAGuests(t)
	p, err := dryrun.ChangeConf(planner.ConfSpec{What: "one link", Edit: clustertest.OneLink}, w.View(t))
	w.MustRun(t, p, err)
	s, v := onFirstNode(network.SetInterface, "eno1"), w.View(t)
	s.MTU = 9000
	if p, err = network.PlanChange(s, v, clustertest.FirstNetwork(t)); err != nil {
		t.Fatal(err)
	}

	failover := view.TimeoutsOf(v.Conf, v.Release()).Failover()
	steady := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.Do.Postcondition != nil && s.Do.Postcondition.Steady >= failover })
	start := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindStartHAService) })
	if steady < 0 || start < steady {
		t.Errorf("step %d waits for %s, and step %d starts HA", steady, failover, start)
	}
}

// HA stops on every node that may be without quorum while the only link is interrupted.
func TestHAStopsBeforeTheOnlyLinkIsInterrupted(t *testing.T) {
	for members, want := range map[int][]string{3: {"n1"}, 2: {"n1", "n2"}} {
		w := clustertest.WithHAGuests(t)
		p, err := dryrun.ChangeConf(planner.ConfSpec{What: "one link", Edit: clustertest.OneLink}, w.View(t))
		w.MustRun(t, p, err)
		if members == 2 {
			p, err = clustertest.HAPlans["stop"](w.View(t))
			w.MustRun(t, p, err)
		}
		s := onFirstNode(network.SetInterface, "eno1")
		s.MTU, s.Force = 9000, true // --force changes nothing about that
		if p, err = network.PlanChange(s, w.View(t), clustertest.FirstNetwork(t)); err != nil {
			t.Fatal(err)
		}
		first, last := p.Steps[0].Do, p.Steps[len(p.Steps)-1].Do
		if !first.HasOp(op.KindStopHAService) || !last.HasOp(op.KindStartHAService) || !slices.Equal(first.Nodes, want) {
			t.Errorf("%d members: the plan begins with %+v, and ends with %+v", members, first, last)
		}
	}
}

func TestOnlyKnetMayBeInterrupted(t *testing.T) {
	v := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
		if err := clustertest.OneLink(f); err != nil {
			return err
		}
		return f.Root().Section("totem").Set("transport", "udpu")
	}).View(t)
	for name, isRefused := range map[string]bool{"eno1": true, "eno2": false} {
		s := onFirstNode(network.SetInterface, name)
		s.MTU, s.Force = 9000, true // --force changes nothing about that
		if _, err := network.PlanChange(s, v, clustertest.FirstNetwork(t)); isRefused != (err != nil) ||
			isRefused && !strings.Contains(err.Error(), "udpu transport") {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

func TestIPv6IsTurnedOffOnlyIfNothingUsesIt(t *testing.T) {
	const off = "net.ipv6.conf.all.disable_ipv6 = 1\nnet.ipv6.conf.default.disable_ipv6 = 1\n"
	v := clustertest.Running(t, 3, 3, nil).View(t)
	for name, tt := range map[string]struct {
		off       bool
		node      []string
		file, err string
	}{
		"off":                    {true, []string{"ipv6off", "0\n", "ipv6used", "0 0 [::ffff:10.0.0.1]:8006 [::ffff:10.0.0.9]:4000\n"}, off, ""},
		"off already":            {true, []string{"ipv6off", "1\n", "ipv6file", off}, "", ""},
		"on already":             {false, []string{"ipv6off", "0\n"}, "", ""},
		"other lines stay":       {false, []string{"ipv6off", "1\n", "ipv6file", "net.ipv6.conf.all.disable_ipv6=1\r\n# mine"}, "# mine\n" + strings.ReplaceAll(off, "1", "0"), ""},
		"a kernel without IPv6":  {false, nil, "", "IPv6 is not available"},
		"the file has no effect": {true, []string{"ipv6off", "0\n", "ipv6file", off}, "", "overridden at runtime"},
		"a connection": {true, []string{"ipv6off", "0\n", "ipv6used",
			"0 0 [fe80::1]%eno1:22 [fe80::9]:4000\n"}, "", "to [fe80::9]:4000"},
		"an address": {true, []string{"ipv6off", "0\n", "interfaces", "iface eno1 inet6 static\n\taddress fd00::1/64\n"}, "", "eno1 has an IPv6 address"},
	} {
		t.Run(name, func(t *testing.T) {
			s := network.IPv6Change{Off: tt.off, Nodes: []string{"n1"}, Confirm: time.Minute}
			p, err := unlessHarmful(network.PlanIPv6(s, v, clustertest.FirstNetwork(t, tt.node...)))
			if err != nil {
				if tt.err == "" || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("error %v, want %q", err, tt.err)
				}
				return
			}
			file := ""
			for _, text := range p.Blobs {
				file = string(text)
			}
			if file != tt.file || tt.err != "" || p.Check() != nil {
				t.Errorf("file %q (%v), want %q or the error %q", file, p.Check(), tt.file, tt.err)
			}
		})
	}
}

func TestApplyLeavesNoStagedFileForProxmoxToActivate(t *testing.T) {
	networks := clustertest.FirstNetwork(t, "pending", clustertest.TwoCards+"\tmtu 1400\n")
	for isPVE, w := range map[bool]*clustertest.World{true: clustertest.WithPVE(t, 3, 3), false: clustertest.Running(t, 3, 3, nil)} {
		p, err := network.PlanFile(network.File{Nodes: []string{"n1"}, Confirm: 30 * time.Second}, w.View(t), networks)
		if err != nil {
			t.Fatal(err)
		}
		setAside := op.SetStagedAside(node.InterfacesPath, node.Hash(networks[0].Pending.Bytes())).On("n1")
		if first := p.Steps[0]; (slices.Contains(first.Do.Ops, setAside) && len(first.Undo) == 0) != isPVE {
			t.Errorf("on Proxmox VE %v: the first step is %v", isPVE, first)
		}
	}
}

func TestAResumeStopsHAAgainUnlessTheTrialIsStillRunning(t *testing.T) {
	w := clustertest.WithHAGuests(t)
	p, err := dryrun.ChangeConf(planner.ConfSpec{What: "one link", Edit: clustertest.OneLink}, w.View(t))
	w.MustRun(t, p, err)
	w.Machine("n1").Guard()
	s := onFirstNode(network.SetInterface, "eno1")
	s.MTU = 9000
	if p, err = network.PlanChange(s, w.View(t), clustertest.FirstNetwork(t)); err != nil {
		t.Fatal(err)
	}
	for _, step := range []string{"try-1", "keep-1"} {
		facts := w.Facts()
		if got := clustertest.StepsLeftAfter(t, p, step, facts); !slices.Contains(got, "ha-off-1") {
			t.Errorf("after %s: %q", step, got)
		}
		facts[0].Ops[0].Trial = "testing the new network configuration"
		if got := operation.Operations(facts)[0].Left(false).Steps[0]; got.ID != "try-1" {
			t.Errorf("after %s, the trial has to wait for %s", step, got.ID)
		}
	}
}
