package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
	"clusterctl/test/sim"
)

// A command that is proposed is about the cluster that was looked at, and
// reaches its nodes the same way.
func TestCommandsThatAreProposedAreAboutTheSameCluster(t *testing.T) {
	prod := &clusterTarget{host: "prod1"}
	jump := &clusterTarget{host: "prod1", ssh: ssh.Options{Jump: "gate"}}
	all := &clusterTarget{cluster: "prod", sshConfig: "my config", ssh: ssh.Options{Identities: []string{"key"}, Jump: "gate", Login: "admin", Sudo: true}}
	tests := []struct {
		target  *clusterTarget
		command howto.Command
		want    string
	}{
		{&clusterTarget{}, howto.Tool("conf", "sync"), "clusterctl conf sync"},
		{prod, howto.Tool("start", "n1", "n 2"), "clusterctl -H prod1 start n1 'n 2'"},
		{all, howto.Tool("doctor", "--fix"), "clusterctl -c prod -i key -F 'my config' -J gate -l admin --sudo doctor --fix"},
		{&clusterTarget{host: "me@it's here"}, howto.Tool("op", "undo", "X"), `clusterctl -H 'me@it'\''s here' op undo X`},

		// a node that is meant stays the one
		{prod, howto.Tool("-H", "n1", "expected", "2"), "clusterctl -H n1 expected 2"},
		{jump, howto.Tool("-H", "n 1", "expected", "2"), "clusterctl -H 'n 1' -J gate expected 2"},

		// a command that is carried out on a machine itself, or finds no cluster
		{prod, howto.Tool("conf", "check", "--here"), "clusterctl conf check --here"},
		{prod, howto.Tool("conf", "check", "--file", "x"), "clusterctl conf check --file x"},
	}
	for _, tt := range tests {
		tt.target.inv = &invocation{}
		if got := tt.command.Completed(tt.target.completeCommand).String(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// A command for the shell of a node reaches it in the same way, and runs as root there.
func TestCommandsForANodeReachItTheSameWay(t *testing.T) {
	all := &clusterTarget{sshConfig: "my config", ssh: ssh.Options{Identities: []string{"key"}, Jump: "gate", Sudo: true}}
	sudo := &clusterTarget{ssh: ssh.Options{Sudo: true}}
	tests := []struct {
		target  *clusterTarget
		command howto.CommandLine
		want    string
	}{
		{&clusterTarget{}, howto.CommandLine{Script: "true", Login: "root@n1"}, "ssh root@n1 true"},
		{all, howto.CommandLine{Script: "true", Login: "admin@n1"}, "ssh -i key -F 'my config' -J gate admin@n1 sudo true"},
		{all, howto.CommandLine{Script: "true", Login: "root@n1", Port: "2222"}, "ssh -i key -F 'my config' -J gate -p 2222 root@n1 true"},
		{sudo, howto.CommandLine{Script: "rm a; mv b c", Login: "admin@n1"}, "ssh admin@n1 " + ssh.Quote("sudo sh -c 'rm a; mv b c'")},
		{&clusterTarget{}, howto.CommandLine{Script: "rm a; mv b c", Login: "root@n1"}, "ssh root@n1 'rm a; mv b c'"},
		{&clusterTarget{}, howto.CommandLine{Script: "rm a; mv b c"}, "rm a; mv b c"},
		{&clusterTarget{knownHosts: "hosts", ssh: ssh.Options{Jump: "me@gate"}}, howto.CommandLine{Script: "true", Login: "root@n1"}, "ssh -J me@gate -o UserKnownHostsFile=hosts root@n1 true"},
	}
	for _, tt := range tests {
		if got := tt.target.completeCommand(tt.command).String(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// A command that is new needs no care here: it gets the flags unless it is known to find no cluster.
func TestEveryCommandThatIsProposedIsAboutTheSameCluster(t *testing.T) {
	sh := testShared(Env{})
	sh.target.host = "prod1"
	without := slices.Clone(withoutCluster)
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			visit(sub)
		}
		path := strings.TrimPrefix(c.CommandPath(), "clusterctl ")
		if !c.HasParent() {
			return
		}
		want := "clusterctl -H prod1 " + path
		if i := slices.Index(without, path); i >= 0 {
			want = "clusterctl " + path
			without = slices.Delete(without, i, i+1)
		}
		if got := sh.ui.completed(howto.Tool(strings.Fields(path)...)).String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
		if example := testShared(Env{}).ui.completed(firstExample(c)).String(); c.Example != "" && !strings.Contains(c.Example, example) {
			t.Errorf("%q is no example of %s", example, path)
		}
	}
	visit(helpTree())
	if len(without) > 0 {
		t.Errorf("there is no command %q", without)
	}
}

// stoppedCluster returns a client and the seeds for a cluster of one node, on which corosync does not run.
func stoppedCluster(t *testing.T, sh *shared) (*cluster.Client, []node.PlanNode) {
	t.Helper()
	w := sim.New("n1")
	text := "totem {\n version: 2\n cluster_name: prod\n}\nnodelist {\n node {\n  ring0_addr: 10.0.0.1\n  name: n1\n  nodeid: 1\n }\n}\n"
	w.Machine("n1").SetFile(node.ConfPath, text)
	progress := (&cli.Streams{}).NewProgress(true)
	t.Cleanup(progress.Close)
	return sh.runner.client(&connect.Connector{Connect: w.Admin(1).Connect}, progress, nil), []node.PlanNode{{Name: "n1"}}
}

func TestStatusRepeatsWhichCluster(t *testing.T) {
	sh := testShared(Env{})
	sh.target.host = "prod1"
	client, seeds := stoppedCluster(t, sh)
	status, err := client.Status(t.Context(), seeds)
	if err != nil {
		t.Fatal(err)
	}
	remedies := ""
	for _, p := range status.Problems {
		remedies += p.Remedy.String() + "\n"
	}
	if all, right := strings.Count(remedies, "clusterctl "), strings.Count(remedies, "clusterctl -H prod1 "); all == 0 || right != all {
		t.Errorf("%d of %d commands name the cluster: %s", right, all, remedies)
	}
}

func TestDoctorRepeatsWhichCluster(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		out, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err != nil {
			t.Fatal(err)
		}
		sh := testShared(Env{Out: out, Err: out})
		sh.target.host = "prod1"
		sh.ui.output = output
		client, seeds := stoppedCluster(t, sh)
		causes, err := sim.CausesOf(client.Diagnose(t.Context(), seeds))
		if err != nil {
			t.Fatal(err)
		}
		if err := doctorOf(sh).printDiagnosis(&cluster.Diagnosis{Causes: causes}); exitCode(t.Context(), err) != cli.ExitBad {
			t.Fatal(err)
		}
		got, err := os.ReadFile(out.Name())
		if err != nil {
			t.Fatal(err)
		}
		want := "\n         $ clusterctl -H prod1 start --all\n"
		if output == "json" {
			var doc struct{ Causes []doctor.Cause }
			if err := json.Unmarshal(got, &doc); err != nil || len(doc.Causes) == 0 {
				t.Fatalf("%v: %s", err, got)
			}
			got, want = []byte(doc.Causes[0].Command), "clusterctl -H prod1 start --all"
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: got\n%s", output, got)
		}
	}
}

// A shell takes a proposed command as it is printed, whatever the names in it are.
func TestProposedCommandsAreQuoted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my conf")
	if err := os.WriteFile(file, []byte("totem {\n  version: 2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	check := "clusterctl conf check --file '" + file + "'"
	tests := []struct {
		args []string
		want string
	}{
		{[]string{"conf", "get", "totem.version", "--file", file}, "  -> For details, run:\n       " + check + "\n"},
		{[]string{"conf", "set", "totem.token", "5000", "--file", file}, "To list them, run:\n       " + check + "\n"},
		{[]string{"-c", "prod", "create", "n1", "n 2"}, "with your other flags:\n       clusterctl create prod n1 'n 2'\n"},
		{[]string{"-H", "n1", "create", "my prod"}, "clusterctl create 'my prod' NODE\n"},
	}
	for _, tt := range tests {
		if r := runHere(t, nil, tt.args...); !strings.Contains(r.err, tt.want) {
			t.Errorf("%q: got %q, want %q", tt.args, r.err, tt.want)
		}
	}
}

func TestCreateProposesHowToReachTheNewCluster(t *testing.T) {
	out := tempFile(t)
	sh := testShared(Env{Out: out})
	sh.target.ssh = ssh.Options{Jump: "gate", Sudo: true}
	if err := printCreated(sh.ui, "my prod", []string{"n1"}, &node.Plan{}); err != nil {
		t.Fatal(err)
	}
	want := "  -> To start the cluster, run:\n       clusterctl -c 'my prod' -J gate --sudo start --all\n"
	if got := contents(t, out); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWhatIsOpenIsListedOnTheSameCluster(t *testing.T) {
	sh := testShared(Env{})
	changing := &sh.env.Activity.changing
	sh.target.host = "prod1"
	during := ""
	if err := sh.runner.runChange(func() error { during = changing.Load().String(); return nil }); err != nil {
		t.Fatal(err)
	}
	if during != "clusterctl -H prod1 op list" || changing.Load() != nil {
		t.Errorf("during the change it is %q, and then %v", during, changing.Load())
	}
}

func TestAPausedRunHasALineForEachCommand(t *testing.T) {
	out := tempFile(t)
	sh := testShared(Env{})
	sh.ui.Streams = &cli.Streams{Err: out}
	sh.target.ssh = ssh.Options{Jump: "gate", Sudo: true}
	sh.runner.reportError(t.Context(), &operation.UnfinishedOpError{ID: "X", Node: "n1", IsPaused: true, Cause: os.ErrClosed})
	const want = `clusterctl: operation X is paused
  -> To continue the operation, run:
       clusterctl -H n1 -J gate --sudo op resume
     If the cause is unclear, run:
       clusterctl -H n1 -J gate --sudo doctor
     To end the operation instead, run:
       clusterctl -H n1 -J gate --sudo op undo
`
	if got := contents(t, out); !strings.HasSuffix(got, want) {
		t.Errorf("got:\n%s", got)
	}
}
