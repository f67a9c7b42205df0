package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func TestDoctorRanksWhatItPrints(t *testing.T) {
	fault := doctor.Cause{Severity: problem.Error, Code: problem.CodeCannotFence, Message: "a fault"}
	notRoot := doctor.Cause{Severity: problem.Error, Code: problem.CodeNotRoot, Message: "not root"}
	warning := doctor.Cause{Severity: problem.Warning, Code: problem.CodeAutoUpdates, Message: "updates"}
	doubt := problem.New(problem.CodeCannotFailOver, "", howto.Say("plug it in"), "no carrier").AsNote(problem.Harmless("a test"))
	limit := problem.New(problem.CodePowerLoss, "", howto.Say("buy a PDU"), "only BMCs").AsNote(problem.Harmless("a test"))
	const (
		doubtLines = "\ncheck    no carrier [cannot-fail-over]\n         -> plug it in\n"
	)
	forecast := func(notes problem.Problems, causes ...doctor.Cause) cluster.Diagnosis {
		return cluster.Diagnosis{Causes: causes, Notes: append(notes, limit), Limits: problem.Problems{limit}, Basis: "checked: votes"}
	}

	for _, tt := range []struct {
		name   string
		found  cluster.Diagnosis
		health health
		code   int
		want   string
	}{
		{"limits are healthy", forecast(nil), healthy, cli.ExitOK, "the cluster is healthy\n"},
		{
			"a doubt is not", forecast(problem.Problems{doubt}), needsChecking, cli.ExitOK,
			"the cluster needs attention: failover may not work\n" + doubtLines,
		},
		{
			"a doubt comes between errors and warnings", forecast(problem.Problems{doubt}, fault, warning), broken, cli.ExitBad,
			"the cluster has errors\n\nerror    a fault [cannot-fence]\n" + doubtLines +
				"\nwarning  updates [automatic-updates]\n",
		},
		{
			"a warning breaks nothing", cluster.Diagnosis{Causes: []doctor.Cause{warning}}, needsChecking, cli.ExitBad,
			"the cluster needs attention: there are warnings\n\nwarning  updates [automatic-updates]\n",
		},
		{
			"what cannot be read is not broken", cluster.Diagnosis{Causes: []doctor.Cause{notRoot}}, needsChecking, cli.ExitBad,
			"the cluster needs attention: some checks could not be completed\n\nerror    not root [not-root]\n",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, err := os.Create(filepath.Join(t.TempDir(), "out"))
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			sh := testShared(Env{Out: out, Err: out})

			code := exitCode(t.Context(), doctorOf(sh).printDiagnosis(&tt.found))
			got, err := os.ReadFile(out.Name())
			if diff := cmp.Diff(tt.want, string(got)); diff != "" || err != nil || code != tt.code {
				t.Errorf("exit code %d, %v (-want +got):\n%s", code, err, diff)
			}

			if doc := newDoctorDocument(&tt.found); doc.Health != tt.health || len(doc.Notes) != len(tt.found.Notes) {
				t.Errorf("JSON: %+v", doc)
			}
		})
	}
}
