//go:build linux

package main

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
	"clusterctl/test/tally"
)

var versions = [][3]int{{2, 4, 6}, {3, 1, 7}, {3, 0, 1}, {3, 1, 9}, {2, 4, 2}, {3, 1, 2}, {3, 0, 4}, {3, 1, 10}, {3, 1, 11}}

// particulars are the parts of a message that come from the file: quotations, and words that are not plain English.
var particulars = regexp.MustCompile(`"(\\.|[^"])*"|\S*[^a-zA-Z ,;]\S*|\S{20,}`)

// A census counts what corosyncconf answers.
type census struct {
	*tally.Tally
	t      *testing.T
	shapes map[string]string
}

func newCensus(t *testing.T) census { return census{tally.New(t), t, map[string]string{}} }

// addText counts a text without its particulars, and the short numbers among them.
func (c census) addText(topic, text string) {
	if c.shapes[text] == "" {
		c.shapes[text] = particulars.ReplaceAllString(strings.TrimSuffix(text, "."), "_")
	}
	c.Add(topic, c.shapes[text])
	for word := range strings.FieldsSeq(text) {
		if len(word) <= 3 && strings.Trim(word, "-.0123456789") == "" {
			c.Add("number", word)
		}
	}
}

// addFindings also checks that each finding can be shown: it has a known code, a text, and a place in the file.
func (c census) addFindings(f *corosyncconf.File, findings []corosyncconf.Finding) {
	lines := bytes.Count(f.Bytes(), []byte("\n")) + 1
	for _, x := range findings {
		isListed := slices.ContainsFunc(codes, func(info corosyncconf.CodeInfo) bool { return info.Code == x.Code })
		isInFile := x.Line >= 0 && x.Line <= lines && (x.Line > 0) == (x.Col > 0)
		if !isListed || !isInFile || x.Message == "" || x.Remedy == "" {
			c.t.Errorf("%s: malformed finding %+v", f.Name(), x)
		}
		c.Add(string(x.Code), string(x.Severity)+" "+string(x.RefusedBy))
		c.addText(string(x.Code), x.Message)
		c.addText(string(x.Code), x.Remedy)
		c.Add("line", strconv.Itoa(min(x.Line, 60)))
		c.Add("column", strconv.Itoa(min(x.Col, 40)))
	}
}

var codes = corosyncconf.CodeTable()

// targetFor varies the version of corosync, and what is known about the machine.
func targetFor(n int, hostname string) corosyncconf.Target {
	version := versions[n%len(versions)]
	target := corosyncconf.Target{Release: releaseOf(version), PVE: n%7 == 0}
	if n%4 > 0 {
		target.Here = sandboxMachine(debian(version), hostname)
		target.Here.LacksPlugin = func(string) bool { return n%5 == 0 }
	}
	return target
}

func TestFindingsInGeneratedFiles(t *testing.T) {
	samples := readSamples(t)
	answers := newCensus(t)
	for n := range 3000 {
		q := generateQuestion(2, n, samples)
		f, _ := corosyncconf.Parse(fmt.Sprintf("seed 2, number %d", n), q.Conf)
		answers.Case(f.Name())
		answers.addFindings(f, f.Check(targetFor(n, q.Hostname)))
		if n%10 == 0 {
			answers.Add("release", f.GuessRelease().String())
			answers.Add("host names", strconv.Itoa(len(f.Hosts())))
		}
		if !bytes.Equal(f.Bytes(), q.Conf) {
			t.Errorf("%s: the check has changed the file", f.Name())
		}
	}
	answers.Compare("testdata/findings.tally")
}

// valuesFor returns values of a key at and around its limits.
func valuesFor(k corosyncconf.Key) []string {
	switch {
	case len(k.Values) > 0:
		return slices.Concat(k.Values, k.Values24, []string{"other"})
	case k.Type == corosyncconf.Number:
		return strings.Fields(fmt.Sprint(k.Min-1, k.Min, 1, 3, 100, k.Max, k.Max+1) + " " + k.Default)
	}
	return []string{"0", "1", "yes", "lowest", "10.0.0.9", "fe80::1", "/tmp", "1 9"}
}

// Each key is set in the sample files, to values at its limits, and removed from them.
func TestEditsOfEveryKey(t *testing.T) {
	answers := newCensus(t)
	rng := rand.New(rand.NewPCG(1, 1))
	for i, sample := range readSamples(t) {
		old, _ := corosyncconf.Parse(fmt.Sprint("sample ", i), sample)
		release := old.GuessRelease()
		for _, path := range old.Paths(release) {
			target := corosyncconf.Target{Release: release}
			if rng.IntN(3) == 0 {
				target = targetFor(rng.IntN(1000), "n1")
			}
			key, _ := path.Key()
			values := valuesFor(key)
			value := values[rng.IntN(len(values))]
			answers.Case(fmt.Sprintf("%s, %s=%s", old.Name(), path, value))

			answers.Add("valid", strconv.FormatBool(path.Check(value, target.Release) == nil))
			edited := old.Clone()
			if err := edited.Set(path, value); err != nil {
				answers.addText("refused", err.Error())
			} else {
				answers.addEdit(old, edited, target)
			}

			edited = old.Clone()
			if wasSet, _ := edited.Unset(path); wasSet {
				answers.addEdit(old, edited, target)
			}
		}
	}
	answers.Compare("testdata/edits.tally")
}

func TestChangesBetweenFiles(t *testing.T) {
	samples := readSamples(t)
	answers := newCensus(t)
	previous := corosyncconf.New("an empty file")
	for n := range 400 {
		f, err := corosyncconf.Parse(fmt.Sprintf("seed 3, number %d", n), generateQuestion(3, n, samples).Conf)
		if err != nil {
			continue
		}
		answers.Case(previous.Name() + " to " + f.Name())
		release := targetFor(n, "").Release
		answers.addChanges(corosyncconf.Compare(previous, f, release))
		if changes := corosyncconf.Compare(f, f.Clone(), release); len(changes) > 0 {
			t.Errorf("%s differs from itself: %+v", f.Name(), changes)
		}
		previous = f
	}
	answers.Compare("testdata/changes.tally")
}

func (c census) addEdit(old, edited *corosyncconf.File, target corosyncconf.Target) {
	c.addChanges(corosyncconf.Compare(old, edited, target.Release))
	c.addFindings(edited, corosyncconf.Worse(old, edited, target))
}

func (c census) addChanges(changes []corosyncconf.Change) {
	for _, change := range changes {
		c.addText("words", change.Words)
		c.addText("remark", change.Remark)
		c.addText("cmap", change.CmapKey+" "+change.CmapValue)
		c.AddFields("change", corosyncconf.Change{
			Kind: change.Kind, Effect: change.Effect, Node: change.Node, Link: change.Link, Ignored: change.Ignored, Twice: change.Twice,
		})
	}
}

// Unlike clusterctl, an editor writes any value, and any spelling of a key.
func TestFindingsAfterEditsByHand(t *testing.T) {
	answers := newCensus(t)
	n := 0
	for _, name := range []string{"2.4-rrp", "3.1-qdevice", "3.1-pve"} {
		text, err := os.ReadFile("../../testdata/conf/" + name + ".conf")
		if err != nil {
			t.Fatal(err)
		}
		sample, _ := corosyncconf.Parse(name, text)
		release := sample.GuessRelease()
		for _, key := range corosyncconf.Keys() {
			for _, line := range linesFor(key) {
				n++
				target := targetFor(n, "n1")
				if target.Release != release {
					target = corosyncconf.Target{Release: release}
				}
				answers.Case(fmt.Sprintf("%s, %s { %s }", name, key.Section, line))
				f := withLine(sample, key, line)
				answers.addFindings(f, f.Check(target))
				conf := f.ConfigIn(release)
				answers.Add("votes", fmt.Sprint(conf.ExpectedVotes(), conf.ExpectedVotesWith(1), conf.DeviceVotes()))
				answers.Add("timeout and port", fmt.Sprint(conf.TokenTimeout(), conf.Port(0, release)))
			}
		}
	}
	answers.Compare("testdata/by-hand.tally")
}

func linesFor(key corosyncconf.Key) []string {
	name := strings.Replace(key.Name, "*", "0", 1)
	lines := []string{name + `: ""`, name[:len(name)-1] + ": 1", name[strings.Index(name, "_")+1:] + " : 1"}
	for _, value := range slices.Compact(slices.Sorted(slices.Values(valuesFor(key)))) {
		lines = append(lines, name+": "+value)
	}
	return lines
}

// withLine returns a file that has a line in place of a key, in the first section for that key.
func withLine(sample *corosyncconf.File, key corosyncconf.Key, line string) *corosyncconf.File {
	f := sample.Clone()
	section := f.Root()
	for name := range strings.SplitSeq(key.Section, ".") {
		if name == "" {
			break
		}
		if len(section.Sections(name)) == 0 {
			section.AddSection(name)
		}
		section = section.Sections(name)[0]
	}
	section.Unset(strings.Replace(key.Name, "*", "0", 1))

	lines := slices.Insert(strings.Split(string(f.Bytes()), "\n"), section.Line(), line)
	f, _ = corosyncconf.Parse(sample.Name(), []byte(strings.Join(lines, "\n")))
	return f
}

// A corosync that has just read a file has nothing of it left to load.
func TestFilesReadBackFromTheDatabase(t *testing.T) {
	answers := tally.New(t)
	for i, sample := range readSamples(t) {
		f, _ := corosyncconf.Parse(fmt.Sprint("sample ", i), sample)
		answers.Case(f.Name())
		release := f.GuessRelease()
		db := map[string]string{}
		storeSection(db, f.Root(), "")
		if changes := corosyncconf.Unloaded(db, f, release); len(changes) > 0 {
			t.Errorf("%s: %+v", f.Name(), changes)
		}

		answers.AddFields("config", f.ConfigIn(release))
		for _, setting := range corosyncconf.Running(db, release).Settings() {
			answers.Add("running", fmt.Sprint(setting.Path, " in line ", setting.Line))
		}
		for _, key := range slices.Sorted(maps.Keys(db)) {
			other := maps.Clone(db)
			other[key] = "7"
			for _, change := range corosyncconf.Unloaded(other, f, release) {
				answers.Add("unloaded", change.Path)
			}
		}
	}
	answers.Compare("testdata/database.tally")
}

// storeSection stores the keys as corosync's parser does, for files whose links are in order.
func storeSection(db map[string]string, s *corosyncconf.Section, prefix string) {
	for _, o := range s.Options() {
		if o.Key != "linknumber" && o.Key != "ringnumber" {
			db[prefix+o.Key] = o.Value
		}
	}
	for _, name := range strings.Fields("totem interface nodelist node quorum device net heuristics logging logger_subsys system") {
		for i, child := range s.Sections(name) {
			path := prefix + name + "."
			switch name {
			case "node", "interface":
				path += strconv.Itoa(i) + "."
			case "logger_subsys":
				subsystem, _ := child.Get("subsys")
				path += subsystem + "."
			}
			storeSection(db, child, path)
		}
	}
}
