package text

import "strings"

// ClosestWord returns the one of words that was probably meant by word, or "". Longer words may have more mistakes.
func ClosestWord(word string, words []string) string {
	for _, w := range words {
		if w != word && strings.EqualFold(w, word) {
			return w
		}
	}
	return WordWithin(min(2, len(word)/3), word, words)
}

// WordWithin returns the first of words that is closest to word, or "" if each needs more than that many edits.
func WordWithin(edits int, word string, words []string) string {
	best, nearest := "", edits+1
	for _, w := range words {
		if lengthGap := len(w) - len(word); max(lengthGap, -lengthGap) >= nearest {
			continue // at least so many letters are added or left out
		}
		if d := editDistance(word, w); d < nearest {
			best, nearest = w, d
		}
	}
	return best
}

// editDistance returns how many letters must be changed, added, left out or
// swapped with their neighbour to make b of a.
func editDistance(a, b string) int {
	// The rows for the letters of a so far: the last, and the two before it.
	width := len(b) + 1
	cells := make([]int, 3*width)
	before, above, row := cells[:width], cells[width:2*width], cells[2*width:]
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		before, above, row = above, row, before
		row[0] = i
		for j := 1; j <= len(b); j++ {
			change := 1
			if a[i-1] == b[j-1] {
				change = 0
			}
			row[j] = min(above[j]+1, row[j-1]+1, above[j-1]+change)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
	}
	return row[len(b)]
}

// MisspellingError is the error for an unknown name that resembles a known one.
type MisspellingError struct {
	Fault string // what is unknown
	Hint  string // the question that suggests the known name
}

func (e *MisspellingError) Error() string { return e.Fault + ": " + e.Hint }
