package sim

import (
	"clusterctl/cluster"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
)

// CausesOf returns the causes in the result of Client.Diagnose.
func CausesOf(d *cluster.Diagnosis, err error) ([]doctor.Cause, error) {
	if err != nil {
		return nil, err
	}
	return d.Causes, nil
}

// ReasonsOf returns the reasons against a stop in the result of Client.AskToStop.
func ReasonsOf(answer *verdict.Answer, err error) (problem.Problems, error) {
	if err != nil {
		return nil, err
	}
	return answer.Reasons, nil
}
