package crm_test

import (
	"testing"
	"time"

	"clusterctl/cluster/format/crm"
)

// The values are those that crm_parse_interval_spec of Pacemaker 2.1.5 returns.
func TestParseTimeAcceptsWhatPacemakerAccepts(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"": 0, "0": 0, "90": 90 * time.Second, " 20 s": 20 * time.Second, "20seconds": 20 * time.Second,
		"1hr": time.Hour, "2H": 2 * time.Hour, "3min": 3 * time.Minute, "500msec": 500 * time.Millisecond,
		"2500us": 2 * time.Millisecond, "1.9m": time.Minute, "1m30s": time.Minute,
		"PT1M30S": 90 * time.Second, "P1W2DT3H": 219 * time.Hour, "P1M": 720 * time.Hour, "P5S": 5 * time.Second,
		"9999999999h": 4294967295 * time.Millisecond,
	} {
		if got, isKnown := crm.ParseTime(text); got != want || !isKnown {
			t.Errorf("%q is %v (known: %t), want %v", text, got, isKnown, want)
		}
	}
	for _, text := range []string{"soon", "-1", "1d", "5 x", "P", "PT1X", "n1:5s", "lrm://"} {
		if got, isKnown := crm.ParseTime(text); isKnown {
			t.Errorf("%q is %v, want unknown", text, got)
		}
	}
}
