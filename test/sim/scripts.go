package sim

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// scriptRunner answers the scripts that a command runs outside its plan.
type scriptRunner func(ctx context.Context, c *conn, command ssh.Command) ([]byte, error)

// scriptShell makes a connection a script.Shell. Without one, planners skip the checks that need a script.
type scriptShell struct {
	to  *conn
	run scriptRunner
}

// RunScript answers the scripts that many commands share, and leaves all others to the runner.
func (s scriptShell) RunScript(ctx context.Context, command ssh.Command) ([]byte, error) {
	if command.Script == queueScript() {
		return s.to.awaitOthers(ctx, command.Args)
	}
	if slices.Contains(command.Args, "list_pmxcfs_obstacles") { // a simulated pmxcfs can always start
		return formatSections(map[string]string{"obstacles": "", "end": ""}), nil
	}

	return s.run(ctx, s.to, command)
}

// SendTestPackets answers as test_packets.sh does. A packet that does not arrive fails at the lookup of the hardware address.
func (s scriptShell) SendTestPackets(ctx context.Context, packets []node.TestPacket) (map[string]string, error) {
	out, err := s.to.callMachine(ctx, "test-packets", 0, func(sh *shell) (any, error) {
		answers := map[string]string{}
		for _, packet := range packets {
			answers[packet.AnswerKey()] = "no neighbour"
			if to := sh.w.Machine(packet.To); sh.w.areLinked(sh.m, to) && !isCut(packet.Address, false, sh.m, to) {
				answers[packet.AnswerKey()] = "there"
			}
		}
		return answers, sh.takeQuickStep()
	})
	answers, _ := out.(map[string]string)
	return answers, err
}

// formatSections returns the answer of a script that has put these sections.
func formatSections(sections map[string]string) []byte {
	var answer []byte
	for name, text := range sections {
		answer = fmt.Appendf(answer, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return answer
}

type scriptConn struct {
	*conn
	scriptShell
}

type pacemakerScriptConn struct {
	pacemakerConn
	scriptShell
}

// answerScripts gives all connections of a Connector a runner, in place of any that they had.
func answerScripts(c *connect.Connector, run scriptRunner) {
	connect := c.Connect
	c.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := connect(ctx, target)

		switch c := n.(type) {
		case *conn:
			return scriptConn{c, scriptShell{c, run}}, err
		case scriptConn:
			c.run = run
			return c, err
		case pacemakerConn:
			return pacemakerScriptConn{c, scriptShell{c.conn, run}}, err
		case pacemakerScriptConn:
			c.run = run
			return c, err
		}

		return n, err
	}
}
