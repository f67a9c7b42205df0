package events

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/logfile"
)

// operationLines returns what all nodes have recorded of an operation.
func operationLines(command string, began, ended int) string {
	text := ""
	for _, name := range []string{"n1", "n2", "n3"} {
		text += fmt.Sprintf("%d %s clusterctl: operation x began: root@admin ran `clusterctl %s`\n", began, name, command)
		text += fmt.Sprintf("%d %s clusterctl: operation x was done\n", ended, name)
	}
	return text
}

// outageLines returns what the nodes log if one of them is away for 400 seconds. between has further lines of that
// node, each after the seconds since corosync was stopped.
func outageLines(id, at int, between ...string) string {
	text := ""
	log := func(node, after int, line string) { text += fmt.Sprintf("%d n%d %s\n", at+after, node, line) }
	log(id, 0, "corosync: [SERV  ] Unloading all Corosync service engines.")
	for _, line := range between {
		var after int
		fmt.Sscan(line, &after)
		_, line, _ = strings.Cut(line, " ")
		log(id, after, line)
	}
	log(id, 398, "corosync: [TOTEM ] Initializing transport (Kronosnet).")
	for _, other := range slices.DeleteFunc([]int{1, 2, 3}, func(n int) bool { return n == id }) {
		log(other, 0, fmt.Sprintf("corosync: [TOTEM ] A new membership (1.%d) was formed. Members left: %d", at, id))
		log(other, 0, "corosync: [QUORUM] Members[2]:")
		log(other, 1, fmt.Sprintf("corosync: [KNET  ] link: host: %d link: 0 is down", id))
		log(other, 400, fmt.Sprintf("corosync: [KNET  ] rx: host: %d link: 0 is up", id))
		log(other, 400, fmt.Sprintf("corosync: [TOTEM ] A new membership (1.%d) was formed. Members joined: %d", at+1, id))
	}
	log(id, 400, "corosync: [QUORUM] This node is within the primary component and will provide service.")
	return text
}

func rebootLines(id, at, shutdown int) string {
	return outageLines(id, at, fmt.Sprint(shutdown, " systemd-logind: System is rebooting."),
		"310 clusterctl: "+logfile.TextLogEnd, "380 clusterctl: "+logfile.TextBoot, "399 systemd: Startup finished in 19s.")
}

func TestAnOrderlyCommandIsOneIncident(t *testing.T) {
	rolling := func(shutdown int) string {
		return rebootLines(1, 100, shutdown) + rebootLines(2, 600, shutdown) + rebootLines(3, 1100, shutdown)
	}
	for _, row := range []struct{ command, lines, want string }{
		{"stop n2", operationLines("stop n2", 90, 102) + outageLines(2, 100), "operation [n2]"},
		{"restart n2", operationLines("restart n2", 90, 510) + outageLines(2, 100), "operation [n2]"},
		{"reboot --all", operationLines("reboot --all", 90, 1510) + rolling(2), "operation [n1 n2 n3]"},
		{"upgrade", operationLines("upgrade", 90, 1510) + rolling(300), "operation [n1 n2 n3]"},
		// On Proxmox VE, the shutdown begins after the operation, and stops corosync when the guests are down.
		{"stop n2 --poweroff", operationLines("stop n2 --poweroff", 50, 59) + rebootLines(2, 100, -40), "operation [n2]"},
	} {
		t.Run(row.command, func(t *testing.T) {
			s := newStory(row.lines)
			expect(t, s.tell(Spec{}), row.want, row.command)
		})
	}
}

func TestAShutdownAfterAnotherCommandIsNotItsWork(t *testing.T) {
	expect(t, newStory(operationLines("start n1", 50, 59)+rebootLines(2, 100, -40)).tell(Spec{}), "reboot [n2]", "")
}

func TestAnOpenOperationLastsUntilItsLatestNote(t *testing.T) {
	s := newStory(outageLines(2, 600) + `
		50 n1 clusterctl: operation x began: root@admin ran upgrade
		150 n3 clusterctl: operation x was not finished
		1010 n1 clusterctl: operation x was not finished`)
	expect(t, s.tell(Spec{}), "operation [n2]", "not finished")
}

func TestARemovedNodeIsNotBlamedForALaterLossOfQuorum(t *testing.T) {
	loss := ""
	for _, name := range []string{"n1", "n2"} {
		loss += "300 " + name + " corosync: [QUORUM] This node is within the non-primary component and will NOT provide any services.\n"
		loss += "310 " + name + " corosync: [QUORUM] This node is within the primary component and will provide service.\n"
	}
	for command, isBlamed := range map[string]bool{
		"delnode n3 --offline": false,
		"-H n1 rm --offline 3": false,
		"delnode n30 -H n3":    true,
		"link remove 3":        true,
	} {
		s := newStory(outageLines(3, 100) + operationLines(command, 200, 202) + loss)
		for _, l := range s.logs {
			slices.SortStableFunc(l.lines, func(a, b line) int { return a.Time.Compare(b.Time) })
		}
		if got := s.tell(Spec{}).Incidents[0]; got.QuorumLost != isBlamed {
			t.Errorf("%s: got %q", command, got.Message)
		}
	}
}

func TestAReloadNamesOnlyTheNodesThatTookPart(t *testing.T) {
	s := newStory(`
		50 n1 clusterctl: operation x began: root@admin ran qdevice add q1
		50 n2 clusterctl: operation x began: root@admin ran qdevice add q1
		51 n1 corosync: [CFG   ] Config reload requested by node 1
		52 n1 clusterctl: operation x was done`)
	expect(t, s.tell(Spec{}), "operation [n1 n2]", "reloaded")
}

func TestARolledBackStartDidNotStopARunningNode(t *testing.T) {
	const began = "50 n3 clusterctl: operation x began: root@admin ran a command"
	const stop = "\n51 n3 corosync: [MAIN  ] Node was shut down by a signal"
	const rollback = `
		52 n3 corosync: [TOTEM ] Initializing transport (Kronosnet).
		95 n3 corosync: [MAIN  ] Node was shut down by a signal
		97 n3 clusterctl: operation x was rolled back`
	expect(t, newStory(began+rollback).tell(Spec{}), "operation [n3] ongoing", "started corosync")
	expect(t, newStory(began+stop+rollback).tell(Spec{}), "operation [n3] ongoing", "stopped corosync")
}
