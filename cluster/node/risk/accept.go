package risk

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// mostSubjects is how many subjects of one code AcceptFlag lists. For more, it offers the code, unless that
// stands for several kinds of harm: a script would then accept kinds that nobody has seen.
const mostSubjects = 5

// OfferAccept returns a remedy that ends with the --accept for some words, ready to paste into a shell.
func OfferAccept(remedy howto.Remedy, words ...string) howto.Remedy {
	if len(words) == 0 {
		return remedy
	}
	return howto.Join(remedy, howto.Or(fmt.Sprintf("To accept this risk, add %s to the command", AcceptFlag(words))))
}

// AcceptFlag returns the --accept for some words, ready to paste into a shell.
func AcceptFlag(words []string) string {
	subjects := map[string]int{}
	for _, word := range words {
		code, _, _ := strings.Cut(word, ":")
		subjects[code]++
	}
	var offered []string
	for _, word := range words {
		if code, _, _ := strings.Cut(word, ":"); subjects[code] > mostSubjects && len(problem.Code(code).HarmKinds()) <= 1 {
			word = code
		}
		offered = lists.AppendNew(offered, word)
	}
	return "--accept " + ssh.Quote(strings.Join(offered, ","))
}

// Accepted has the words of one command, and remembers which of them have covered something. A nil Accepted covers nothing.
type Accepted struct {
	words []string
	used  map[string]bool
}

// NewAccepted returns the list of the words in texts. A text may have several words, separated by commas.
func NewAccepted(texts ...string) *Accepted {
	l := &Accepted{used: map[string]bool{}}
	for word := range strings.SplitSeq(strings.Join(texts, ","), ",") {
		word = strings.TrimSpace(word)
		if word != "" && !slices.Contains(l.words, word) {
			l.words = append(l.words, word)
		}
	}
	return l
}

// Covers reports whether the admin has accepted a subject, or its whole code.
func (l *Accepted) Covers(code problem.Code, subject string) bool {
	return l.CoversHarm(problem.Harm(problem.AcceptWord(code, subject)))
}

// CoversHarm reports whether h is a harm, and the admin has accepted all its subjects.
func (l *Accepted) CoversHarm(h problem.Harm) bool { return h != "" && len(l.Missing(h)) == 0 }

// Missing returns the words of a harm that the admin has not accepted.
func (l *Accepted) Missing(h problem.Harm) []string {
	var missing []string
	for _, word := range h.Words() {
		code, _, _ := strings.Cut(word, ":")
		isCovered := false
		for _, covering := range []string{code, word} {
			if l != nil && slices.Contains(l.words, covering) {
				l.used[covering], isCovered = true, true
			}
		}
		if !isCovered {
			missing = append(missing, word)
		}
	}
	return missing
}

// Named returns the words that name a subject. Unlike a bare code, they also cover a harm that no plan has foreseen.
func (l *Accepted) Named() []string {
	return lists.Filter(l.words, func(word string) bool { return strings.Contains(word, ":") })
}

// Used returns the words that have covered something so far.
func (l *Accepted) Used() []string {
	if l == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(l.used))
}

// Unused returns a warning for each word that has covered nothing so far.
func (l *Accepted) Unused() problem.Problems {
	if l == nil {
		return nil
	}
	var ps problem.Problems
	for _, word := range l.words {
		if !l.used[word] {
			ps.AddNote(problem.Harmless("a word that covers nothing accepts nothing"),
				problem.CodeNotNeeded, "", howto.Step("Check the spelling, or omit the option"),
				"--accept %s does not match any reported risk", ssh.Quote(word))
		}
	}
	return ps
}
