package text

import (
	"fmt"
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
