//go:build linux && node

package main

import (
	"slices"
	"testing"

	"clusterctl/corosyncconf"
)

// corosync -t accepts a sample of files both before and after one of their remedies was followed.
//
//suite:containers 8s ci
func TestNodeCorosyncAcceptsAdvisedFiles(t *testing.T) {
	const perCode = 12
	version := [3]int{3, 1, 7} // of Debian 12
	var questions []answeredQuestion
	asked := map[corosyncconf.Code]int{}
	for _, q := range filesToAdviseOn(t, usualAdviceFiles) {
		_, findings := ourVerdict(q.Conf, sandboxMachine(debian(version), q.Hostname))
		if slices.ContainsFunc(findings, refused) {
			continue
		}
		for _, x := range findings {
			results := followRemedy(q.Conf, x)
			if len(results) == 0 || consequences.MatchString(x.Remedy) || asked[x.Code] == perCode {
				continue
			}
			asked[x.Code]++
			for _, conf := range append(results, q.Conf) {
				questions = append(questions, answeredQuestion{question{conf, q.Hostname}, version, verdict{}})
			}
		}
	}

	r, err := compareAll(t.Context(), job{Suite: "bookworm", Samples: "../../testdata/conf", Again: questions})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range r.Differ {
		t.Errorf("corosync %s says %s:\n%s\n%s", r.Corosync, d.Theirs, d.Conf, d.Output)
	}
	if accepted := r.Count[corosyncconf.Accepted]; accepted == 0 || accepted != len(questions) {
		t.Errorf("corosync %s has accepted %d of %d files", r.Corosync, accepted, len(questions))
	}
	t.Logf("%d files, for the remedies of %d codes", len(questions), len(asked))
}
