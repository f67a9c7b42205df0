package transfer_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/test/recording"
)

// These tests plan with the answers of real Proxmox VE nodes. The node tests that have recorded them go on to carry the plans out.

func replay(t *testing.T, scene recording.Scene) map[string]recording.Outcome {
	t.Helper()
	r, err := recording.Load("../../../../testdata/recordings/pve/" + string(scene) + ".json.gz")
	if err != nil {
		t.Fatal(err)
	}

	client, ctx := r.Replay(t.Context())
	outcomes, err := scene.Play(ctx, client)
	if err != nil {
		t.Fatal(err)
	}
	for command, o := range outcomes {
		t.Logf("%s: %v", command, o.Findings)
		if o.Err != nil {
			t.Fatalf("%s: %v", command, o.Err)
		}
	}
	return outcomes
}

func opsOf(p *node.Plan, kind op.Kind) (ops []op.Op) {
	for _, step := range p.Steps {
		for _, o := range step.Do.Ops {
			if o.Kind == kind {
				ops = append(ops, o)
			}
		}
	}
	return ops
}

// importedBy returns what a plan writes into the cluster's /etc/pve.
func importedBy(t *testing.T, p *node.Plan) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, o := range opsOf(p, op.KindImportGuests) {
		maps.Copy(files, written(t, view.Transfer{Content: p.Blobs[o.Blob]}))
	}
	return files
}

// namesGuest reports whether a finding with a code is about a guest.
func namesGuest(o recording.Outcome, code problem.Code, id string) bool {
	return slices.ContainsFunc(o.Findings, func(p problem.Problem) bool { return p.Code == code && strings.Contains(p.Message, id) })
}

func TestRecordedMachinesJoinWithOneStorageAndOneJob(t *testing.T) {
	create := replay(t, recording.EqualJobs)["create"]
	files := importedBy(t, create.Plan)
	if files["jobs.cfg"] != "" || !strings.HasPrefix(files["storage.cfg"], "nas content backup backup,") {
		t.Errorf("the cluster gets %q", files)
	}
	for _, guest := range []string{"nodes/n2/qemu-server/100.conf", "nodes/n2/lxc/200.conf"} {
		if !strings.Contains(files[guest], " nas:") {
			t.Errorf("%s has no disk on nas:\n%s", guest, files[guest])
		}
	}
	if create.Findings.HasCode(problem.CodeGuestBackups, "") || create.Findings.HasCode(problem.CodeGuestRights, "") {
		t.Errorf("a rule is broken: %v", create.Findings)
	}
}

func TestARecordedOneNodeClusterJoinsWithItsHAGuest(t *testing.T) {
	p := replay(t, recording.OneNodeCluster)["add"].Plan
	changes := opsOf(p, op.KindChangeGuestID)
	if len(opsOf(p, op.KindDissolve)) != 1 || len(changes) != 1 || op.IDChangeOf(changes[0]).New != "101" {
		t.Errorf("the steps are %+v", p.Steps)
	}

	files := importedBy(t, p)
	for file, want := range map[string]string{
		"nodes/n2/qemu-server/101.conf": "tank:101/vm-101-disk-0",
		"storage.cfg":                   "\tnodes n2\n",
		"ha/resources.cfg":              "vm: 101\n\tmax_restart 3\n",
		"ha/rules.cfg":                  "\tnodes n2\n\tresources vm:101\n\tstrict 1\n",
	} {
		if !strings.Contains(files[file], want) {
			t.Errorf("%s gets %q, want %q", file, files[file], want)
		}
	}
}

func TestRecordedGuestsLeaveTheirNode(t *testing.T) {
	outcomes := replay(t, recording.RunningGuests)
	for _, command := range []string{"status", "doctor"} {
		if err := outcomes[command].Findings.Err(); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}

	drain := outcomes["drain"]
	moves := op.MigrationOf(opsOf(drain.Plan, op.KindMigrateGuests)[0]).Moves
	if want := []op.Move{{Guest: "vm:100", To: "n1"}, {Guest: "ct:200", To: "n1"}}; !slices.Equal(moves, want) {
		t.Errorf("drain moves %v, want %v", moves, want)
	}
	if drain.Findings.HasCode(problem.CodeGuestBackups, "") {
		t.Errorf("drain: %v", drain.Findings)
	}

	for _, command := range []string{"delnode", "separate", "destroy"} {
		if !namesGuest(outcomes[command], problem.CodeGuests, "vm:100") {
			t.Errorf("%s does not name the VM: %v", command, outcomes[command].Findings)
		}
	}
	for _, command := range []string{"separate", "destroy"} { // the only job writes to shared storage, and excludes the VM
		if o := outcomes[command]; !namesGuest(o, problem.CodeGuestBackups, "ct:200") || namesGuest(o, problem.CodeGuestBackups, "vm:100") {
			t.Errorf("%s: %v", command, o.Findings)
		}
	}
}

func TestRecordedGuestsOfADeadNodeAreSorted(t *testing.T) {
	outcomes := replay(t, recording.DeadNodes)
	for _, command := range []string{"status", "doctor"} {
		if found := outcomes[command].Findings; !found.HasCode(problem.CodeUnreachable, "n2") || !found.HasCode(problem.CodeUnreachable, "n3") {
			t.Errorf("%s finds %v", command, found)
		}
	}

	drain := outcomes["drain"]
	got := map[string]risk.Recovery{}
	for _, g := range drain.Plan.Recoveries {
		got[g.ID] = risk.Recovery{Way: g.Way, To: g.To, Starts: g.Starts}
	}
	started, stays := risk.Recovery{Way: risk.OnShared, To: "n1", Starts: true}, risk.Recovery{Way: risk.NotRecovered}
	want := map[string]risk.Recovery{"vm:100": started, "vm:101": started, "vm:102": stays, "vm:103": stays} // a local disk, and no KVM
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if !namesGuest(drain, problem.CodeGuestBackups, "vm:100") || namesGuest(drain, problem.CodeGuestBackups, "vm:101") {
		t.Errorf("a job in vzdump.cron covers VM 100 only on n2, but the warnings are %v", drain.Findings)
	}

	offersDrain := func(p problem.Problem) bool { return strings.Contains(p.Remedy.String(), "drain n2 --offline") }
	if !slices.ContainsFunc(outcomes["delnode"].Findings, offersDrain) {
		t.Errorf("delnode: %v", outcomes["delnode"].Findings)
	}
}
