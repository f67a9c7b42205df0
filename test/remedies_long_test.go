//go:build linux && node && long

package test

import "testing"

func TestNodeMoreRemediesLeadToHealth(t *testing.T) {
	remediesLeadToHealth(t, func(c situation) bool { return !c.first })
}
