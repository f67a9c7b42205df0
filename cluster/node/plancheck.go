package node

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/interfaces"
)

// A plan in a journal may come from an attacker who has taken over a node. It is carried
// out on all nodes. So it may do only what the plans of clusterctl do.

// planOps are the operations that the scripts have.
var planOps = []OpKind{
	OpPut, OpStage, OpSwap, OpRestore, OpStart, OpStop, OpEnable, OpReset, OpBoot, OpAgain, OpRevive, OpDisable, OpTest, OpUnstage, OpUnswap, OpAside,
	OpReload, OpExpect, OpVotes, OpForget, OpOnline, OpIDs, OpWrite, OpRekey, OpHasten,
	OpReread, OpReach, OpPublish, OpShare, OpPmxcfs, OpWritable, OpPurge, OpOwe,
	OpQuiet, OpRouse, OpDisarmed, OpCertify, OpUnregister,
	OpTry, OpLaunch, OpAwait, OpConfirm, OpReturn, OpPending,
}

var (
	operationID  = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z-]*$`) // it names a directory on each node
	stepID       = regexp.MustCompile(`^[^\s/]+$`)                  // it is a word in the journal
	contentHash  = regexp.MustCompile(`^(|` + Absent + `|[0-9a-f]{64})$`)
	networkWords = regexp.MustCompile(`^([A-Za-z][0-9A-Za-z._:-]*[=@#>~][0-9A-Za-z.:/_-]+( |$))*$`)
	fileMode     = regexp.MustCompile(`^(|0[0-7]{3})$`)
)

// Check refuses a plan that does something that no plan of clusterctl does.
func (p *Plan) Check() error {
	names := p.NodeNames()
	if len(names) == 0 {
		return errors.New("it names no node")
	}
	for _, was := range p.Seen {
		if was.Baseline == nil {
			continue
		}
		for _, unit := range slices.Concat(was.Baseline.Running, was.Baseline.Enabled) { // remedies name them in commands
			if !slices.Contains(managedUnits(), unit) {
				return fmt.Errorf("clusterctl does not manage %q", unit)
			}
		}
	}
	for _, s := range p.Steps {
		if !stepID.MatchString(s.ID) {
			return fmt.Errorf("it has a step %q", s.ID)
		}
		for _, act := range append([]Act{s.Do}, s.Undo...) {
			if i := slices.IndexFunc(act.Nodes, func(n string) bool { return !slices.Contains(names, n) }); i >= 0 {
				return fmt.Errorf("step %s is for %q, which does not take part", s.ID, act.Nodes[i])
			}
			for _, op := range act.Ops {
				if err := op.check(); err != nil {
					return fmt.Errorf("step %s: %w", s.ID, err)
				}
			}
		}
	}
	return nil
}

// check refuses an unknown or malformed operation, and one on something that
// clusterctl does not manage.
func (o Op) check() error {
	switch {
	case !slices.Contains(planOps, o.Kind):
		return fmt.Errorf("there is no operation %q", o.Kind)
	case !o.isManaged():
		return fmt.Errorf("clusterctl does not manage %q", o.Path+o.Unit)
	case !contentHash.MatchString(o.Blob), !contentHash.MatchString(o.Base):
		return fmt.Errorf("%q and %q are not both hashes", o.Blob, o.Base)
	case !fileMode.MatchString(o.Mode):
		return fmt.Errorf("%q is no mode of a file", o.Mode)
	case (o.BeginsTrial() || o.Kind == OpReturn) &&
		slices.ContainsFunc(strings.Fields(o.Name), func(n string) bool { return interfaces.CheckName(n) != nil }):
		return fmt.Errorf("%q are no interfaces", o.Name) // they are arguments of ifup
	case o.Kind == OpConfirm && !networkWords.MatchString(o.Name):
		return fmt.Errorf("%q does not describe interfaces", o.Name) // they name files below /sys
	case o.Kind == OpPurge && (o.Name == "" || strings.ContainsAny(o.Name, "/.")):
		return fmt.Errorf("%q is no node", o.Name) // it names a directory
	}
	return nil
}
