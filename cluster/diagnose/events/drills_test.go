package events

import (
	"fmt"
	"strings"
	"testing"
)

func TestADrillIsAnOperationForAsLongAsItsFaultLasts(t *testing.T) {
	linkFailure := func(at int) (text string) {
		for _, pair := range [][2]int{{1, 2}, {1, 3}, {2, 1}, {3, 1}} {
			text += fmt.Sprintf("%d n%d corosync: [KNET  ] link: host: %d link: 1 is down\n", at, pair[0], pair[1])
			text += fmt.Sprintf("%d n%d corosync: [KNET  ] rx: host: %d link: 1 is up\n", at+20, pair[0], pair[1])
		}
		return text
	}
	for _, row := range []struct {
		command    string
		at         int
		want, says string
	}{
		{"drill link 1", 150, "operation [n1]", "ran `clusterctl drill link 1`"},
		{"-H n1 drill --for 5m link 1", 380, "operation [n1]", "ink 1"},
		{"drill link 1 --for=20s", 150, "link-down [n1]", ""},
		{"start drill", 105, "link-down [n1]", ""},
	} {
		t.Run(row.command, func(t *testing.T) {
			expect(t, newStory(operationLines(row.command, 100, 101)+linkFailure(row.at)).tell(Spec{}), row.want, row.says)
		})
	}
	endedEarly := operationLines("drill link 1 --for 1h", 100, 101) + strings.ReplaceAll(operationLines("drill", 110, 111), " x ", " y ")
	expect(t, newStory(endedEarly+linkFailure(380)).tell(Spec{}), "link-down [n1]", "")
}
