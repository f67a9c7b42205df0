package logfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// Many logs have no year and no time zone. The files' own dates and this computer's zone stand in for them, unless other
// logs among the files have better information.

// settleYears moves sources without a year to the year of those that have one. It returns what was assumed.
func settleYears(sources []*Source) []string {
	open := lists.Filter(sources, func(s *Source) bool { return !s.isYearSure })
	if len(open) == 0 {
		return nil
	}
	dated := SpanOf(lists.Filter(sources, func(s *Source) bool { return s.isYearSure && len(s.Lines) != 0 }))
	near := Span{dated.Start.AddDate(0, -1, 0), dated.End.AddDate(0, 1, 0)}
	basis := "the file modification times"
	for _, s := range open {
		for years := 0; !dated.End.IsZero() && !s.End.AddDate(years, 0, 0).Before(near.Start); years-- {
			if s.Start.AddDate(years, 0, 0).Before(near.End) {
				s.setYearAndZone(years, s.zone)
				basis = "the other logs"
				break
			}
		}
	}
	assumed := SpanOf(open)
	years := fmt.Sprint(assumed.Start.Year())
	if assumed.End.Year() != assumed.Start.Year() {
		years += fmt.Sprintf(" to %d", assumed.End.Year())
	}
	return []string{fmt.Sprintf("Timestamps without a year are assumed to be from %s, based on %s.", years, basis)}
}

const zoneLayout = "UTC-07:00"

// settleZones moves the sources without a time zone. It returns what was assumed.
func settleZones(sources []*Source, hosts map[string][]*Source) []string {
	rings := map[string]time.Time{}
	var stated *time.Location
	for _, s := range sources {
		if s.hasZone {
			addRings(rings, s)
			stated = cmp.Or(stated, s.statedZone())
		}
	}
	byZone := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		zone := stated
		for _, s := range hosts[name] {
			zone = cmp.Or(s.statedZone(), zone)
		}
		open := lists.Filter(hosts[name], func(s *Source) bool { return !s.hasZone })
		if len(open) > 0 {
			assumed := settleZone(open, zone, rings)
			byZone[assumed] = append(byZone[assumed], name)
		}
	}
	var notes []string
	if stated != nil {
		at := sources[0].End
		if shown, logged := at.Local().Format(zoneLayout), at.In(stated).Format(zoneLayout); shown != logged {
			notes = append(notes, fmt.Sprintf("Times are shown in this computer's time zone (%s). The logs use %s.", shown, logged))
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(byZone)) {
		notes = append(notes, fmt.Sprintf("Timestamps from %s that have no time zone are assumed to be in %s.",
			problem.NamesOrCount(byZone[zone]), zone))
	}
	return notes
}

// statedZone returns nil if the source has no zone or is in UTC, which journalctl also uses on machines in other zones.
func (s *Source) statedZone() *time.Location {
	if s.last.offset == 0 {
		return nil
	}
	return time.FixedZone("", int(s.last.offset.Seconds()))
}

// settleZone moves the sources of one host to a zone, and further if the memberships in other logs show that it is
// wrong. It returns the words for the zone.
func settleZone(sources []*Source, stated *time.Location, rings map[string]time.Time) string {
	zone, basis := sources[0].zone, "this computer's time zone"
	if stated != nil {
		zone, basis = stated, "the time zone of the other logs"
	}
	own := map[string]time.Time{}
	for _, s := range sources {
		s.setYearAndZone(0, zone)
		addRings(own, s)
	}
	if ahead := zoneDifference(own, rings); ahead != 0 {
		_, offset := sources[0].End.In(zone).Zone()
		zone, basis = time.FixedZone("", offset+int(ahead.Seconds())), "based on membership changes in the other logs"
	}
	for _, s := range sources {
		s.setYearAndZone(0, zone)
		addRings(rings, s)
	}
	return sources[0].End.In(zone).Format(zoneLayout) + ", " + basis
}

// zoneDifference returns by how many quarters of an hour most rings are later in one log than in others.
func zoneDifference(own, others map[string]time.Time) time.Duration {
	var differences []time.Duration
	for ring, t := range own {
		if d := t.Sub(others[ring]); d.Abs() <= 26*time.Hour && (d-d.Round(15*time.Minute)).Abs() < 2*time.Minute {
			differences = append(differences, d.Round(15*time.Minute))
		}
	}
	if len(differences) == 0 {
		return 0
	}
	slices.Sort(differences)
	return differences[len(differences)/2]
}

// addRings adds the ids of the memberships that a source has, with their times.
func addRings(rings map[string]time.Time, s *Source) {
	for _, l := range s.Lines {
		if _, rest, ok := strings.Cut(l.Text, "A new membership ("); ok {
			ring, _, _ := strings.Cut(rest, ")")
			rings[ring] = cmp.Or(rings[ring], l.Time)
		}
	}
}
