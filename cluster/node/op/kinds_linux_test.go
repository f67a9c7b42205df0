package op_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestANodeGetsTheFunctionForEachOperation(t *testing.T) {
	for _, kind := range op.Kinds() {
		functions := string(nodetest.RunScript(t, op.ScriptFor([]op.Op{{Kind: op.KindAwaitIdle}, {Kind: kind}}), nil, "declare", "-F"))
		if !strings.Contains(functions, " op_"+string(kind)+"\n") || !strings.Contains(functions, " op_idle\n") {
			t.Errorf("the script for idle and %s lacks a function", kind)
		}
		if !strings.Contains(op.ScriptFor([]op.Op{{Kind: kind}}), "\nop_"+string(kind)+"()") {
			t.Errorf("the table names the wrong file for %s", kind)
		}
	}
}

// Otherwise op resume would refuse a plan that clusterctl has made.
func TestEachFunctionOfTheScriptsIsAKnownKind(t *testing.T) {
	files, err := filepath.Glob("../script/*.sh")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	function := regexp.MustCompile(`(?m)^op_(\w+)\(\)`)
	for _, file := range files {
		for _, found := range function.FindAllStringSubmatch(script.Named(filepath.Base(file)), -1) {
			if !slices.Contains(op.Kinds(), op.Kind(found[1])) {
				t.Errorf("%s has op_%s, which is not in the table of kinds", file, found[1])
			}
		}
	}
}

func TestAStepHasTheTimeOfItsSlowestOperation(t *testing.T) {
	for want, ops := range map[time.Duration][]op.Op{
		2 * time.Minute:  {op.StopUnit("corosync")},
		4 * time.Minute:  {{Kind: op.KindPublishConf}, {Kind: op.KindReloadConf}},
		31 * time.Minute: {op.StopUnit("pacemaker"), {Kind: op.KindStopHAService}},
	} {
		if got := op.TimeLimit(ops...); got != want {
			t.Errorf("%+v may take %v, want %v", ops, got, want)
		}
	}
}

// Exit status 78 would mean that another clusterctl has ended the operation.
func TestAFailedInstallationIsAnOrdinaryFailure(t *testing.T) {
	code := op.ScriptFor([]op.Op{{Kind: op.KindInstallPackages}})
	zypper := map[string]string{"zypper": `echo "no ${*: -1}"; exit 78`}
	out := nodetest.RunScript(t, code, zypper, "eval", `name='zypper corosync-qnetd'; op_install 2>&1; echo $?`)
	if want := "no corosync-qnetd\n1\n"; string(out) != want {
		t.Errorf("got %q, want %q", out, want)
	}
}

func TestSBDIsDisabledAlsoIfItsInstallationFails(t *testing.T) {
	code := op.ScriptFor([]op.Op{{Kind: op.KindInstallPackages}})
	commands := map[string]string{"apt-get": "exit 100", "systemctl": `echo "$*" >"$ASKED"`}
	out := nodetest.RunScript(t, code, commands, "eval", `name='apt-get sbd'; op_install; echo $?; cat "$ASKED"`)
	if want := "1\n-q disable sbd\n"; string(out) != want {
		t.Errorf("got %q, want %q", out, want)
	}
}
