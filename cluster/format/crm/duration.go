package crm

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// longestTime is the limit of Pacemaker's intervals, about 50 days.
const longestTime = math.MaxUint32 * time.Millisecond

const day = 24 * time.Hour

var (
	// Pacemaker drops a fraction, and reads only the first letters of a unit: 1.5hours is one hour.
	numberWithUnit = regexp.MustCompile(`(?i)^\s*\+?(\d+)[\d.]*\s*(ms|us|s|m|h|$)`)
	units          = map[string]time.Duration{
		"": time.Second, "ms": time.Millisecond, "us": time.Microsecond, "s": time.Second, "m": time.Minute, "h": time.Hour,
	}

	// An ISO 8601 duration, such as P1DT30M. M stands for months before the T, and for minutes after it.
	isoDuration = regexp.MustCompile(`^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?|(?:(\d+)H)?)(?:(\d+)S)?\s*$`)
	isoUnits    = []time.Duration{365 * day, 30 * day, 7 * day, day, time.Hour, time.Minute, time.Hour, time.Second}
)

// ParseTime reads a duration as Pacemaker does: seconds, a number with a unit, or ISO 8601 (crm_get_msec and
// pcmk_parse_interval_spec in strings.c). An empty text is a setting that is not set, and gives 0. For any other text,
// the duration is unknown.
func ParseTime(text string) (d time.Duration, isKnown bool) {
	if m := numberWithUnit.FindStringSubmatch(text); m != nil {
		return multiply(m[1], units[strings.ToLower(m[2])]).Truncate(time.Millisecond), true
	}
	if m := isoDuration.FindStringSubmatch(text); m != nil {
		for i, count := range m[1:] {
			if count != "" {
				d, isKnown = min(d+multiply(count, isoUnits[i]), longestTime), true
			}
		}
		return d, isKnown
	}
	return 0, text == ""
}

// multiply returns so many units, but at most longestTime.
func multiply(digits string, unit time.Duration) time.Duration {
	count, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || unit > 0 && count > int64(longestTime/unit) {
		return longestTime
	}
	return time.Duration(count) * unit
}
