package votes

import "testing"

// The test omits a tie on purpose.
func TestMajority(t *testing.T) {
	if !hasMajority(2, 3) || hasMajority(1, 3) {
		t.Fail()
	}
}
