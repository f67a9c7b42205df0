package transfer_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
)

// A job for all guests takes whatever is on its node when it runs, and prunes by storage and guest id.
func TestNoJobPrunesTheBackupsOfAGuestThatMigrates(t *testing.T) {
	const (
		keepTwo  = "\tprune-backups keep-last=2\n"
		keepYear = "\tprune-backups keep-monthly=12\n"
		toPBS    = "\tstorage pbs\n"
		toLocal  = "\tstorage local\n"
		toTank   = "\tstorage tank\n"
		own      = "vzdump: own\n"
		ownAll   = own + "\tall 1\n"
		theirAll = "vzdump: theirs\n\tall 1\n"
		onN1     = "\tnode n1\n"
		onN2     = "\tnode n2\n"
		asList   = "\tvmid 100\n"
		forNew   = "vzdump: own-new\n\tall 1\n"
		keepAll  = "\tprune-backups keep-all=1\n"
		notOwn   = "\texclude 100\n" + onN2
		excluded = "theirs exclude - 100"
		backup   = "backup 100 pbs:backup/vm/100/2026-01-01T00:00:00Z"
	)
	withStorage := func(storage, jobs string) pmxcfs.Database {
		return pmxcfs.Database{"storage.cfg": installedLocal + installedLVM + storage, "jobs.cfg": jobs}
	}
	withBackups := withStorage(pbsStorage, "")
	withBackups["?volumes"] = backup

	for _, tt := range []struct {
		name         string
		own, cluster pmxcfs.Database
		want         string // what is written to jobs.cfg
	}{
		{
			"the machine's job prunes storage of the cluster",
			withStorage(pbsStorage, ownAll+toPBS+keepTwo), withStorage(pbsStorage, ""), own + toPBS + asList + keepTwo,
		},
		{
			"it has only a list of exclusions",
			withStorage(pbsStorage, own+"\texclude 555\n"+toPBS+keepTwo), withStorage(pbsStorage, ""), own + toPBS + asList + keepTwo,
		},
		{
			"it prunes local storage on which the cluster keeps more",
			withStorage("", ownAll+toLocal+keepTwo), withStorage("", theirAll+"\texclude 100\n"+toLocal+keepYear), own + toLocal + asList + keepTwo,
		},
		{
			"it prunes a directory that may be mounted from the cluster's server",
			withStorage(tankStorage, ownAll+toTank+keepTwo), withStorage(pbsStorage, "vzdump: theirs\n\tvmid 555\n"+toPBS),
			own + toTank + asList + keepTwo + onN2,
		},
		{"vzdump.conf chooses its storage", withStorage("", ownAll+keepTwo), nil, own + asList + keepTwo + onN2},
		{
			"it keeps everything", withStorage(pbsStorage, ownAll+toPBS), withStorage(pbsStorage, ""),
			own + toPBS + asList + keepAll + forNew + toPBS + keepAll + notOwn,
		},
		{
			"it removes nothing", withStorage(pbsStorage, ownAll+toPBS+keepTwo+"\tremove 0\n"), withStorage(pbsStorage, ""),
			own + toPBS + "\tremove 0\n" + asList + keepTwo + forNew + toPBS + keepTwo + "\tremove 0\n" + notOwn,
		},
		{"only the machine has its directory", withStorage(tankStorage, ownAll+toTank+keepTwo), nil, ownAll + toTank + keepTwo + onN2},
		{
			"the cluster keeps the same on local storage",
			withStorage("", ownAll+toLocal+keepTwo), withStorage("", theirAll+"\texclude 100\n"+toLocal+keepTwo), own + toLocal + asList + keepTwo,
		},

		{"a job of another node prunes the machine's storage", withBackups, withStorage(pbsStorage, theirAll+toPBS+keepTwo+onN1), excluded},
		{"that node's vzdump.conf decides what it keeps", withBackups, withStorage(pbsStorage, theirAll+toPBS+onN1), excluded},
		{"that job keeps everything", withBackups, withStorage(pbsStorage, theirAll+toPBS+"\tprune-backups keep-all=1\n"+onN1), ""},
		{"that job prunes its node's local storage", withBackups, withStorage(pbsStorage, theirAll+toLocal+keepTwo+onN1), ""},
		{"the machine lacks that job's storage", pmxcfs.Database{"?volumes": localBackup}, withStorage(pbsStorage, theirAll+toPBS+keepTwo+onN1), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			machine := installed("n2", tt.own)
			machine[vmFile] = "memory: 48\n"
			ps, transfers := checkJoin(t, installed("n1", tt.cluster), machine)
			if ps.Err() != nil || tt.want == excluded && !ps.HasCode(problem.CodeGuests, "n2") {
				t.Fatalf("the problems are %v", ps)
			}
			if got := written(t, transfers[0])["jobs.cfg"]; got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAnOldJobOfAnotherNodeIsWarnedOf(t *testing.T) {
	cluster := installed("n1", pmxcfs.Database{"vzdump.cron": "0 2 * * 6 root vzdump --all 1 --node n1\n"})
	ps, _ := checkJoin(t, cluster, installed("n2", pmxcfs.Database{vmFile: "memory: 48\n"}))
	if ps.Err() != nil || !ps.HasCode(problem.CodeGuestBackups, "n2") {
		t.Errorf("the problems are %v", ps)
	}
}

func TestAMergedJobDoesNotReachTheGuestsOfAnEarlierMachine(t *testing.T) {
	const job = "vzdump: daily\n\tall 1\n\tstorage local\n\tprune-backups keep-last=3\n"
	ps, transfers := checkJoin(t,
		installed("n1", pmxcfs.Database{"jobs.cfg": job + "\tnode n1\n"}),
		installed("n2", pmxcfs.Database{vmFile: "memory: 48\n", "?volumes": localBackup}),
		installed("n3", pmxcfs.Database{"nodes/n3/qemu-server/300.conf": "memory: 48\n", "jobs.cfg": job}))
	if ps.Err() != nil {
		t.Fatal(ps)
	}
	if got := written(t, transfers[1])["jobs.cfg"]; strings.Contains(got, "daily node n1 -") || !strings.Contains(got, "\tvmid 300\n") {
		t.Errorf("n3 writes %q", got)
	}
}

func TestEachJobForAllGuestsCoversNewOnes(t *testing.T) {
	job := func(id, storage string) string {
		return "vzdump: " + id + "\n\tall 1\n\tschedule " + id + "\n\tstorage " + storage + "\n\n"
	}
	const storage = installedLocal + pbsStorage
	for _, tt := range []struct {
		name, own, cluster string
		want               []string
	}{
		{"two storages", job("sat", "pbs") + job("sun", "local"), "", []string{"sat-new", "sun-new"}},
		{"two schedules", job("sat", "pbs") + job("sun", "pbs"), "", []string{"sat-new", "sun-new"}},
		{"the cluster covers one storage", job("sat", "pbs") + job("sun", "local"), job("mon", "pbs"), []string{"sun-new"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, transfers := checkJoin(t,
				installed("n1", pmxcfs.Database{"storage.cfg": storage, "jobs.cfg": tt.cluster}),
				installed("n2", pmxcfs.Database{"storage.cfg": storage, "jobs.cfg": tt.own, vmFile: "memory: 48\n"}))
			if got := regexp.MustCompile(`\w+-new`).FindAllString(written(t, transfers[0])["jobs.cfg"], -1); !slices.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}
