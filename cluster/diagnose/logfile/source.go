package logfile

import (
	"slices"
	"time"
)

// Source is the log of one host, from one file or from all files.
type Source struct {
	Host  string // "": the lines name none
	Lines []Line // those that the Filter selects, and those of OwnProgram
	Span         // of all its lines

	dating
	path       string
	zone       *time.Location // of the times that have none
	isCluster  bool           // it has lines of the cluster's own programs
	isYearSure bool

	// While the file is read, these times and the Span are those of stamp.time.
	last            stamp
	step            Span // from the line before the last to the last
	silence         Span // the last time in which nothing was logged
	booted          time.Time
	bootID          string
	floods          []flood
	persistentLines int
}

// SpanOf returns the time that sources cover together.
func SpanOf(sources []*Source) (whole Span) {
	for _, s := range sources {
		whole = Span{Earlier(whole.Start, s.Start), Later(whole.End, s.End)}
	}
	return whole
}

// flood is a message that a host logs again and again. One line stands for those that follow it.
type flood struct {
	*Class
	began, sampled, last time.Time
	index                int // of that line
	kept                 int // lines since it began
}

const (
	// FloodPause is the longest time between two lines of one flood. Nodes send a line of a long flood every 100 s.
	FloodPause = 2 * time.Minute

	// MostPersistent is how many lines are read before they count as a flood: see Class, and script/events.sh.
	MostPersistent = 500

	// variedLines is how many lines of a flood are all kept if its class IsVaried.
	variedLines = 6

	// bootSilence is the least time that a boot takes. For as long, services may log before the kernel's first line is written.
	bootSilence = 5 * time.Second
)

// advanceTo notes the time of the next line. Its year follows from the line before, or from when the file was written.
func (s *Source) advanceTo(at stamp, notAfter time.Time) {
	switch {
	case at.hasYear:
	case s.last.month == 0:
		at.year = notAfter.Year() + 1
		for isLeapDay := at.month == 2 && at.day == 29; at.time().After(notAfter.AddDate(0, 0, 1)) || isLeapDay && at.year%4 != 0; {
			at.year--
		}
	case at.month < s.last.month-1:
		at.year = s.last.year + 1
	case at.month == 12 && s.last.month == 1: // lines are a little out of order
		at.year = s.last.year - 1
	default:
		at.year = s.last.year
	}
	t := at.time()
	if t.After(s.End) || !s.hasZone && isClockChange(s.End.Sub(t)) {
		s.End = t
	}
	s.last, s.step, s.Start = at, Span{s.step.End, t}, Earlier(s.Start, t)
	if !t.Before(s.step.Start.Add(bootSilence)) {
		s.silence = s.step
	}
}

// timeOfNext returns the time for a line that is kept. Lines of the same second are spread out, to keep their order.
func (s *Source) timeOfNext(t time.Time) time.Time {
	if !s.hasZone {
		t = onClockOf(s.zone, t, 0)
	}
	if n := len(s.Lines); n > 0 && t.Nanosecond() == 0 && s.Lines[n-1].Time.Unix() == t.Unix() {
		return s.Lines[n-1].Time.Add(time.Nanosecond)
	}
	return t.Local()
}

// extendsFlood reports whether a line that was kept stands for this one too. The longer a flood lasts, the fewer of its
// lines are kept. The first after any other event is always kept, since the rules look for it there.
func (s *Source) extendsFlood(class *Class, at time.Time) bool {
	if class.IsPersistent {
		s.persistentLines++
	}
	if !class.IsFlood && (!class.IsPersistent || s.persistentLines <= MostPersistent) {
		s.floods = s.floods[:0]
		return false
	}
	i := slices.IndexFunc(s.floods, func(f flood) bool { return f.Class == class })
	if i < 0 {
		i, s.floods = len(s.floods), append(s.floods, flood{Class: class})
	}
	f := &s.floods[i]
	needsLines := class.IsVaried && f.kept < variedLines
	if pause := at.Sub(f.last); pause > FloodPause || pause < -time.Second {
		f.began, f.kept = at, 0
	} else if lasts := at.Sub(f.sampled); lasts < max(10*time.Second, f.sampled.Sub(f.began)) && !needsLines {
		f.last, s.Lines[f.index].Lasts = at, max(lasts, 0)
		s.Lines[f.index].Repeats++
		return true
	}
	f.sampled, f.last, f.index, f.kept = at, at, len(s.Lines), f.kept+1
	return false
}

// finish gives the span its zone. If the first line was given too late a year, it corrects all of them.
func (s *Source) finish(notAfter time.Time) {
	if !s.hasZone {
		s.Span = Span{onClockOf(s.zone, s.Start, 0), onClockOf(s.zone, s.End, 0)}
	}
	years := 0
	for !s.hasYear && s.End.AddDate(years, 0, 0).After(notAfter.AddDate(0, 0, 1)) {
		years--
	}
	s.setYearAndZone(years, s.zone)
}

// onClockOf returns when the clocks of a zone show what t does, some years later.
func onClockOf(zone *time.Location, t time.Time, years int) time.Time {
	return time.Date(t.Year()+years, t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
}

// setYearAndZone moves a source by years, and to a zone unless it has one. At the end of summer time the clocks show an hour
// twice. A line then gets the first of its two times that keeps the order.
func (s *Source) setYearAndZone(years int, zone *time.Location) {
	var previous time.Time
	s.moveTimes(func(t time.Time) time.Time {
		if s.hasZone {
			return t.UTC().AddDate(years, 0, 0).Local()
		}
		t = onClockOf(zone, t.In(s.zone), years)
		times := []time.Time{t.Add(-time.Hour), t, t.Add(time.Hour)}
		if i := slices.IndexFunc(times, func(o time.Time) bool { return o.Hour() == t.Hour() && previous.Sub(o) < time.Minute }); i >= 0 {
			t = times[i]
		}
		previous = t
		return t.Local()
	})
	s.zone = zone
}

// moveTimes changes all times, in the order of the file.
func (s *Source) moveTimes(to func(time.Time) time.Time) {
	end := s.End
	s.Span = Span{Start: to(s.Start)}
	for i := range s.Lines {
		s.Lines[i].Time = to(s.Lines[i].Time)
		s.End = Later(s.End, s.Lines[i].Time.Truncate(time.Microsecond)) // without what timeOfNext has added
	}
	s.End = Later(s.End, to(end))
}
