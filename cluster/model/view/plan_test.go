package view_test

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// What nodes remember belongs to the cluster under its name, or under the one that it
// had before someone renamed it by hand.
func TestUsedIDsOutliveARename(t *testing.T) {
	for name, c := range map[string]struct {
		remembered []node.UsedIDs // by n1, n2, n3
		want       uint32
	}{
		"its own name":          {[]node.UsedIDs{{Cluster: "prod", Highest: 7}, {Cluster: "another", Highest: 99}, {}}, 7},
		"renamed by hand":       {[]node.UsedIDs{{Cluster: "old", Highest: 7}, {Cluster: "old", Highest: 8}, {}}, 8},
		"it got its first name": {[]node.UsedIDs{{Highest: 7}, {}, {}}, 7},
		"nothing":               {[]node.UsedIDs{{}, {}, {}}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.Running(t, 3, 3, nil).View(t)
			for i := range v.Nodes {
				v.Nodes[i].Facts.IDs = c.remembered[i]
			}
			if got := v.UsedIDs().Highest; got != c.want {
				t.Errorf("the highest is %d, not %d", got, c.want)
			}
			p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "4000"), v)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range p.Steps {
				for _, o := range s.Do.Ops {
					if o.Kind == op.KindNoteUsedIDs && o.N != c.want {
						t.Errorf("%s notes %d", s.ID, o.N)
					}
				}
			}
		})
	}
}
