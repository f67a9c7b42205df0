package text

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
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

// Duration returns a duration as the messages have it: "14.7 s", "8 minutes".
func Duration(d time.Duration) string {
	switch {
	case d < 100*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f minutes", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}

// Times returns "once" or "3 times".
func Times(count int) string { return SingularOrPlural(count, "once", fmt.Sprint(count, " times")) }

// wordPattern matches a word or a host name. A full stop belongs to it only in the middle.
var wordPattern = regexp.MustCompile(`[\pL\pN_-]+(?:\.[\pL\pN_-]+)*`)

// HasWord reports whether text contains a word, such as the name of a node, whatever punctuation is around it.
func HasWord(text, word string) bool {
	return slices.Contains(wordPattern.FindAllString(text, -1), word)
}

// WithoutWord removes a word from text, except where it is part of a longer word or name.
func WithoutWord(text, word string) string {
	if word == "" || !strings.Contains(text, word) {
		return text
	}
	if wordPattern.FindString(word) != word { // an IPv6 address, for example
		return strings.ReplaceAll(text, word, "")
	}
	return wordPattern.ReplaceAllStringFunc(text, func(found string) string {
		if found == word {
			return ""
		}
		return found
	})
}

// PlusList joins the names in a partition: "n1+n2". Of very many names it shows only the first.
func PlusList(names []string) string {
	if most := 12; len(names) > most {
		return fmt.Sprintf("%s+%d more", strings.Join(names[:most-4], "+"), len(names)-most+4)
	}
	return strings.Join(names, "+")
}
