package problem

import "clusterctl/internal/howto"

// Reason says why nothing can come of a note. It is for whoever reads the code, and is never printed.
type Reason struct{ why string }

// Harmless returns the reason why a problem is only a note. Such a problem causes no harm of any HarmKind,
// and leaves no part of the job undone.
func Harmless(why string) Reason { return Reason{why} }

// AsNote returns the problem as a warning that needs no consent, and does not change the exit code.
func (p Problem) AsNote(Reason) Problem {
	p.isWarning = true
	return p
}

// AddNote appends a warning that needs no consent. It must be one that the admin can act on.
func (ps *Problems) AddNote(reason Reason, code Code, node string, remedy howto.Remedy, format string, args ...any) {
	*ps = append(*ps, New(code, node, remedy, format, args...).AsNote(reason))
}
