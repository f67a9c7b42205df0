package styles

import (
	"slices"
	"testing"
)

func TestPairwiseHasEverySoundPair(t *testing.T) {
	chosen := Pairwise()
	if len(chosen) > 25 || slices.ContainsFunc(chosen, func(s Style) bool { return !s.IsSound() }) {
		t.Errorf("want a few sound styles, got %v", chosen)
	}
	for _, sound := range Sound() {
		for _, p := range sound.pairs() {
			if !slices.ContainsFunc(chosen, func(s Style) bool { return s.Has(p[0]) && s.Has(p[1]) }) {
				t.Fatalf("no style has %v", p)
			}
		}
	}
}
