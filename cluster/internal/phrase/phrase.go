package phrase

import (
	"fmt"
	"strings"
)

// SingularOrPlural returns one if n is 1, and otherwise many.
func SingularOrPlural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// OrNothing returns head followed by text, or "" if text is empty.
func OrNothing(head, text string) string {
	if text == "" {
		return ""
	}
	return head + text
}

// ShortList joins up to three names. Of more, it gives two and the number of the rest.
func ShortList(names []string) string {
	if len(names) <= 3 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:2], ", "), len(names)-2)
}
