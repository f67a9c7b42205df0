package report_test

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/diagnose/report"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

var now = time.Date(2026, 3, 12, 8, 30, 0, 0, time.UTC)

// findingsOf returns the findings about a cluster "shop" in which corosync runs nowhere. totem is added to that section.
func findingsOf(totem string, names ...string) report.Findings {
	text := "totem {\n\tversion: 2\n\tcluster_name: shop\n" + totem + "}\nquorum {\n\tprovider: corosync_votequorum\n}\nnodelist {\n"
	for i, name := range names {
		text += fmt.Sprintf("\tnode {\n\t\tname: %s\n\t\tnodeid: %d\n\t\tring0_addr: 10.7.3.%[2]d\n\t\tring1_addr: fd42:7::%[2]d\n\t}\n",
			name, i+1)
	}
	conf := node.ParseConf(node.Section{Out: []byte(text + "}\n")})
	v := &view.View{Conf: conf.File}
	for _, n := range conf.File.Config().Nodes {
		v.Nodes = append(v.Nodes, view.Node{Name: n.Name, Conf: &n, Facts: &node.Facts{Node: n.Name, Hostname: n.Name, Conf: conf}})
	}
	f := report.Findings{
		At: now, Version: "1.0", View: v, Status: status.New(v), Records: map[string]report.Records{},
		History: &events.History{Since: now.AddDate(0, 0, -7), Until: now},
	}
	for number := range 2 {
		link := status.LinkInfo{Number: number}
		for _, from := range names {
			peers := map[string]status.LinkPeer{}
			for _, to := range names {
				if to != from {
					peers[to] = status.LinkPeer{State: "connected", Latency: 0.2}
				}
			}
			link.Nodes = append(link.Nodes, status.LinkNode{Name: from, Peers: peers})
		}
		f.Links = append(f.Links, link)
	}
	return f
}

// addIncident adds an incident that began some time ago and lasted for 20 seconds.
func addIncident(f report.Findings, ago time.Duration, cause events.Cause, name string, evidence ...string) *events.Incident {
	span := events.Span{Start: now.Add(-ago), End: now.Add(20*time.Second - ago)}
	f.History.Incidents = append(f.History.Incidents, events.Incident{
		Start: span.Start, End: span.End, Times: []events.Span{span}, Cause: cause, Nodes: []string{name},
		Message: name + " left.", Evidence: evidence,
	})
	return &f.History.Incidents[len(f.History.Incidents)-1]
}

// addOperation adds an operation that the first node remembers.
func addOperation(f report.Findings, user, host, command string) {
	first := f.View.Nodes[0]
	records := f.Records[first.Name]
	id := fmt.Sprintf("20260312T0800%02d-00ff", len(records.Past))
	entry := node.Entry{ID: id, User: user, Host: host, Started: now, Plan: &node.Plan{Cluster: "shop", Command: command}}
	records.Past = append(records.Past, node.Past{Entry: entry})
	f.Records[first.Name] = records
}

func render(t *testing.T, f report.Findings, anonymize bool) (*report.Report, string) {
	t.Helper()
	r, err := report.New(f, anonymize)
	if err != nil {
		t.Fatal(err)
	}
	page, _, err := r.Render(time.UTC)
	if err != nil {
		t.Fatal(err)
	}
	return r, string(page)
}

// wantAbsent fails if the page has one of the texts, in any case.
func wantAbsent(t *testing.T, page string, texts ...string) {
	t.Helper()
	page = strings.ToLower(page)
	for _, text := range texts {
		if at := strings.Index(page, strings.ToLower(text)); at >= 0 {
			t.Errorf("the page has %q: %s", text, page[max(0, at-60):min(len(page), at+60)])
		}
	}
}

// shownText returns what a reader sees of a page, with single spaces.
func shownText(page string) string {
	page = regexp.MustCompile(`(?s)<script.*</script>|<style>.*</style>|<[^>]*>`).ReplaceAllString(page, " ")
	return strings.Join(strings.Fields(html.UnescapeString(page)), " ")
}

func wantShown(t *testing.T, page string, texts ...string) {
	t.Helper()
	shown := shownText(page)
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			t.Errorf("the page lacks %q:\n%s", text, shown)
		}
	}
}
