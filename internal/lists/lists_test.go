package lists_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/lists"
)

func TestResultsLeaveTheInputUnchanged(t *testing.T) {
	input := []int{3, 2, 3, 1, 4}
	isOdd := func(n int) bool { return n%2 == 1 }
	tests := []struct {
		name      string
		got, want any
	}{
		{"Filter", lists.Filter(input, isOdd), []int{3, 3, 1}},
		{"Filter keeps nil, which is null in JSON", lists.Filter([]int(nil), isOdd), []int(nil)},
		{"Filter keeps an empty list", lists.Filter([]int{2}, isOdd), []int{}},
		{"Without", lists.Without(input, []int{3, 9}), []int{2, 1, 4}},
		{"AppendNew", lists.AppendNew([]int{1}, input...), []int{1, 3, 2, 4}},
		{"SortedSet", lists.SortedSet(input), []int{1, 2, 3, 4}},
		{"GroupBy", lists.GroupBy(input, isOdd), [][]int{{3, 3, 1}, {2, 4}}},
		{"the input", input, []int{3, 2, 3, 1, 4}},
	}
	for _, test := range tests {
		if diff := cmp.Diff(test.want, test.got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}
