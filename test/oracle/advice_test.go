//go:build linux

package main

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

const usualAdviceFiles = 2500

var adviceFiles = flag.Int("advice-files", usualAdviceFiles, "in how many files the remedies are followed")

// slipsOf returns lines that an admin might write in place of a setting. corosync ignores or misreads most of them.
func slipsOf(name, value string) []string {
	return []string{
		name + ": " + value,
		name + "x: " + value,
		name[strings.Index(name, "_")+1:] + ": " + value,
		name + `: "` + value + `"`,
		name + ": " + value + " # why",
	}
}

var sectionStart = regexp.MustCompile(`^\s*\w+ \{`)

// slipInto adds a line with a slip to a sample, or misspells the name of a section.
func slipInto(rng *rand.Rand, name string, sample []byte) []byte {
	f, _ := corosyncconf.Parse(name, sample)
	key := knownKeys[rng.IntN(len(knownKeys))]
	values := valuesFor(key)
	slips := slipsOf(strings.Replace(key.Name, "*", "0", 1), values[rng.IntN(len(values))])
	if rng.IntN(6) == 0 {
		key.Section = knownKeys[rng.IntN(len(knownKeys))].Section
	}
	lines := strings.Split(string(withLine(f, key, slips[rng.IntN(len(slips))]).Bytes()), "\n")
	if i := rng.IntN(len(lines)); sectionStart.MatchString(lines[i]) {
		lines[i] = strings.Replace(lines[i], " {", "x {", 1)
	}
	return []byte(strings.Join(lines, "\n"))
}

// filesToAdviseOn returns the same files each time: generated ones, and samples with a slip. Each comes with its number.
func filesToAdviseOn(t *testing.T, count int) iter.Seq2[int, question] {
	const seed = 6
	samples := readSamples(t)
	return func(yield func(int, question) bool) {
		for n := range count {
			q := generateQuestion(seed, n, samples)
			if rng := rand.New(rand.NewPCG(seed, uint64(n))); n%3 > 0 {
				q.Conf = slipInto(rng, fmt.Sprint(n), samples[rng.IntN(len(samples))])
			}
			if !yield(n, q) {
				return
			}
		}
	}
}

// The ranks of a file, by its worst finding.
const (
	works = iota
	hasError
	isRefused
)

func rankOf(findings []corosyncconf.Finding) int {
	rank := works
	for _, x := range findings {
		if x.RefusedBy != corosyncconf.Accepted {
			return isRefused
		}
		if x.Severity == corosyncconf.Bad {
			rank = hasError
		}
	}
	return rank
}

// Whoever follows a remedy in a file that corosync accepts gets a file that is no worse, or was told by the remedy what else
// to fix. The tally shows which remedies were followed, and which need a person.
func TestAdviceNeverMakesAFileWorse(t *testing.T) {
	answers := newCensus(t)
	for n, q := range filesToAdviseOn(t, *adviceFiles) {
		answers.Case(fmt.Sprint("file ", n))
		old, _ := corosyncconf.Parse("", q.Conf)
		target := targetFor(n/2, q.Hostname)
		if n%2 == 0 {
			target = corosyncconf.Target{Release: old.GuessRelease()}
		}
		findings := old.Check(target)
		if rankOf(findings) == isRefused {
			continue
		}

		for _, x := range findings {
			results := followRemedy(q.Conf, x)
			if len(results) == 0 {
				answers.Add("needs a person", string(x.Code))
			}
			for _, conf := range results {
				edited, _ := corosyncconf.Parse("", conf)
				if rankOf(edited.Check(target)) <= rankOf(findings) {
					answers.Add("no worse", string(x.Code))
					continue
				}
				answers.Add("names its consequence", string(x.Code))
				caused := corosyncconf.Worse(old, edited, target)
				if !slices.ContainsFunc(caused, func(y corosyncconf.Finding) bool { return strings.Contains(x.Remedy, y.Message) }) {
					t.Errorf("file %d for %v, line %d: %q causes %+v\n%s", n, target.Release, x.Line, x.Remedy, caused, q.Conf)
				}
			}
		}
	}
	if *adviceFiles == usualAdviceFiles {
		answers.Compare("testdata/advice.tally")
	}
}
