package corosyncconf_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/corosyncconf"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// TestEachCauseHasOneRemedy has files as people have them, and all that is said of
// each: the code, and the remedy.
func TestEachCauseHasOneRemedy(t *testing.T) {
	const for24 = "other-release: check it for that release (--for 2.4), or rewrite it for corosync 3"
	tests := map[string][]string{
		"bindnetaddr-twice.conf":      {"ignored: remove the line"},
		"bom-set.conf":                {"encoding: save the file as UTF-8 without a byte order mark"},
		"cluster-uuid.conf":           nil,
		"comment-after-value.conf":    {`trailing-comment: leave "10000", and put the comment on a line of its own above it`},
		"corosync2-no-hint.conf":      {for24, "crypto-transport: write transport: knet, or take crypto_cipher, crypto_hash and secauth out", "key-release: remove the line", "deprecated-transport: use knet"},
		"no-nodelist.conf":            {for24, "local-node: write a nodelist with all nodes", "deprecated-transport: use knet"},
		"node-votes-remedy.conf":      {"unknown-key: write quorum_votes"},
		"one-line-node.conf":          {"syntax: " + usualSyntax, "syntax: " + usualSyntax, "syntax: " + usualSyntax},
		"quoted-cluster-name.conf":    {"quotes: write c without quotes"},
		"same-votes-remedy.conf":      {"one-failure: add a node or a quorum device"},
		"two-proxmox-nodes.conf":      {"one-failure: add a node or a quorum device", "key-release: remove the line"},
		"utf16.conf":                  {"encoding: save the file as UTF-8 without a byte order mark"},
		"watchdog-timeout-10.conf":    nil,
		"show-ports-token.conf":       nil,
		"qdevice-expected-votes.conf": nil,
	}
	for file, want := range tests {
		t.Run(file, func(t *testing.T) {
			if diff := cmp.Diff(want, remedies(caseFile(t, file), corosyncconf.V31), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
	for file, want := range map[string][]string{
		"loopback-bindnetaddr-24.conf": {"loopback: write the address of the network that the nodes share"},
		"corosync2-no-hint.conf":       nil,
	} {
		if diff := cmp.Diff(want, remedies(caseFile(t, file), corosyncconf.V24), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s for 2.4 (-want +got):\n%s", file, diff)
		}
	}
}

const usualSyntax = `write each line as "name {", "key: value", "}" or "# comment", and close every section`

// caseFile returns a file as people have it.
func caseFile(t testing.TB, name string) *corosyncconf.File {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata/cases", name))
	if err != nil {
		t.Fatal(err)
	}
	f, _ := corosyncconf.Parse(name, text)
	return f
}

func remedies(f *corosyncconf.File, r corosyncconf.Release) []string {
	var all []string
	for _, x := range f.Check(corosyncconf.Target{Release: r}) {
		all = append(all, string(x.Code)+": "+x.Remedy)
	}
	return all
}

func TestConfigVersionIsAHintWhereNothingElseIsWrong(t *testing.T) {
	clean := strings.Replace(string(caseFile(t, "cluster-uuid.conf").Bytes()), "  config_version: 1\n", "", 1)
	f, _ := corosyncconf.Parse("", []byte(clean))
	if got := f.Check(corosyncconf.Target{Release: corosyncconf.V31}); len(got) != 1 || !got[0].IsHint() {
		t.Errorf("%+v", got)
	}
	f, _ = corosyncconf.Parse("", []byte(strings.Replace(clean, "totem {", "totem {\n  tokne: 1", 1)))
	if got := f.Check(corosyncconf.Target{Release: corosyncconf.V31}); len(got) != 1 || got[0].IsHint() {
		t.Errorf("beside another finding: %+v", got)
	}
}

func TestReleaseIsGuessedFromWhatOnlyItTakes(t *testing.T) {
	for file, want := range map[string]corosyncconf.Release{
		"corosync2-no-hint.conf": corosyncconf.V24, "show-multicast-as-knet.conf": corosyncconf.V24, "loopback-bindnetaddr-24.conf": corosyncconf.V24,
		"show-ports-token.conf": corosyncconf.V31, "one-line-node.conf": corosyncconf.V31, "comment-after-value.conf": corosyncconf.V31,
	} {
		if got := caseFile(t, file).GuessRelease(); got != want {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}

func TestWatchdogTimeoutTakesAReload(t *testing.T) {
	six, ten := caseFile(t, "watchdog-timeout-6.conf"), caseFile(t, "watchdog-timeout-10.conf")
	if got := corosyncconf.EffectOf(corosyncconf.Compare(six, ten, corosyncconf.V31)); got != corosyncconf.Reload {
		t.Errorf("another one: %s", got)
	}
	without := ten.Clone()
	if _, err := without.Unset(mustPath(t, "resources.watchdog_timeout")); err != nil {
		t.Fatal(err)
	}
	if got := corosyncconf.EffectOf(corosyncconf.Compare(ten, without, corosyncconf.V31)); got != corosyncconf.RollingRestart {
		t.Errorf("without one: %s", got)
	}
}

func mustPath(t *testing.T, text string) corosyncconf.KeyPath {
	t.Helper()
	p, err := corosyncconf.ParsePath(text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
