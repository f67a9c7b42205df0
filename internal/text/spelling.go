package text

import (
	"strings"

	"github.com/hbollon/go-edlib"
)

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
// An edit changes, adds or drops a letter, or swaps two neighbours.
func WordWithin(edits int, word string, words []string) string {
	best, nearest := "", edits+1
	for _, w := range words {
		if lengthGap := len(w) - len(word); max(lengthGap, -lengthGap) >= nearest {
			continue // at least so many letters are added or left out
		}
		if d := edlib.OSADamerauLevenshteinDistance(word, w); d < nearest {
			best, nearest = w, d
		}
	}
	return best
}

// MisspellingError is the error for an unknown name that resembles a known one.
type MisspellingError struct {
	Fault string // what is unknown
	Hint  string // the question that suggests the known name
}

func (e *MisspellingError) Error() string { return e.Fault + ": " + e.Hint }
