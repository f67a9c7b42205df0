package verdict_test

import (
	"testing"

	"clusterctl/cluster/node/risk"
)

func TestAPlanNamesWhatIsNotKnownAboutAGuest(t *testing.T) {
	for _, c := range []struct {
		id, line   string
		isHA       bool
		want, word string
	}{
		{"vm:100", "args: -bios /root/a", false, "the setting args of vm:100", "unread-setting:args"},
		{"vm:100", "args: -bios /root/a", true, "the setting args of vm:100", "unread-setting:args"},
		{"ct:200", "dev0: /dev/dri/renderD128", true, "can only start on a node that provides its device dev0", "not-known:ct:200"},
	} {
		s := newGuestSite(t, c.id, c.line, c.isHA)
		for _, command := range []string{"reboot", "drain"} {
			p, err := s.plan(t, command, "n2", risk.Options{Migrate: true})
			if err != nil {
				t.Fatalf("%s: %v", command, err)
			}
			mentions(t, command, p.Notes, c.want)
			_, err = s.plan(t, command, "n2", risk.Options{Migrate: true, NoOutage: true})
			mentions(t, command+" --no-outage", err, c.want, c.word)
		}
	}
}
