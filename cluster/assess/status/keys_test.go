package status_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/test/clustertest"
)

func TestStatusNamesEachNodeWithoutTheMajoritysKey(t *testing.T) {
	// Each letter is the key of one node.
	for keys, want := range map[string]string{
		"aa": "", "ab": "n1 n2",
		"aaa": "", "aba": "n2", "abc": "n1 n2 n3",
		"baaa": "n1", "abab": "n1 n2 n3 n4", "aabc": "n1 n2 n3 n4",
		"aabba": "n3 n4",
	} {
		t.Run(keys, func(t *testing.T) {
			w := clustertest.Running(t, len(keys), len(keys), nil)
			for i, m := range w.Machines() {
				m.SetFile(cluster.KeyPath, strings.Repeat(keys[i:i+1], cluster.KeySize))
			}

			var named []string
			for _, p := range cluster.NewStatus(w.View(t)).Problems.Errors() {
				if p.Code == cluster.CodeKeyDrift {
					named = append(named, p.Node)
				}
			}
			slices.Sort(named)
			if got := strings.Join(named, " "); got != want {
				t.Errorf("the key is reported on %q, want %q", got, want)
			}
		})
	}
}
