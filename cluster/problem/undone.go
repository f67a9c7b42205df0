package problem

import (
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// AsUndone returns the problem as a warning that names a part of the job which the plan leaves undone.
// The command does the rest, and exits with 3.
func (p Problem) AsUndone() Problem {
	p.isWarning, p.IsUndone = true, true
	return p
}

// AddUndone appends a warning that names a part of the job which is left undone. The remedy says how to finish it.
func (ps *Problems) AddUndone(code Code, node string, remedy howto.Remedy, format string, args ...any) {
	*ps = append(*ps, New(code, node, remedy, format, args...).AsUndone())
}

// Undone returns the problems that name a part of the job which is left undone.
func (ps Problems) Undone() Problems {
	return lists.Filter(ps, func(p Problem) bool { return p.IsUndone })
}
