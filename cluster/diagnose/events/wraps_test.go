package events

import (
	"strings"
	"testing"
)

func TestOnlyWrappedLinesAreJoined(t *testing.T) {
	const (
		failed = "Mar  2 09:14:06 n1 corosync[9]: [TOTEM ] Failed to receive the leave message. failed: 3\n"
		left   = "Mar  2 09:14:06 n1 corosync[9]: [TOTEM ] A new membership (1.21) was formed.\nMembers left: 3\n"
		fenced = "Mar  2 09:14:07 n1 pacemaker-schedulerd[9]: warning: Cluster node n2 will be fenced: db failed there\n"
	)
	for _, row := range []struct{ name, text, last string }{
		{"a numbered heading", failed + "2) log of n2", "failed: node 3"},
		{"prose that begins with a number", failed + "2 minutes later it came back", "failed: node 3"},
		{"prose after a wrapped list", left + "2 minutes later it came back", "left: node 3"},
		{"more ids", failed + "4 5", "failed: node 3 node 4 node 5"},
		{"prose after a long line", fenced + "my root login is hunter2", "db failed there"},
		{"prose after a short line", "Mar  2 09:14:07 n1 sbd[9]: Rebooting system: off\nmy login is hunter2", "system: off"},
		{"prose after a line that had room", failed + "Mar  2 09:14:07 n1 corosync[9]: [TOTEM ] Retransmit List: 1a 1b 1c\nmy login", "1c"},
		{"a wide terminal", fenced[:44] + strings.Repeat(" ", 20) + fenced[44:82] + "\n" + fenced[82:] + "my login", "db failed there"},
	} {
		t.Run(row.name, func(t *testing.T) {
			events := readArchive(t, map[string]string{"paste": row.text}).Events
			if len(events) == 0 || !strings.HasSuffix(events[len(events)-1].Message, row.last) {
				t.Errorf("got %v, want %q at the end", events, row.last)
			}
		})
	}
}
