package node

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"clusterctl/internal/op"
)

// A plan in a journal may come from an attacker who has taken over a node. It is carried
// out on all nodes. So it may do only what the plans of clusterctl do.

var (
	operationID = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z-]*$`) // it names a directory on each node
	stepID      = regexp.MustCompile(`^[^\s/]+$`)                  // it is a word in the journal
)

// Check refuses a plan that does something that no plan of clusterctl does.
func (p *Plan) Check() error {
	names := p.NodeNames()
	if len(names) == 0 {
		return errors.New("the plan contains no nodes")
	}
	for _, was := range p.Seen {
		if was.Baseline == nil {
			continue
		}
		for _, unit := range slices.Concat(was.Baseline.Running, was.Baseline.Enabled) { // remedies name them in commands
			if !slices.Contains(managedUnits(), unit) {
				return fmt.Errorf("%q is not managed by clusterctl", unit)
			}
		}
	}
	for _, s := range p.Steps {
		if !stepID.MatchString(s.ID) {
			return fmt.Errorf("invalid step id %q", s.ID)
		}
		for _, act := range append([]Act{s.Do}, s.Undo...) {
			if i := slices.IndexFunc(act.Nodes, func(n string) bool { return !slices.Contains(names, n) }); i >= 0 {
				return fmt.Errorf("step %s refers to node %q, which is not part of the plan", s.ID, act.Nodes[i])
			}
			for _, o := range act.Ops {
				if err := checkOp(o); err != nil {
					return fmt.Errorf("step %s: %w", s.ID, err)
				}
			}
		}
	}
	return nil
}

// checkOp refuses an unknown or malformed operation, and one on something that clusterctl does not manage.
func checkOp(o Op) error {
	if err := op.Check(o); err != nil {
		return err
	}
	if !isManaged(o) {
		return fmt.Errorf("%q is not managed by clusterctl", o.Path+o.Unit)
	}
	for _, unit := range op.HeldUnitsOf(o) {
		if !slices.Contains(managedUnits(), unit) {
			return fmt.Errorf("%q is not managed by clusterctl", unit)
		}
	}
	return nil
}
