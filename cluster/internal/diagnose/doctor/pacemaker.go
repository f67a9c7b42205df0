package doctor

import "clusterctl/cluster/problem"

// findPacemakerFaults adds what the examination of Pacemaker has found. --fix leaves all of it to the admin, because
// resources may move.
func (d *diagnosis) findPacemakerFaults() {
	var found problem.Problems
	d.asked.pacemaker.Diagnose(&found, d.v)
	for _, p := range found {
		c := d.causeOfProblem(p)
		if p.Code == problem.CodeCannotRun {
			c.explaining(p.Code)
		}
		d.causes = append(d.causes, c)
	}
}
