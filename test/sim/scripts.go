package sim

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/internal/poll"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// scriptRunner answers the scripts that a command runs outside its plan.
type scriptRunner func(ctx context.Context, c *conn, command ssh.Command) ([]byte, error)

// RunScript answers the scripts that many commands share, and leaves all others to the runner.
func (c *conn) RunScript(ctx context.Context, command ssh.Command) ([]byte, error) {
	if command.Script == queueScript() {
		out, err := c.awaitOthers(ctx, command.Args)
		if c.run == nil && string(out) != "free\n" { // outside a schedule, simulated time does not move the caller's clock
			poll.Sleep(ctx, time.Second)
		}
		return out, err
	}
	if slices.Contains(command.Args, "list_pmxcfs_obstacles") { // a simulated pmxcfs can always start
		return formatSections(map[string]string{"obstacles": "", "end": ""}), nil
	}

	if c.run != nil {
		return c.run(ctx, c, command)
	}
	return c.answerAtOnce(ctx, command)
}

// answerAtOnce answers from the machine's state. That takes no simulated time, so no fault strikes it.
func (c *conn) answerAtOnce(ctx context.Context, command ssh.Command) ([]byte, error) {
	is := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return script.Named(name) == command.Script })
	}
	if is("arbiter-route", "pacemaker-doctor", "failover", "upgrade-look", "guests-look", "ceph-look") {
		return answerForecastScripts(ctx, c, command)
	}

	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	switch entry := cmp.Or(command.Args...); {
	case is("read_file.sh"):
		return []byte(c.m.File(entry)), nil
	case is("rename-look"):
		return formatSections(map[string]string{"hostname": c.m.File(hostnamePath), "end": ""}), nil
	case entry == "print_pve" && c.m.pve.db != "":
		return fmt.Appendf(c.m.printDatabase(), "%x|%x\n", "corosync.conf", c.m.pve.db), nil
	case entry == "print_pve":
		return c.m.printDatabase(), nil
	case entry == "look_at_guest_data":
		return c.m.printGuestData(), nil
	}
	return nodetest.SoundAnswer(command)
}

// StartProgram fails: a simulated machine runs nothing beside its shell.
func (*conn) StartProgram(context.Context, string, ...string) (*ssh.Program, error) {
	return nil, nodetest.ErrNotModelled
}

// Equipment finds no firewall, and none of the programs.
func (*conn) Equipment(context.Context, []string) (*node.Equipment, error) {
	return node.ParseEquipment([]byte(nodetest.EmptySections("end")))
}

// SendTestPackets answers as test_packets.sh does. A packet that does not arrive fails at the lookup of the hardware address.
func (c *conn) SendTestPackets(ctx context.Context, packets []node.TestPacket) (map[string]string, error) {
	send := func() map[string]string {
		answers := map[string]string{}
		for _, packet := range packets {
			answers[packet.AnswerKey()] = "no neighbour"
			if to := c.w.receiverOf(packet); to != nil && c.w.areLinked(c.m, to) && !isCut(packet.Address, false, c.m, to) {
				answers[packet.AnswerKey()] = "there"
			}
		}
		return answers
	}
	if c.run == nil { // as in answerAtOnce
		c.w.mu.Lock()
		defer c.w.mu.Unlock()
		return send(), nil
	}

	out, err := c.callMachine(ctx, "test-packets", 0, func(sh *shell) (any, error) {
		return send(), sh.takeQuickStep()
	})
	answers, _ := out.(map[string]string)
	return answers, err
}

// receiverOf returns the machine that has a packet's name or else its address, or nil.
func (w *World) receiverOf(packet node.TestPacket) *Machine {
	if m := w.Machine(packet.To); m != nil {
		return m
	}
	for _, m := range w.all {
		if slices.ContainsFunc(m.Facts().Addrs, func(p netip.Prefix) bool { return p.Addr().String() == packet.Address }) {
			return m
		}
	}
	return nil
}

// formatSections returns the answer of a script that has put these sections.
func formatSections(sections map[string]string) []byte {
	var answer []byte
	for name, text := range sections {
		answer = fmt.Appendf(answer, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return answer
}

// answerScripts gives all connections of a Connector a runner, in place of any that they had.
func answerScripts(c *connect.Connector, run scriptRunner) {
	connect := c.Connect
	c.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := connect(ctx, target)
		if c, isSimulated := n.(*conn); isSimulated {
			c.run = run
		}
		return n, err
	}
}
