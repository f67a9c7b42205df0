package node_test

import (
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestWhetherSBDHasADisk(t *testing.T) {
	for settings, want := range map[string]bool{
		"":                                   false,
		"#SBD_DEVICE=\"/dev/sdb\"\n":         false,
		"SBD_DEVICE=\"\"\nSBD_OPTS=\n":       false,
		"SBD_DEVICE=' ; '\n":                 false,
		"SBD_DEVICE=/dev/sdb\nSBD_DEVICE=\n": false,
		"SBD_OPTS=\"-n node-d1 -v\"\n":       false,
		"SBD_DEVICE=/dev/sdb\n":              true,
		"  SBD_DEVICE=\"/dev/a;/dev/b\"":     true,
		"SBD_OPTS=\"-d /dev/sdb\"\n":         true,
	} {
		answer := nodetest.Section("sbd", 0, settings) + nodetest.Section("end", 0, "")
		f, err := new(node.AnswerCache).ParseFacts("n1", []byte(answer), time.Time{}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if f.SBDDisk != want {
			t.Errorf("%q: has a disk: %t, want %t", settings, f.SBDDisk, want)
		}
	}
}

func FuzzParseSBDSettings(f *testing.F) {
	f.Add("SBD_OPTS=\"-w /dev/watchdog1 -1 20 -d\"\nSBD_DELAY_START=2min\nSBD_WATCHDOG_TIMEOUT=-3\nSBD_DEVICE=a;b")
	f.Fuzz(func(t *testing.T, text string) {
		if s := node.ParseSBDSettings(text); s.Watchdog == "" || s.WatchdogTimeout <= 0 || s.StartDelay < 0 {
			t.Errorf("got %+v", s)
		}
	})
}
