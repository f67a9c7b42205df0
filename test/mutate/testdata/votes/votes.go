package votes

var calls int

func hasMajority(present, total int) bool {
	calls++
	return total != 0 &&
		present > total-present
}
