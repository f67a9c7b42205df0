//go:build linux && node

package corosync

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/events"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

const prometheusExamples = site.Examples + "prometheus/"

// promtool runs the one on PATH, or else the one that `hack/setup.sh long` has unpacked.
func promtool(t *testing.T, input string, args ...string) {
	t.Helper()
	path, err := exec.LookPath("promtool")
	if err != nil {
		cache, _ := os.UserCacheDir() // without one, promtool is not found below
		path = filepath.Join(cache, "clusterctl", "bin", "promtool")
	}
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %v: %v\n%s\n%s", args, err, out, input)
	}
}

//suite:containers 2s ci
func TestNodeAlertsFire(t *testing.T) {
	t.Parallel()
	promtool(t, "", "test", "rules", prometheusExamples+"alerts_test.yml")
}

// With -artifacts, the test keeps the reports and the metrics.
//
//suite:containers 50s ci
func TestNodeMetricsAndReport(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(cli.ExitOK, s.Create()...)
	created := time.Now().Format(time.RFC3339)
	checkMetrics(s, "service.prom", runMetricsService(s, "n1"), `clusterctl_node_reachable{cluster="prod",node="n2"} 1`)

	s.Await("the report names the link that failed", func() bool { // on a busy machine, a pause of a node may explain it
		failLinkOnce(s)
		return slices.ContainsFunc(reportedIncidents(s), func(i events.Incident) bool {
			return i.Cause == "link-down" && *i.Link == 1 && slices.Contains(i.Nodes, "n3")
		})
	})
	const latency = `clusterctl_link_latency_seconds{cluster="prod",link="1",node="n1",peer="n3"} `
	var metrics string
	s.Await("link 1 has a latency again, and the failures of each link are those that knet has logged", func() bool {
		metrics = scrape(s)
		lacking := slices.DeleteFunc(append(loggedFailures(s), latency), func(series string) bool { return strings.Contains(metrics, series) })
		t.Logf("the metrics lack %q", lacking)
		return len(lacking) == 0
	})
	checkMetrics(s, "live.prom", metrics, latency)

	s.On("n2", "kill -KILL $(pidof corosync)")
	s.SeesMembers("n1", 2)
	s.On("n2", "systemctl start corosync")
	s.AwaitWhole(2)
	s.Try(s.Node("n3").Freeze(t.Context()))
	s.SeesMembers("n1", 2)
	s.Try(s.Node("n3").Thaw(t.Context()))
	s.AwaitWhole(2)

	page, anonymized := report(s, "report.html", "--since", created), report(s, "anonymized.html", "--anonymize")
	for _, want := range []string{"Link 1 ", `"cause":"crashed"`, `"package":"libknet1`, "clusterctl create prod"} {
		if !strings.Contains(page, want) {
			t.Errorf("the report lacks %s", want)
		}
	}
	lacksKey(s, page+anonymized)
	lacksNamesAndAddresses(s, anonymized)

	s.Each(func(n *lab.Node) error { return n.Kill(t.Context()) })
	r := s.Must(cli.ExitUnreachable, "-c", "prod", "status", "-o", "prometheus", "--connect-timeout", "1s")
	checkMetrics(s, "down.prom", r.Out, `clusterctl_up{cluster="prod"} 0`)
}

func scrape(s *site.Site) string { return s.Ctl("status", "-o", "prometheus").Out }

// checkMetrics checks that promtool accepts metrics, and that they have a series.
func checkMetrics(s *site.Site, artifact, metrics, series string) {
	s.T.Helper()
	s.Try(os.WriteFile(filepath.Join(s.T.ArtifactDir(), artifact), []byte(metrics), 0o600))
	promtool(s.T, metrics, "check", "metrics")
	if !strings.Contains(metrics, series) {
		s.T.Errorf("%s lacks %s:\n%s", artifact, series, metrics)
	}
}

// runMetricsService runs the service of the examples on a node, and returns the file that it writes.
func runMetricsService(s *site.Site, name string) string {
	s.T.Helper()
	const unit, directory = "clusterctl-metrics.service", "/var/lib/prometheus/node-exporter"
	n := s.Node(name)
	s.Try(n.CopyIn(site.Tool, "/usr/local/bin/clusterctl"), n.CopyIn(prometheusExamples+unit, "/etc/systemd/system/"+unit),
		n.CopyIn(s.AdminHome+"/.ssh/id_ed25519", "/root/.ssh/id_ed25519"), n.CopyIn(s.AdminHome+"/.ssh/known_hosts", "/root/.ssh/known_hosts"))
	s.T.Log(s.On(name, "mkdir -p "+directory+"; systemctl start "+unit+"; journalctl -o cat -u "+unit))
	return s.On(name, "cat "+directory+"/clusterctl.prom; true")
}

// failLinkOnce cuts link 1 of n3 until the metrics show that on both other nodes.
func failLinkOnce(s *site.Site) {
	s.T.Helper()
	s.Try(s.Node("n3").Cut(s.T.Context(), 1))
	down := regexp.MustCompile(`link_connected{cluster="prod",link="1",node="n[12]",peer="n3"} 0`)
	s.Await("the metrics show that the link is down", func() bool { return len(down.FindAllString(scrape(s), -1)) == 2 })
	s.Try(s.Node("n3").Heal(s.T.Context(), 1))
	s.AwaitWhole(2)
}

// loggedFailures returns the series that the nodes' journals lead one to expect. A busy machine adds failures of its own.
func loggedFailures(s *site.Site) []string {
	var all []string
	for name, log := range s.ReadEach("journalctl -o cat -t corosync _TRANSPORT=syslog") {
		for i, peer := range s.Names() {
			for link := 0; link < s.Links() && peer != name; link++ {
				count := strings.Count(log, fmt.Sprintf("host: %d link: %d is down", i+1, link))
				all = append(all, fmt.Sprintf(`failures_total{cluster="prod",link="%d",node=%q,peer=%q} %d`+"\n", link, name, peer, count))
			}
		}
	}
	return all
}

func reportedIncidents(s *site.Site) []events.Incident {
	s.T.Helper()
	var data struct{ Incidents []events.Incident }
	s.Try(json.Unmarshal([]byte(s.Must(cli.ExitOK, "report", "-", "-o", "json").Out), &data))
	return data.Incidents
}

func report(s *site.Site, artifact string, flags ...string) string {
	s.T.Helper()
	path := filepath.Join(s.T.ArtifactDir(), artifact)
	s.Must(cli.ExitOK, append([]string{"report", path}, flags...)...)
	return site.ReadFile(s.T, path)
}

// lacksKey checks that no 12 bytes of the authkey are in a text, in any usual encoding.
func lacksKey(s *site.Site, text string) {
	s.T.Helper()
	key, err := hex.DecodeString(strings.Join(strings.Fields(s.On("n1", "od -An -v -tx1 /etc/corosync/authkey")), ""))
	if err != nil || len(key) < 128 {
		s.T.Fatalf("the authkey has %d bytes: %v", len(key), err)
	}
	for at := range len(key) - 11 {
		part := key[at : at+12]
		for _, form := range []string{
			string(part), fmt.Sprintf("%x", part), fmt.Sprintf("%X", part), fmt.Sprintf("% x", part),
			base64.StdEncoding.EncodeToString(part), base64.URLEncoding.EncodeToString(part),
		} {
			if strings.Contains(text, form) {
				s.T.Fatalf("the report has the key from byte %d on", at)
			}
		}
	}
}

func lacksNamesAndAddresses(s *site.Site, text string) {
	s.T.Helper()
	words := append(s.Names(), "prod", s.Net(0).Addr().String(), s.Net(1).Addr().String())
	for _, addresses := range s.ReadEach("hostname -I; cat /sys/class/net/*/address | grep -v ^00:00") {
		words = append(words, strings.Fields(addresses)...)
	}
	for _, word := range words {
		if found := regexp.MustCompile(`(?i).{0,60}\b` + regexp.QuoteMeta(word) + `\b.{0,60}`).FindString(text); found != "" {
			s.T.Errorf("the anonymized report has %s: %s", word, found)
		}
	}
}
