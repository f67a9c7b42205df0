//go:build linux && node

package pacemaker

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// The ports of the switch come back one by one, so two nodes have quorum while the third, which runs the resources, is still lost.
//
//suite:containers 70s
func TestNodeSwitchDownWithPacemaker(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	before := s.ResourceLog()
	s.FollowRecipe(site.MaintenancePage, "With Pacemaker", func() {
		s.WithSwitchDown(0, func() {
			s.AwaitAllAlone()
			s.Try(s.Node("n1").HealAll(t.Context()), s.Node("n2").HealAll(t.Context()))
			s.Await("Pacemaker has quorum without n3, and is idle", func() bool {
				return s.RecipeStepWorks(`crm_mon -1 | grep 'partition with quorum' && crmadmin -t 2s -S "$(crmadmin -t 2s -qD)" | grep S_IDLE`)
			})
		})
	})
	s.On("n1", "crm_resource --wait")
	s.CheckUnharmed()
	if diff := cmp.Diff(before, s.ResourceLog()); diff != "" {
		t.Errorf("resources were stopped or started (-before +after):\n%s", diff)
	}
	s.GoodStatus()
}
