//go:build linux && node

package pacemaker

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/test/e2e/site"
)

//suite:vms 420s
func TestNodeKernelSwitchDownWithSBD(t *testing.T) {
	s := newSBDSite(t)
	ids := s.BootIDs()
	s.FollowRecipe(site.MaintenancePage, "With sbd or dlm", func() {
		s.WithSwitchDown(0, func() { checkDisarmedBut(s, nil) })
	})
	awaitProtected(s, "n1", "n2", "n3")
	if diff := cmp.Diff(ids, s.BootIDs()); diff != "" {
		t.Errorf("a node was reset (boot ids -before +after):\n%s", diff)
	}
}
