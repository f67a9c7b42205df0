//go:build linux && node

package test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

//suite:vms 420s
func TestNodeKernelSwitchDownWithSBD(t *testing.T) {
	s := newSBDSite(t)
	ids := s.bootIDs()
	s.followRecipe(maintenancePage, "With sbd or dlm", func() {
		s.withSwitchDown(0, func() { s.checkDisarmedBut(nil) })
	})
	s.awaitProtected("n1", "n2", "n3")
	if diff := cmp.Diff(ids, s.bootIDs()); diff != "" {
		t.Errorf("a node was reset (boot ids -before +after):\n%s", diff)
	}
}
