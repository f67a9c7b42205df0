package status_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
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
				m.SetFile(node.KeyPath, strings.Repeat(keys[i:i+1], node.KeySize))
			}

			var named []string
			for _, p := range status.New(w.View(t)).Problems.Errors() {
				if p.Code == problem.CodeKeyDrift {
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
