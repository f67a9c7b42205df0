//go:build linux && node

package corosync

import "testing"

//suite:containers 80s
func TestNodeMoreRemediesLeadToHealth(t *testing.T) {
	remediesLeadToHealth(t, func(c situation) bool { return !c.first })
}
