package risk

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// AcceptFlag returns --accept with an AcceptWord, ready to paste into a shell.
func AcceptFlag(code problem.Code, subject string) string {
	return "--accept " + ssh.Quote(problem.AcceptWord(code, subject))
}

// mostSubjects is how many subjects of one code OfferAccept lists. For more, it offers the code.
const mostSubjects = 5

// OfferAccept returns a remedy that ends with the --accept for some words, ready to paste into a shell.
func OfferAccept(remedy howto.Remedy, words ...string) howto.Remedy {
	if len(words) == 0 {
		return remedy
	}
	subjects := map[string]int{}
	for _, word := range words {
		code, _, _ := strings.Cut(word, ":")
		subjects[code]++
	}
	var offered []string
	for _, word := range words {
		if code, _, _ := strings.Cut(word, ":"); subjects[code] > mostSubjects {
			word = code
		}
		if !slices.Contains(offered, word) {
			offered = append(offered, word)
		}
	}
	return howto.Join(remedy,
		howto.Or(fmt.Sprintf("To accept this risk, add --accept %s to the command", ssh.Quote(strings.Join(offered, ",")))))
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
	isCovered := false
	for _, word := range []string{problem.AcceptWord(code, ""), problem.AcceptWord(code, subject)} {
		if l != nil && slices.Contains(l.words, word) {
			l.used[word], isCovered = true, true
		}
	}
	return isCovered
}

// Refuse is ps.Add for a refusal that --accept overrides. Its remedy ends with the flag. If it is covered, it is a warning.
func (l *Accepted) Refuse(ps *problem.Problems, code problem.Code, subject, node string, remedy howto.Remedy, format string, args ...any) {
	if l.Covers(code, subject) {
		ps.Warn(code, node, "", format+" (accepted)", args...)
		return
	}
	offer := fmt.Sprintf("To continue anyway, add %s to the command.", AcceptFlag(code, subject))
	ps.AddWith(code, node, howto.Join(remedy, howto.Say(offer).AsAlternative("")), format, args...)
}

// Used returns the words that have covered something so far.
func (l *Accepted) Used() []string {
	if l == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(l.used))
}

// MarkUsed notes that words have covered something in another Accepted.
func (l *Accepted) MarkUsed(words []string) {
	for _, word := range words {
		l.used[word] = true
	}
}

// Unused returns a warning for each word that has covered nothing so far.
func (l *Accepted) Unused() problem.Problems {
	if l == nil {
		return nil
	}
	var ps problem.Problems
	for _, word := range l.words {
		if !l.used[word] {
			ps.Warn(problem.CodeNotNeeded, "", "Check the spelling, or omit the option.",
				"--accept %s does not match any reported risk", ssh.Quote(word))
		}
	}
	return ps
}
