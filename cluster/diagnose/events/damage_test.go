package events

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/logfile"
)

var damageSeeds = flag.Int("damage", 40, "how many seeds TestDamageInventsNothing tries")

// soundLogs returns the written cases, and the recorded log of each planted fault.
func soundLogs(t *testing.T) (logs [][]caseLine) {
	for _, row := range cases {
		logs = append(logs, caseLines(t, row.name))
	}
	for _, row := range plantedFaults {
		s := recorded(t, row.log)
		period := s.after(row.fault)
		var lines []caseLine
		for _, log := range s.logs {
			for _, l := range log.lines {
				if l.Text == logfile.TextBoot {
					l.Program, l.Text = "kernel", "Linux version 6.1"
				}
				if l.Program != logfile.OwnProgram && (Span{period.Since, period.Until}).has(l.Time) {
					lines = append(lines, caseLine{l.Time, log.node, l.Program, "1", l.Text})
				}
			}
		}
		if slices.SortStableFunc(lines, func(a, b caseLine) int { return a.time.Compare(b.time) }); len(lines) > 10 {
			logs = append(logs, lines)
		}
	}
	return logs
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// savedLog is a log on its way into a file.
type savedLog struct {
	*rand.Rand
	lines []caseLine
	texts []string
}

func (s *savedLog) change(to func(l caseLine, text string) string) {
	for i, l := range s.lines {
		s.texts[i] = strings.TrimSuffix(to(l, s.texts[i]), "\n")
	}
}

// damages are in the order in which they can befall one log. Only one with a note may change the incidents.
var damages = []struct {
	name, note string
	apply      func(*savedLog)
}{
	{"zone names", "", func(s *savedLog) {
		zones := map[string]*time.Location{}
		s.change(func(l caseLine, _ string) string {
			zones[l.host] = cmp.Or(zones[l.host], pick(s.Rand, time.UTC, time.FixedZone("CEST", 2*3600), time.FixedZone("EST", -5*3600)))
			l.time = l.time.In(zones[l.host])
			return formats["short-full"](l)
		})
	}},
	{"units", "", func(s *savedLog) {
		units := map[string]string{"systemd": "init.scope", "kernel": "kernel", "pmxcfs": "pve-cluster.service"}
		s.change(func(l caseLine, text string) string {
			unit := cmp.Or(units[l.program], l.program+".service")
			if strings.HasPrefix(unit, "pacemaker") {
				unit = "pacemaker.service"
			}
			return strings.Replace(text, l.program+"[", unit+"[", 1)
		})
	}},
	{"pager", "are truncated", func(s *savedLog) {
		width, mark := 80+s.IntN(60), pick(s.Rand, ">", "> ", "$")
		s.change(func(_ caseLine, text string) string {
			if len(text) > width {
				return text[:width-1] + mark
			}
			return text
		})
	}},
	{"times of a terminal", "", func(s *savedLog) {
		prefix := pick(s.Rand, "[2027-01-28 14:52:36.040] ", "[14:52:36] ", "Jan 28 14:52:36 ")
		s.change(func(_ caseLine, text string) string { return prefix + text })
	}},
	{"marks", "", func(s *savedLog) {
		s.change(func(_ caseLine, text string) string {
			return pick(s.Rand, "", "\t", "①\t", "(1) ", "→", "here ==> ", "12. ") + text
		})
	}},
	{"markup", "", func(s *savedLog) {
		form := pick(s.Rand, "%s<br>", "%s<br />", "<p>%s</p>", `<span class="line">%s</span>`, `"%s",`, "**%s**", "`%s`", "| %s |", "“%s”")
		s.change(func(_ caseLine, text string) string { return fmt.Sprintf(form, text) })
	}},
	{"newest first", "", func(s *savedLog) {
		seconds := slices.CompactFunc(slices.Clone(s.lines), func(a, b caseLine) bool { return a.time.Unix() == b.time.Unix() })
		if len(seconds) > 4 { // fewer times do not show the order if the clocks go back between them
			slices.Reverse(s.texts)
		}
	}},
}

// outline returns the incidents without their quotations.
func outline(h *History) (text string) {
	for _, i := range h.Incidents {
		text += fmt.Sprintln(i.Start.Unix(), i.Cause, i.Nodes, i.QuorumLost, i.Ongoing)
	}
	return text
}

func TestDamageInventsNothing(t *testing.T) {
	inZone(t, "Europe/Berlin")
	logs := soundLogs(t)
	for seed := range *damageSeeds {
		s := &savedLog{Rand: rand.New(rand.NewPCG(uint64(seed), 0))}
		s.lines = slices.Clone(pick(s.Rand, logs...))
		// Summer time ends in the middle of some logs. Others are of an earlier year, which only one of two copies tells.
		middle := pick(s.Rand, time.Date(2026, 10, 25, 1, 0, 0, 0, time.UTC), time.Date(2026, 7, 1, 9, 0, 0, 0, time.UTC),
			time.Date(2023, 5, 8, 9, 0, 0, 0, time.UTC))
		shift, text := middle.Sub(s.lines[len(s.lines)/2].time), ""
		for i, l := range s.lines {
			s.lines[i].time = l.time.Add(shift).Local()
			text += s.lines[i].format(time.RFC3339)
			s.texts = append(s.texts, strings.TrimSpace(s.lines[i].short()))
		}
		names, note := []string{middle.Format(time.DateOnly)}, ""
		for _, d := range damages {
			if s.IntN(4) == 0 {
				d.apply(s)
				names, note = append(names, d.name), cmp.Or(note, d.note)
			}
		}
		files := map[string]string{"log": strings.Join(s.texts, "\n")}
		if middle.Year() == 2023 {
			files["journal"] = "-- Journal begins at Mon 2023-05-08 06:25:11 UTC, ends at Mon 2023-05-08 19:40:03 UTC. --\n" + files["log"]
		}
		sound, damaged := readArchive(t, map[string]string{"log": text}).History, readArchive(t, files).History
		if fault := compareDamaged(sound, damaged, note); fault != "" {
			t.Errorf("seed %d, %q: %s\n%swant\n%s", seed, names, fault, outline(damaged), outline(sound))
		}
	}
}

// compareDamaged says what is wrong with the history of a damaged log, or returns "". A cause may become unknown.
func compareDamaged(sound, damaged *History, note string) string {
	if outline(damaged) != outline(sound) && (note == "" || !strings.Contains(fmt.Sprint(damaged.Assumptions), note)) {
		return "other incidents, and no note"
	}
	known := nodesOf(sound)
	for _, e := range sound.Events {
		known = append(known, e.Node, e.Peer)
	}
	for _, name := range nodesOf(damaged) {
		if !slices.Contains(known, name) {
			return "the new node " + name
		}
	}
	for _, i := range damaged.Incidents {
		if i.Cause != Unknown && !slices.ContainsFunc(sound.Incidents, func(o Incident) bool { return o.Cause == i.Cause }) {
			return "the new cause " + string(i.Cause)
		}
	}
	return ""
}
