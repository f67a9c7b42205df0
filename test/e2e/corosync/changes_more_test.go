//go:build linux && node

package corosync

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// More of what is done to a cluster while it runs.
//
//suite:containers 100s
//suite:runs conf unset, conf restore, conf edit, separate
func TestNodeMoreChanges(t *testing.T) {
	t.Parallel()
	changesInTurn(site.New(t, lab.Options{Nodes: 3, Links: 2}), []namedChange{
		{"conf restore", restoresKeys},
		{"conf edit", looksAndEdits},
		{"conf sync of a node that was stopped", syncsStopped},
		{"two admins at once", changesAtOnce},
		{"restart of all nodes", restartsAll},
		{"separate", separates},
	})
}

// restoresKeys sets the token, takes it away, and gets it back.
func restoresKeys(s *site.Site) {
	t := s.T
	watchers := s.Watch(s.Names()...)
	s.Must(0, "-H", "n1", "conf", "set", "totem.token", "1200")
	version := versionOf(t, conf(s, "n1"))
	s.Must(0, "-H", "n1", "conf", "unset", "totem.token")
	s.Healthy()
	s.Must(0, "-H", "n1", "conf", "restore", fmt.Sprint(version), "--yes")
	s.Healthy()
	pingsFollowToken(s)
	if token := runtime(s, "n2")["totem.token"].Text; token != "1200" {
		t.Errorf("after the way back it runs with token %q", token)
	}
	for _, w := range watchers {
		w.Unbroken(t)
	}
}

// edits is a run of conf edit with a command for an editor.
func edits(s *site.Site, editor string, args ...string) site.Result {
	s.T.Helper()
	cmd := s.CtlCommand(s.T.Context(), append([]string{"-H", "n1", "conf", "edit"}, args...)...)
	cmd.Env = append(cmd.Env, "VISUAL="+editor, "TMPDIR="+s.T.TempDir())
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	_ = cmd.Run() // the exit code tells
	return site.Result{Out: out.String(), Err: errs.String(), Code: cmd.ProcessState.ExitCode()}
}

// looksAndEdits checks what conf show, get, check and diff say of the cluster, and
// what conf edit does, on a cluster that runs with a token of 1200.
func looksAndEdits(s *site.Site) {
	t := s.T
	t.Helper()
	expect := func(r site.Result, code int, says ...string) {
		t.Helper()
		for _, text := range says {
			if r.Code != code || !strings.Contains(r.Out+r.Err, text) {
				t.Errorf("want exit code %d and %q: %v", code, text, r)
			}
		}
	}
	expect(s.Ctl("-H", "n1", "conf", "diff"), cli.ExitOK, "")
	expect(s.Ctl("-H", "n1", "conf", "show"), cli.ExitOK, "Name:             prod", "n3", "the cluster's")
	expect(s.Ctl("-H", "n1", "conf", "check"), cli.ExitOK, "/etc/corosync/corosync.conf on 3 nodes (corosync 3.1): no problems found")
	expect(s.Ctl("-H", "n1", "conf", "get", "totem.token"), cli.ExitOK, "1200")
	expect(s.Ctl("-H", "n1", "conf", "get", "totem.join"), cli.ExitFailed, "The value currently in effect is 50.")

	// One file is edited by hand, and not reloaded.
	was := conf(s, "n2")
	s.On("n2", "sed -i -e 's/token: 1200/token: 1900/' -e 's/ring1_addr: .*/ring1_addr: 127.0.0.1/' /etc/corosync/corosync.conf")
	expect(s.Ctl("-H", "n1", "conf", "diff"), cli.ExitBad,
		"corosync.conf on n2 differs from the cluster's configuration", "token: 1200 ms -> 1900 ms",
		"The running configuration on n2 differs from corosync.conf", "link replace in two steps  ring1_addr of n2")
	manual.Check(s.T, "docs/configuration.md", "clusterctl conf diff", s.Ctl("-H", "n1", "conf", "diff").Out)
	expect(s.Ctl("-H", "n1", "conf", "check"), cli.ExitBad, "n2:/etc/corosync/corosync.conf:", "127.0.0.1 is a loopback address")
	expect(s.Ctl("-H", "n1", "conf", "show"), cli.ExitOK, "another one")
	expect(s.Ctl("-H", "n1", "conf", "get", "totem.token"), cli.ExitOK,
		"n2: corosync.conf on this node has totem.token 1900", "n2: corosync is running with totem.token 1200")
	var got struct {
		Files []struct {
			Node           string
			Same           bool
			Settings, Runs []struct{ Value string }
			Effective      map[string]string
		}
	}
	if err := json.Unmarshal([]byte(s.Must(cli.ExitOK, "-H", "n1", "conf", "get", "totem.token", "-o", "json").Out), &got); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"1200", "1900", "1200"} {
		k := got.Files[i]
		// The effective token is longer the more nodes there are.
		if k.Settings[0].Value != want || k.Runs[0].Value != "1200" || k.Effective["totem.token"] != "1850" || k.Same != (want == "1200") {
			t.Errorf("totem.token of %s: %+v", k.Node, k)
		}
	}
	if err := s.Node("n2").WriteFile(node.ConfPath, []byte(was), 0o644); err != nil {
		t.Fatal(err)
	}
	expect(s.Ctl("-H", "n1", "conf", "diff"), cli.ExitOK, "")

	expect(edits(s, `sed -i "s/token: 1200/# for the backup\n    token: 1500/"`), cli.ExitOK, "cluster prod is now running config_version")
	s.Healthy()
	pingsFollowToken(s)
	if !strings.Contains(conf(s, "n3"), "    # for the backup\n    token: 1500\n") {
		t.Errorf("what was edited is not there:\n%s", conf(s, "n3"))
	}
}

// syncsStopped has n3 miss a change, and gives it to n3 before it is started.
func syncsStopped(s *site.Site) {
	t := s.T
	s.Must(0, "-H", "n1", "stop", "n3")
	version := versionOf(t, conf(s, "n1")) + 1
	edit(s, "n1", 1100, version)
	edit(s, "n2", 1100, version)
	s.On("n1", "corosync-cfgtool -R")
	s.On("n3", "head -c 256 /dev/zero >/etc/corosync/authkey")
	s.Must(0, "-H", "n1", "conf", "sync")
	if conf(s, "n3") != conf(s, "n1") {
		t.Error("n3 has another file than n1")
	}
	s.Must(0, "-H", "n1", "start", "n3")
	s.Healthy()
}

// changesAtOnce has two admins change the same cluster at the same time: each change is
// there in the end, or was refused with a reason, and there are never two files.
func changesAtOnce(s *site.Site) {
	t := s.T
	watchers := s.Watch(s.Names()...)
	for i := range rounds(t, 1) {
		settings := [2][2]string{{"totem.join", fmt.Sprint(60 + i)}, {"totem.merge", fmt.Sprint(300 + i)}}
		var cmds [2]*exec.Cmd
		var errs [2]bytes.Buffer
		var wg sync.WaitGroup
		for j, set := range settings {
			cmds[j] = s.CtlCommand(t.Context(), "-H", []string{"n1", "n3"}[j], "conf", "set", set[0], set[1])
			cmds[j].Stderr = &errs[j]
			wg.Go(func() { _ = cmds[j].Run() }) // its exit code tells
		}
		wg.Wait()
		oneConf(s, s.Names()...)
		through := 0
		for j, set := range settings {
			path, err := corosyncconf.ParsePath(set[0])
			if err != nil {
				t.Fatal(err)
			}
			f, err := corosyncconf.Parse("", []byte(conf(s, "n2")))
			if err != nil {
				t.Fatal(err)
			}
			found, err := f.Get(path)
			there := err == nil && len(found) == 1 && found[0].Value == set[1]
			code := cmds[j].ProcessState.ExitCode()
			switch {
			case there != (code == cli.ExitOK):
				t.Errorf("round %d: %s is there: %t, but the exit code is %d:\n%s", i, set[0], there, code, errs[j].String())
			case !there && !strings.Contains(errs[j].String(), "error: "):
				t.Errorf("round %d: refused without a reason:\n%s", i, errs[j].String())
			case there:
				through++
			}
		}
		if through == 0 {
			t.Errorf("round %d: neither went through:\n%s\n%s", i, errs[0].String(), errs[1].String())
		}
	}
	for _, w := range watchers {
		w.Unbroken(t)
	}
}

// restartsAll checks changes for which all nodes are stopped. If a node does not come up, all of it is undone.
func restartsAll(s *site.Site) {
	t := s.T
	// One node does not start with the new name.
	const bad = "/etc/systemd/system/corosync.service.d/bad.conf"
	s.On("n3", "mkdir -p $(dirname "+bad+"); printf '[Service]\nExecStartPre=/bin/sh -c \"! grep -q other /etc/corosync/corosync.conf\"\n' >"+bad+"; systemctl daemon-reload")
	r := s.Must(cli.ExitFailed, "-H", "n1", "--yes", "conf", "set", "totem.cluster_name", "other", "--restart")
	if !strings.Contains(r.Err, "n3: ") || !strings.Contains(r.Err, "were rolled back") {
		t.Errorf("the failure does not name n3, and that all was taken back: %v", r)
	}
	s.On("n3", "rm "+bad+"; systemctl daemon-reload")
	s.Healthy()
	if st := s.Status("-H", "n2"); st.Cluster.Name != "prod" {
		t.Errorf("the cluster is called %s", st.Cluster.Name)
	}

	changesTransport(s)
}

// changesTransport goes from knet to udpu and back.
func changesTransport(s *site.Site) {
	t := s.T
	// knet to udpu, which has one link and no encryption, and back.
	knet := filepath.Join(t.TempDir(), "knet.conf")
	if err := os.WriteFile(knet, []byte(conf(s, "n1")), 0o600); err != nil {
		t.Fatal(err)
	}
	udpu := "sed -i -e 's/transport: knet/transport: udpu/' -e '/crypto_/d' -e '/link_mode/d' -e '/ring1_addr/d'"
	if r := edits(s, udpu); r.Code != cli.ExitFailed || !strings.Contains(r.Err, "requires stopping corosync on all nodes at the same time") {
		t.Errorf("udpu without --restart: %v", r)
	}
	if r := edits(s, udpu, "--restart"); r.Code != cli.ExitUsage || !strings.Contains(r.Err, "--yes") {
		t.Errorf("all nodes are stopped unasked: %v", r)
	}
	if r := edits(s, udpu, "--restart", "--yes", "--accept", "config-invalid:unencrypted"); r.Code != cli.ExitOK {
		t.Fatalf("to udpu: %v", r)
	}
	if st := s.Status("-H", "n1"); st.Cluster.Transport != "udpu" || st.Cluster.Links != 1 || len(st.Problems) > 0 {
		t.Errorf("on udpu: %+v, %v", st.Cluster, st.Problems)
	}
	for _, n := range s.Names() {
		if log := s.On(n, "journalctl -q -b -u corosync -o cat | grep 'Initializing transport' | tail -n 1"); !strings.Contains(log, "UDP/IP Unicast") {
			t.Errorf("%s: %s", n, log)
		}
	}
	if r := edits(s, "cp "+knet, "--restart", "--yes"); r.Code != cli.ExitOK {
		t.Fatalf("back to knet: %v", r)
	}
	s.Healthy()
	if st := s.Status("-H", "n3"); st.Cluster.Transport != "knet" || st.Cluster.CryptoCipher != "aes256" {
		t.Errorf("back on knet: %+v", st.Cluster)
	}
}

// separates checks that a node that was separated is out, and that a cluster can be made of it alone.
func separates(s *site.Site) {
	t := s.T
	r := s.Must(cli.ExitOK, "separate", "n3", "--yes")
	const want = "removed n3 from cluster prod; n3 is now a standalone machine\nRemaining manual steps:\n" +
		"  -> The node and the cluster must not both use the same shared storage."
	if !strings.Contains(r.Out, want) {
		t.Error(r)
	}
	if out := s.On("n3", "ls /etc/corosync/corosync.conf /etc/corosync/authkey /var/lib/corosync/ringid_3 2>/dev/null; systemctl is-active corosync; systemctl is-enabled corosync; true"); strings.Fields(out)[0] != "inactive" || strings.Fields(out)[1] != "disabled" {
		t.Errorf("n3 still has of the cluster: %s", out)
	}
	if st := s.GoodStatus("-H", "n1"); len(st.Problems) > 0 || len(st.Nodes) != 2 {
		t.Errorf("the rest: %+v", st)
	}
	s.Must(cli.ExitOK, "create", "solo", "n3", "--link", s.Net(0).String())
	if st := s.Status("-H", "n3"); !st.Quorum.Quorate || st.Cluster.Name != "solo" || len(st.Problems) > 0 {
		t.Errorf("n3 by itself: %+v", st)
	}
}
