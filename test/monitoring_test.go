//go:build linux && node

package test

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

	"clusterctl/cluster"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

const prometheusExamples = examples + "prometheus/"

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
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.must(cli.ExitOK, s.create()...)
	created := time.Now().Format(time.RFC3339)
	s.checkMetrics("service.prom", s.runMetricsService("n1"), `clusterctl_node_reachable{cluster="prod",node="n2"} 1`)

	s.await("the report names the link that failed", func() bool { // on a busy machine, a pause of a node may explain it
		s.failLinkOnce()
		return slices.ContainsFunc(s.reportedIncidents(), func(i cluster.Incident) bool {
			return i.Cause == "link-down" && *i.Link == 1 && slices.Contains(i.Nodes, "n3")
		})
	})
	const latency = `clusterctl_link_latency_seconds{cluster="prod",link="1",node="n1",peer="n3"} `
	var metrics string
	s.await("link 1 has a latency again, and the failures of each link are those that knet has logged", func() bool {
		metrics = s.metrics()
		lacking := slices.DeleteFunc(append(s.loggedFailures(), latency), func(series string) bool { return strings.Contains(metrics, series) })
		t.Logf("the metrics lack %q", lacking)
		return len(lacking) == 0
	})
	s.checkMetrics("live.prom", metrics, latency)

	s.on("n2", "kill -KILL $(pidof corosync)")
	s.seesMembers("n1", 2)
	s.on("n2", "systemctl start corosync")
	s.awaitWhole(2)
	s.try(s.Node("n3").Freeze(t.Context()))
	s.seesMembers("n1", 2)
	s.try(s.Node("n3").Thaw(t.Context()))
	s.awaitWhole(2)

	page, anonymized := s.report("report.html", "--since", created), s.report("anonymized.html", "--anonymize")
	for _, want := range []string{"Link 1 ", `"cause":"crashed"`, `"package":"libknet1`, "clusterctl create prod"} {
		if !strings.Contains(page, want) {
			t.Errorf("the report lacks %s", want)
		}
	}
	s.lacksKey(page + anonymized)
	s.lacksNamesAndAddresses(anonymized)

	s.each(func(n *lab.Node) error { return n.Kill(t.Context()) })
	r := s.must(cli.ExitUnreachable, "-c", "prod", "status", "-o", "prometheus", "--connect-timeout", "1s")
	s.checkMetrics("down.prom", r.out, `clusterctl_up{cluster="prod"} 0`)
}

func (s *site) metrics() string { return s.ctl("status", "-o", "prometheus").out }

// checkMetrics checks that promtool accepts metrics, and that they have a series.
func (s *site) checkMetrics(artifact, metrics, series string) {
	s.t.Helper()
	s.try(os.WriteFile(filepath.Join(s.t.ArtifactDir(), artifact), []byte(metrics), 0o600))
	promtool(s.t, metrics, "check", "metrics")
	if !strings.Contains(metrics, series) {
		s.t.Errorf("%s lacks %s:\n%s", artifact, series, metrics)
	}
}

// runMetricsService runs the service of the examples on a node, and returns the file that it writes.
func (s *site) runMetricsService(name string) string {
	s.t.Helper()
	const unit, directory = "clusterctl-metrics.service", "/var/lib/prometheus/node-exporter"
	n := s.Node(name)
	s.try(n.CopyIn(tool, "/usr/local/bin/clusterctl"), n.CopyIn(prometheusExamples+unit, "/etc/systemd/system/"+unit),
		n.CopyIn(s.home+"/.ssh/id_ed25519", "/root/.ssh/id_ed25519"), n.CopyIn(s.home+"/.ssh/known_hosts", "/root/.ssh/known_hosts"))
	s.t.Log(s.on(name, "mkdir -p "+directory+"; systemctl start "+unit+"; journalctl -o cat -u "+unit))
	return s.on(name, "cat "+directory+"/clusterctl.prom; true")
}

// failLinkOnce cuts link 1 of n3 until the metrics show that on both other nodes.
func (s *site) failLinkOnce() {
	s.t.Helper()
	s.try(s.Node("n3").Cut(s.t.Context(), 1))
	down := regexp.MustCompile(`link_connected{cluster="prod",link="1",node="n[12]",peer="n3"} 0`)
	s.await("the metrics show that the link is down", func() bool { return len(down.FindAllString(s.metrics(), -1)) == 2 })
	s.try(s.Node("n3").Heal(s.t.Context(), 1))
	s.awaitWhole(2)
}

// loggedFailures returns the series that the nodes' journals lead one to expect. A busy machine adds failures of its own.
func (s *site) loggedFailures() []string {
	var all []string
	for name, log := range s.readEach("journalctl -o cat -t corosync _TRANSPORT=syslog") {
		for i, peer := range s.names() {
			for link := 0; link < s.Links() && peer != name; link++ {
				count := strings.Count(log, fmt.Sprintf("host: %d link: %d is down", i+1, link))
				all = append(all, fmt.Sprintf(`failures_total{cluster="prod",link="%d",node=%q,peer=%q} %d`+"\n", link, name, peer, count))
			}
		}
	}
	return all
}

func (s *site) reportedIncidents() []cluster.Incident {
	s.t.Helper()
	var data struct{ Incidents []cluster.Incident }
	s.try(json.Unmarshal([]byte(s.must(cli.ExitOK, "report", "-", "-o", "json").out), &data))
	return data.Incidents
}

func (s *site) report(artifact string, flags ...string) string {
	s.t.Helper()
	path := filepath.Join(s.t.ArtifactDir(), artifact)
	s.must(cli.ExitOK, append([]string{"report", path}, flags...)...)
	return readFile(s.t, path)
}

// lacksKey checks that no 12 bytes of the authkey are in a text, in any usual encoding.
func (s *site) lacksKey(text string) {
	s.t.Helper()
	key, err := hex.DecodeString(strings.Join(strings.Fields(s.on("n1", "od -An -v -tx1 /etc/corosync/authkey")), ""))
	if err != nil || len(key) < 128 {
		s.t.Fatalf("the authkey has %d bytes: %v", len(key), err)
	}
	for at := range len(key) - 11 {
		part := key[at : at+12]
		for _, form := range []string{
			string(part), fmt.Sprintf("%x", part), fmt.Sprintf("%X", part), fmt.Sprintf("% x", part),
			base64.StdEncoding.EncodeToString(part), base64.URLEncoding.EncodeToString(part),
		} {
			if strings.Contains(text, form) {
				s.t.Fatalf("the report has the key from byte %d on", at)
			}
		}
	}
}

func (s *site) lacksNamesAndAddresses(text string) {
	s.t.Helper()
	words := append(s.names(), "prod", s.Net(0).Addr().String(), s.Net(1).Addr().String())
	for _, addresses := range s.readEach("hostname -I; cat /sys/class/net/*/address | grep -v ^00:00") {
		words = append(words, strings.Fields(addresses)...)
	}
	for _, word := range words {
		if found := regexp.MustCompile(`(?i).{0,60}\b` + regexp.QuoteMeta(word) + `\b.{0,60}`).FindString(text); found != "" {
			s.t.Errorf("the anonymized report has %s: %s", word, found)
		}
	}
}
