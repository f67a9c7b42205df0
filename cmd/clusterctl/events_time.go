package main

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ageInDays matches an age that begins with days or weeks, which time.ParseDuration does not know.
var ageInDays = regexp.MustCompile(`^(\d{1,4})([dw])(.*)$`)

// parseMoment reads the value of a flag that is a time, or an age such as 7d. A time without a zone is in that of now.
// A time of day is the last one that was.
func parseMoment(flag, text string, now time.Time) (time.Time, error) {
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	if t, ok := map[string]time.Time{"now": now, "today": midnight, "yesterday": midnight.AddDate(0, 0, -1)}[text]; ok {
		return t, nil
	}
	if age, ok := parseAgeOfMoment(text); ok {
		return now.Add(-age), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); err == nil && t.Year() >= 1970 {
			return t.In(now.Location()), nil
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if clock, err := time.Parse(layout, text); err == nil {
			t := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, nil
		}
	}
	return time.Time{}, usageText(
		`invalid value %q for %s: expected an age such as 90m, 24h or 7d, or a time such as 03:00 or "2026-01-31 03:00"`, text, flag)
}

func parseAgeOfMoment(text string) (time.Duration, bool) {
	var days time.Duration
	if m := ageInDays.FindStringSubmatch(text); m != nil {
		count, _ := strconv.Atoi(m[1])
		if days = time.Duration(count) * 24 * time.Hour; m[2] == "w" {
			days *= 7
		}
		if text = m[3]; text == "" {
			return days, true
		}
	}
	rest, err := time.ParseDuration(text)
	return days + rest, err == nil && rest >= 0 && days+rest >= 0
}
