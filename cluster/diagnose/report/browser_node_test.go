//go:build linux && node

package report_test

import (
	"bytes"
	"context"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/events"
)

// openInChromium returns the DOM that Chromium builds of a page, and what the page logs on its console.
func openInChromium(t *testing.T, page string) (dom string, console []string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "clusterctl-chromium") // t.TempDir would fail the test if a child of Chromium still writes
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "report.html")
	if err := os.WriteFile(file, []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=" + filepath.Join(dir, "profile"),
		"--enable-logging=stderr", "--dump-dom",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // or Chromium refuses to start
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "chromium", append(args, "file://"+file)...)
	var log bytes.Buffer
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("chromium: %v\n%s", err, &log)
	}
	return string(out), regexp.MustCompile(`:CONSOLE.*file://.*`).FindAllString(log.String(), -1)
}

//suite:containers 2s ci
func TestNodeReportShowsHTMLAsTextInChromium(t *testing.T) {
	const (
		name = `"><b id=planted>n2`
		line = `</pre></title></script><script>document.title='planted'</script><img id=planted src=x><!--`
	)
	f := findingsOf("", "n1", name)
	addIncident(f, time.Hour, events.Frozen, name, line)
	f.History.Gaps = []events.Gap{{Node: name, From: now.Add(-time.Hour), To: now, Reason: line}}
	_, page := render(t, f, false)

	dom, console := openInChromium(t, page)
	if len(console) > 0 { // it tells of all that the page's Content-Security-Policy blocks, even its own style sheet
		t.Errorf("the console has %q", console)
	}
	if strings.Contains(dom, `id="planted"`) || strings.Count(dom, "<script") != 1 {
		t.Error("text has become an element")
	}
	texts := map[string]bool{} // by the element that they are in
	for _, m := range regexp.MustCompile(`<(\w+)[^<>]*>([^<]+)`).FindAllStringSubmatch(dom, -1) {
		texts[m[1]+": "+html.UnescapeString(m[2])] = true
	}
	for _, want := range []string{
		"b: " + name, "th: " + name, "text: " + name, "pre: " + line, "title: no log: " + line, "h2: corosync.conf",
	} {
		if !texts[want] {
			t.Errorf("the DOM lacks %s", want)
		}
	}
	if t.Failed() {
		t.Log(dom)
	}
}
