package planner_test

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
	"clusterctl/corosyncconf"
)

func TestStatusRemembersAKeyThatDelnodeCannotChange(t *testing.T) {
	for option, c := range map[string]struct{ old, next, remedy string }{
		"keyfile": {"/etc/corosync/own.key", "/etc/corosync/next.key", "rm " + cluster.OwedPath},
		"key":     {strings.Repeat("a", 128), strings.Repeat("b", 128), "a new totem.key"},
	} {
		t.Run(option, func(t *testing.T) {
			w := clustertest.Running(t, 4, 4, func(f *corosyncconf.File) error { return f.Root().Section("totem").Set(option, c.old) })
			if err := w.CarryOut(t, planDelete(t, w.View(t))); err != nil {
				t.Fatal(err)
			}
			if said := cluster.NewStatus(w.View(t)).Problems.Error(); !w.OwesKey(t) || !strings.Contains(said, c.remedy) {
				t.Errorf("status says: %s", said)
			}
			w.Trouble = nil // an edit by hand keeps the version
			for _, name := range []string{"n1", "n2", "n4"} {
				m := w.Machine(name)
				m.SetFile(cluster.ConfPath, strings.Replace(m.Running(), c.old, c.next, 1))
			}
			w.Machine("n1").Reload()
			if w.OwesKey(t) {
				t.Error("status still warns, although the key is another one")
			}
		})
	}
}
