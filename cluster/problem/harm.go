package problem

import (
	"strings"

	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// HarmKind says what a harm can cost.
type HarmKind string

// The kinds of harm. The pause while work moves to another node is none of them.
const (
	LostData      HarmKind = "lost data"
	SecondQuorum  HarmKind = "split brain"
	RunsTwice     HarmKind = "work that runs twice"
	Outage        HarmKind = "outage"     // a guest or resource stays down, or the cluster loses quorum
	Reset         HarmKind = "node reset" // by fencing or by a watchdog
	ExposedAccess HarmKind = "exposed access"
)

// Harm marks a warning that a plan may run only with the admin's consent.
// Its value is the argument of --accept that gives this consent.
type Harm string

// Words returns one word for each subject of the harm.
func (h Harm) Words() []string {
	if h == "" {
		return nil
	}
	return strings.Split(string(h), ",")
}

// AcceptWord returns the word for --accept that covers one subject of a code, or all of them if subject is "".
func AcceptWord(code Code, subject string) string {
	if subject == "" {
		return string(code)
	}
	return string(code) + ":" + strings.ReplaceAll(subject, ",", "%2C") // commas separate words
}

// AsHarm returns the problem as a warning that needs consent for each subject, such as a node, guest or resource.
// Without subjects, only the code itself accepts it.
func (p Problem) AsHarm(kind HarmKind, subjects ...string) Problem {
	if len(subjects) == 0 {
		subjects = []string{""}
	}

	words := make([]string, len(subjects))
	for i, subject := range subjects {
		words[i] = AcceptWord(p.Code, subject)
	}
	p.isWarning, p.Kind, p.Harm = true, kind, Harm(strings.Join(words, ","))
	return p
}

// AsTaken returns a harm that was refused as a warning again.
func (p Problem) AsTaken() Problem {
	p.isWarning = p.Harm != ""
	return p
}

// AddHarm appends a warning that needs consent for each subject. The remedy says how to avoid the harm.
func (ps *Problems) AddHarm(kind HarmKind, code Code, subjects []string, node string, remedy howto.Remedy, format string, args ...any) {
	*ps = append(*ps, New(code, node, remedy, format, args...).AsHarm(kind, subjects...))
}

// AcceptWords returns the words for --accept that cover all harms among the problems.
func (ps Problems) AcceptWords() []string {
	var words []string
	for _, p := range ps {
		words = append(words, p.Harm.Words()...)
	}
	return lists.SortedSet(words)
}

// JoinedHarm returns one harm that has the words of all harms among the problems.
func (ps Problems) JoinedHarm() Harm { return Harm(strings.Join(ps.AcceptWords(), ",")) }
