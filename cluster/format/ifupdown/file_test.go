package ifupdown_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/ifupdown"
)

// documents returns the example files of Proxmox VE's documentation, by name.
func documents(t testing.TB) map[string][]byte {
	t.Helper()
	paths, err := filepath.Glob("testdata/documents/*")
	if err != nil || len(paths) == 0 {
		t.Fatal("no documents", err)
	}
	all := map[string][]byte{}
	for _, path := range paths {
		if all[filepath.Base(path)], err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// findings returns the findings of a text as "LINE:COLUMN severity code refused_by".
func findings(t *testing.T, text string, programs ...ifupdown.Program) []string {
	t.Helper()
	var all []string
	for _, f := range ifupdown.Parse([]byte(text)).Check(ifupdown.Target{Programs: programs}) {
		if f.Message == "" || f.Remedy == "" || strings.ContainsAny(f.Message+f.Remedy, "\n\r") {
			t.Errorf("%s: message %q and remedy %q must be one line each", f.Code, f.Message, f.Remedy)
		}
		by := ""
		for _, p := range f.RefusedBy {
			by += " " + string(p)
		}
		all = append(all, fmt.Sprintf("%d:%d %s %s%s", f.Line, f.Col, f.Severity, f.Code, by))
		if testing.Verbose() {
			t.Log(all[len(all)-1], f.Message, "|", f.Remedy)
		}
	}
	return all
}

func TestFilesKeepTheirBytes(t *testing.T) {
	for name, data := range documents(t) {
		for _, end := range []string{"\n", "\r\n"} {
			data := bytes.ReplaceAll(data, []byte("\n"), []byte(end))
			if got := ifupdown.Parse(data).Bytes(); !bytes.Equal(got, data) {
				t.Errorf("%s: %s", name, cmp.Diff(string(data), string(got)))
			}
		}
	}
}

// The documents have some mistakes. Files that are not named here have none.
func TestMistakesOfTheDocumentsAreFound(t *testing.T) {
	want := map[string][]string{
		"migration":         {"5:1 error bad-value", "6:1 error bad-value", "7:1 error bad-value"},
		"nat":               {"18:9 warning loose-line", "19:9 warning rule-repeated"},
		"old-nat":           {"20:1 warning loose-line", "21:1 warning rule-repeated"},
		"old-bond-misspelt": {"9:1 error refused ifupdown2 ifupdown", "9:1 warning read-differently"},
		"old-bond-storage":  {"9:1 warning read-differently"},
		"old-routed":        {"8:1 warning no-forwarding"},
		"old-routed-proxy":  {"9:1 warning no-forwarding"},
	}
	for name, data := range documents(t) {
		if diff := cmp.Diff(want[name], findings(t, string(data))); diff != "" {
			t.Errorf("%s: -want +got:\n%s", name, diff)
		}
	}
}
