package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/sim"
)

// fixing runs doctor --fix on a simulated cluster of four, of which n3 is
// stopped and n2 has another file, and returns what it says in the end.
func fixing(t *testing.T, answers string, plant func(*sim.World)) (w *sim.World, code int, said string) {
	t.Helper()
	w = sim.New("n1", "n2", "n3", "n4")
	text := "totem {\n version: 2\n cluster_name: prod\n config_version: 2\n transport: knet\n crypto_cipher: aes256\n crypto_hash: sha256\n}\nnodelist {\n"
	for i := range 4 {
		text += fmt.Sprintf(" node {\n  name: n%d\n  nodeid: %d\n  ring0_addr: 10.0.0.%d\n }\n", i+1, i+1, i+1)
	}
	text += "}\nquorum {\n provider: corosync_votequorum\n}\n"
	if err := w.Form(text, strings.Repeat("k", node.MinKeySize), "n1", "n2", "n3", "n4"); err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").RunOwnSetting()
	w.Machine("n3").Stop("corosync")
	w.Settle()
	plant(w)

	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	sh := testShared(Env{Out: out, Err: out})
	sh.ui.quiet = true
	sh.ui.In, sh.ui.InTTY, sh.ui.ErrTTY = iotest.OneByteReader(strings.NewReader(answers)), true, true
	admin := w.Admin(1)
	p := sh.ui.progress()
	client := sh.runner.client(&connect.Connector{Connect: admin.Connect}, p, doctorOf(sh).askToFix)
	left, err := doctorOf(sh).fixCall()(client, t.Context(), []node.PlanNode{{Name: "n1"}})
	p.Close()
	if err == nil {
		err = doctorOf(sh).printDiagnosis(left)
	}
	text2, rerr := os.ReadFile(out.Name())
	if rerr != nil {
		t.Fatal(rerr)
	}
	if _, news := err.(badNews); err != nil && !news {
		t.Errorf("it ended with: %v", err)
	}
	return w, exitCode(t.Context(), err), string(text2)
}

// What the admin does not want mended is left, and the rest is asked for too.
func TestDoctorFixGoesOnAfterANo(t *testing.T) {
	w, code, said := fixing(t, "n\ny\n", func(w *sim.World) { // an older file is no edit, so --fix offers to replace it
		n2 := w.Machine("n2")
		n2.SetFile(node.ConfPath, strings.Replace(n2.File(node.ConfPath), "config_version: 2", "config_version: 1", 1))
	})
	if !strings.Contains(w.Machine("n2").File(node.ConfPath), sim.OwnSetting) {
		t.Error("the file was changed against the admin's will")
	}
	if !w.Machine("n3").Active("corosync") {
		t.Error("the other cause was not mended")
	}
	if code != cli.ExitBad || strings.Count(said, "[config-drift]") != 2 ||
		!strings.Contains(said, "warning: canceled at the confirmation prompt") {
		t.Errorf("exit code %d, said\n%s", code, said)
	}
}

// What cannot be mended now is told, and the rest is mended.
func TestDoctorFixGoesOnAfterARefusal(t *testing.T) {
	w, code, said := fixing(t, "y\ny\n", func(w *sim.World) { w.Machine("n4").Deaf = true })
	if !w.Machine("n3").Active("corosync") {
		t.Error("the other cause was not mended")
	}
	if code != cli.ExitBad || !strings.Contains(said, "[config-drift]") || !strings.Contains(said, "[unreachable]") ||
		strings.Contains(said, "clusterctl conf sync") {
		t.Errorf("exit code %d, said\n%s", code, said)
	}
}

func doctorOf(sh *shared) *doctorOptions {
	return &doctorOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
}
