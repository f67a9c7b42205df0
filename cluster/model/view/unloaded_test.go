package view_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// editedByHand is a cluster whose corosync.conf was edited on all nodes, without a new
// config_version or a reload.
func editedByHand(t *testing.T, old, new string) *clustertest.World {
	t.Helper()
	w := clustertest.Running(t, 3, 4, nil)
	w.Trouble = func(trouble string) {
		if !strings.Contains(trouble, "another one of this version") { // as the hand made it
			t.Errorf("quorum: %s", trouble)
		}
	}
	if !strings.Contains(w.Machine("n1").Running(), old) {
		t.Fatalf("no %q in\n%s", old, w.Machine("n1").Running())
	}
	clustertest.Replacing(w, old, new, "n1", "n2", "n3")
	return w
}

// mentions reports whether one of the problems has the code, and all texts in its message or
// remedy.
func mentions(ps problem.Problems, code problem.Code, texts ...string) bool {
	for _, p := range ps {
		found := p.Code == code
		for _, text := range texts {
			found = found && strings.Contains(p.String(), text)
		}
		if found {
			return true
		}
	}
	return false
}

func TestAnEditThatIsNotLoaded(t *testing.T) {
	const sync, rolling, full = "clusterctl conf sync", "clusterctl restart --all", "clusterctl stop --all"
	for name, c := range map[string]struct {
		old, new, key, remedy string
		cutsOff               bool
	}{
		"a changed hash":   {"crypto_hash: sha256", "crypto_hash: sha512", "crypto_hash: sha256 -> sha512", sync, true},
		"a removed cipher": {"crypto_cipher: aes256", "", "crypto_cipher", sync, true},
		"an added token":   {"totem {", "totem {\ntoken: 5000", "token", sync, false},
		"an added thread":  {"totem {", "totem {\nthreads: 2", "threads", rolling, false},
		"an added MTU":     {"totem {", "totem {\nnetmtu: 1300", "netmtu", full, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := editedByHand(t, c.old, c.new)
			if ps := status.New(w.View(t)).Problems; len(ps) != 1 || !mentions(ps, problem.CodeConfigPending, c.key, c.remedy) {
				t.Errorf("status: %v", ps)
			}
			_, err := dryrun.Restart(planner.ServiceSpec{All: true}, w.View(t))
			if mentions(problem.ProblemsOf(err), problem.CodeConfigPending, c.key, c.remedy) != c.cutsOff {
				t.Errorf("restart: %v", err)
			}
			p, err := w.PlanAdd(t, "n4")
			if c.remedy == full && !mentions(problem.ProblemsOf(err), problem.CodeConfigPending, c.key) ||
				c.remedy != full && (err != nil || !mentions(p.Notes, problem.CodeConfigPending, c.key)) {
				t.Errorf("add: %v", err)
			}
			p, err = dryrun.SyncConf(planner.SyncSpec{}, w.View(t), clustertest.Key)
			if c.remedy != sync {
				if !mentions(problem.ProblemsOf(err), problem.CodeNeedsRestart, c.key, c.remedy) {
					t.Errorf("conf sync: %v", err)
				}
				w.Restart()
			} else {
				w.MustRun(t, p, err)
			}
			if ps := status.New(w.View(t)).Problems; len(ps) > 0 {
				t.Errorf("after the remedy: %v", ps)
			}
		})
	}
}

func TestANodeIsNotStartedWithAnEditThatTheMembersLack(t *testing.T) {
	w := editedByHand(t, "crypto_hash: sha256", "crypto_hash: sha512")
	w.Machine("n3").Stop("corosync")
	_, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, w.View(t))
	if !mentions(problem.ProblemsOf(err), problem.CodeConfigPending, "n1", "crypto_hash") {
		t.Errorf("start: %v", err)
	}
}

func TestSettingAValueThatOnlyTheFileHasLoadsIt(t *testing.T) {
	w := editedByHand(t, "crypto_hash: sha256", "crypto_hash: sha512")
	p, err := dryrun.ChangeConf(planner.ConfSpec{What: "set it", Edit: func(f *corosyncconf.File) error {
		return f.Root().Section("totem").Set("crypto_hash", "sha512")
	}}, w.View(t))
	w.MustRun(t, p, err)
	if runs := w.Machine("n2").Running(); !strings.Contains(runs, "sha512") {
		t.Errorf("n2 runs\n%s", runs)
	}
}

func TestAKeyThatNoMemberHasReadBlocksARestart(t *testing.T) {
	for unread, isRefused := range map[int]bool{2: false, 3: true} {
		v := clustertest.Running(t, 3, 3, nil).View(t)
		for _, n := range v.Nodes[:unread] {
			n.Facts.KeyUnloaded = true
		}
		_, err := dryrun.Restart(planner.ServiceSpec{All: true}, v)
		if mentions(problem.ProblemsOf(err), problem.CodeConfigPending, "authkey", "conf sync") != isRefused {
			t.Errorf("%d members have not read it: %v", unread, err)
		}
	}
}

func TestAKeyThatMayBeTheSameIsAWarning(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	for _, n := range v.Nodes {
		n.Facts.KeyUnloaded = true
	}
	ps := status.New(v).Problems
	if ps.Err() != nil || !mentions(ps, problem.CodeConfigPending, "touch -r /run/corosync.pid /etc/corosync/authkey") {
		t.Error(ps)
	}
}

func TestAnUnreadKeyDoesNotBlockAReloadOfCorosync30(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	for _, n := range v.Nodes {
		n.Facts.KeyUnloaded, n.Facts.Corosync.Minor = true, 0
	}
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), v)
	if err != nil || !mentions(p.Notes, problem.CodeConfigPending, "touch -r") {
		t.Errorf("want a warning, got the error %v", err)
	}
}
