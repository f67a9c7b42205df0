// Package plantest checks what the tests of all planners expect of every plan.
package plantest

import (
	"errors"
	"fmt"
	"regexp"

	"clusterctl/cluster/node"
)

// internalWords matches what belongs in steps only: how clusterctl works, and a bare "it" for the file.
var internalWords = regexp.MustCompile(`miss_count_const|\b(put|test|validate|use|see) (it|them)\b|in place|conf\.new\b|` +
	`reload corosync (to|on all members)\b|install (the new )?(authkey and )?corosync\.conf|validate the new corosync\.conf:|` +
	`\b(stage|swap|blob|rollout|journal|the list|anew|stands)\b|%!`)

// CheckPhases returns an error for each step whose phase has no name, or one that is not in the admin's terms.
func CheckPhases(p *node.Plan) error {
	var errs []error
	for _, s := range p.Steps {
		if name := s.PhaseName(); name == "" || internalWords.MatchString(name) {
			errs = append(errs, fmt.Errorf("step %s is shown as %q: give it a phase in the admin's terms", s.ID, name))
		}
	}
	return errors.Join(errs...)
}
