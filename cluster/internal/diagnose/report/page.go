package report

import (
	"cmp"
	"crypto/sha256"
	_ "embed" // for the style sheet
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/internal/assess/status"
	"clusterctl/cluster/internal/diagnose/doctor"
	"clusterctl/cluster/internal/diagnose/events"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

//go:embed page.css
var styleSheet string

// page writes a Report as HTML.
type page struct {
	builder
	*Report
	zone *time.Location
}

// Render returns the report as a page with its times in a zone, and the JSON that is embedded in it.
func (r *Report) Render(zone *time.Location) (html, data []byte, err error) {
	if data, err = json.Marshal(r); err != nil { // it escapes < and >, so nothing in it can end the script element
		return nil, nil, fmt.Errorf("make the report: %w", err)
	}
	p := &page{Report: r, zone: zone}
	p.addHead(p.title(), p.Created)
	p.addBody()
	p.add("<script type=\"application/json\" id=\"report-data\">\n%s\n</script>\n</body></html>", markup(data))
	return []byte(p.markup()), data, nil
}

// section is a part of the page.
type section struct {
	id, title string
	add       func()
	isShown   bool
}

func (p *page) sections() []section {
	hasStatus := p.Status != nil
	return slices.DeleteFunc([]section{
		{"now", "What is wrong now", p.addCauses, hasStatus},
		{"history", "What happened", p.addHistory, true},
		{"nodes", "Quorum and nodes", p.addStatus, hasStatus},
		{"whatif", "What it survives", p.addFailures, len(p.Failures) > 0},
		{"resources", "Resources and fencing", p.addPacemaker, hasStatus && p.Status.Pacemaker != nil},
		{"ha", "HA", p.addHA, hasStatus && p.Status.HA != nil},
		{"links", "Links", p.addLinks, hasStatus},
		{"versions", "Versions", p.addVersions, hasStatus},
		{"operations", "Recent operations", p.addOperations, hasStatus},
		{"conf", "corosync.conf", p.addConfs, len(p.Confs) > 0},
	}, func(s section) bool { return !s.isShown })
}

func (p *page) addBody() {
	sections := p.sections()
	p.addSummary()
	p.add(`<nav>`)
	for _, s := range sections {
		p.add(`<a href="#%s">%s</a>`, s.id, s.title)
	}
	p.add(`</nav></header><main>`)
	for _, s := range sections {
		p.add(`<section id="%s"><h2>%s</h2>`, s.id, s.title)
		s.add()
		p.add(`</section>`)
	}
	p.add(`</main><footer>Made by clusterctl, version %s. Keys are left out. The source of this page has the same data as JSON.</footer>`,
		p.Version)
}

func (p *page) addHead(title string, created time.Time) {
	style := strings.ReplaceAll(styleSheet, "\r\n", "\n") // a browser hashes it so
	hash := sha256.Sum256([]byte(style))
	p.add(`<!DOCTYPE html>`)
	p.add(`<html lang="en"><head><meta charset="utf-8">`)
	p.add(`<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-%s'; `+
		`base-uri 'none'; form-action 'none'">`, base64.StdEncoding.EncodeToString(hash[:]))
	p.add(`<meta name="viewport" content="width=device-width, initial-scale=1">`)
	p.add(`<title>%s, %s</title>`, title, p.clock(created))
	p.add(`<style>%s</style></head><body><header>`, markup(style))
}

// The titles are a stored format, and must not be reworded: report recognises by them a page that it may overwrite.
const (
	logsTitle    = "Logs of a Corosync cluster"
	clusterTitle = "Corosync cluster"
)

func (p *page) title() string {
	if p.Status == nil {
		return logsTitle
	}
	return clusterTitle + " " + cmp.Or(p.Status.Cluster.Name, "without a name")
}

// clock returns a time as the page shows it.
func (p *page) clock(t time.Time) string { return t.In(p.zone).Format(time.DateTime) }

// addSummary adds what a reader should know before all else.
func (p *page) addSummary() {
	p.add(`<h1>%s</h1>`, p.title())
	if p.Status == nil {
		p.addMainIncidents()
	}
	period := fmt.Sprintf("The logs from %s to %s, read from files.", p.clock(p.Since), p.clock(p.Until))
	tiles := []tile{p.incidentsTile()}
	if p.Status != nil {
		period = fmt.Sprintf("The state at %s, and the logs from %s to %s.", p.clock(p.Created), p.clock(p.Since), p.clock(p.Until))
		tiles = append([]tile{p.quorumTile(), p.membersTile(), p.causesTile()}, tiles...)
	}
	p.add(`<p class="note">%s Times are in %s.</p>`, period, p.Until.In(p.zone).Format("MST (-07:00)"))
	for _, text := range p.Notes {
		p.add(`<p class="note">%s</p>`, text)
	}
	if p.Anonymized {
		p.add(`<p class="note">Names and addresses are pseudonyms, and name-1 stands for a word that clusterctl does not know. ` +
			`Addresses of one network are still in one network.</p>`)
	}
	p.add(`<div class="tiles">`)
	for _, t := range tiles {
		p.add(`<div class="tile %s"><span>%s</span><b>%s</b><span>%s</span></div>`, t.tone, t.subject, t.verdict, t.detail)
	}
	p.add(`</div>`)
	for _, text := range p.Missing {
		p.add(`<p class="missing">This report is incomplete: %s</p>`, text)
	}
}

// graveIncidents returns the indexes of the incidents that were unplanned or cost quorum, the gravest first, and of equal ones the newest.
func (p *page) graveIncidents() []int {
	var losses, failures, others []int
	for index, i := range slices.Backward(p.Incidents) {
		switch t := p.toneOf(i); {
		case t == neutral, t == planned && !i.QuorumLost:
		case i.QuorumLost:
			losses = append(losses, index)
		case t == bad && len(i.Nodes) > 0:
			failures = append(failures, index)
		default:
			others = append(others, index)
		}
	}
	return slices.Concat(losses, failures, others)
}

// addMainIncidents summarises the worst incidents in a few sentences. If nothing has failed, it describes the last one.
func (p *page) addMainIncidents() {
	const most = 3
	shown := p.graveIncidents()
	switch breakOff := slices.IndexFunc(p.Incidents, p.isBreakOff); {
	case len(shown) > 0:
	case breakOff >= 0:
		p.add(`<p>A node may have failed: its log breaks off.</p>`)
		shown = []int{breakOff}
	case len(p.Missing) > 0:
		p.add(`<p>The logs do not show what happened in this period.</p>`)
	default:
		p.add(`<p>The logs show no failure.</p>`)
		if len(p.Incidents) > 0 {
			shown = []int{len(p.Incidents) - 1}
		}
	}
	shown = shown[:min(len(shown), most)]
	slices.Sort(shown)
	for _, index := range shown {
		i := p.Incidents[index]
		p.add(`<p><a href="#incident-%d">%s</a> %s %s <b>What to do:</b> %s</p>`,
			index+1, p.clock(i.Start), badge(p.toneOf(i), string(i.Cause)), withCommands(i.Message), withCommands(i.Remedy))
	}
	if more := len(p.Incidents) - len(shown); more > 0 {
		p.add(`<p>The logs have <a href="#history">%s</a>.</p>`, problem.CountOf(more, "more incident"))
	}
}

func (p *page) isBreakOff(i Incident) bool { return p.toneOf(i) == neutral }

// tile is one figure of the summary.
type tile struct {
	tone                     tone
	subject, verdict, detail string
}

func (p *page) quorumTile() tile {
	switch q := p.Status.Quorum; {
	case q.Unknown:
		return tile{warning, "Quorum", "Unknown", "the nodes could not be queried"}
	case len(p.Status.Partitions) == 0:
		return tile{bad, "Quorum", "No quorum", "no node reports a membership"}
	case !q.Quorate:
		return tile{bad, "Quorum", "No quorum", fmt.Sprintf("%d of %d votes are present", q.TotalVotes, q.ExpectedVotes)}
	case q.Survives == 0:
		return tile{warning, "Quorum", "Quorate", "but not if one more node fails"}
	case q.Caveat != "":
		return tile{warning, "Quorum", "Quorate", "also if one more node fails, but " + q.Caveat}
	default:
		return tile{good, "Quorum", "Quorate", "survives the loss of " + problem.CountOf(q.Survives, "node")}
	}
}

func (p *page) membersTile() tile {
	var missing []string
	nodes := lists.Filter(p.Status.Nodes, func(n status.Node) bool { return !n.Parked })
	for _, n := range nodes {
		if !n.Member {
			missing = append(missing, n.Name)
		}
	}
	verdict := fmt.Sprintf("%d of %d", len(nodes)-len(missing), len(nodes))
	switch {
	case p.Status.Quorum.Unknown:
		return tile{warning, "Members", "Unknown", "of " + problem.CountOf(len(nodes), "node")}
	case len(missing) == 0:
		return tile{good, "Members", verdict, "all nodes are together"}
	case len(missing) > 3:
		return tile{bad, "Members", verdict, fmt.Sprintf("%d nodes are missing", len(missing))}
	}
	return tile{bad, "Members", verdict, "missing: " + problem.AndList(missing)}
}

func (p *page) causesTile() tile {
	if len(p.Causes) == 0 && p.NeedsChecking {
		return tile{warning, "Problems now", "None", "but a failover may not work"}
	}
	if len(p.Causes) == 0 {
		return tile{good, "Problems now", "None", "all checks pass"}
	}
	t := tile{warning, "Problems now", fmt.Sprint(len(p.Causes)), "most likely: " + string(p.Causes[0].Code)}
	if slices.ContainsFunc(p.Causes, func(c doctor.Cause) bool { return c.Severity == problem.Error }) {
		t.tone = bad
	}
	return t
}

func (p *page) incidentsTile() tile {
	faults, losses := len(p.graveIncidents()), 0
	for _, i := range p.Incidents {
		if i.QuorumLost {
			losses++
		}
	}
	count := fmt.Sprint(len(p.Incidents))
	switch {
	case losses > 0:
		return tile{bad, "Incidents", count, fmt.Sprintf("%d with a loss of quorum", losses)}
	case faults > 0:
		return tile{warning, "Incidents", count, fmt.Sprintf("%d unplanned; no loss of quorum is known", faults)}
	case slices.ContainsFunc(p.Incidents, p.isBreakOff):
		return tile{neutral, "Incidents", count, "no failure is known, but logs are missing"}
	case len(p.Incidents) > 0:
		return tile{good, "Incidents", count, "all of them planned"}
	case len(p.Gaps) > 0, p.Status == nil && len(p.Missing) > 0:
		return tile{neutral, "Incidents", "None", "in the logs that could be read"}
	}
	return tile{good, "Incidents", "None", "in this period"}
}

func (p *page) addCauses() {
	switch {
	case len(p.Causes) == 0 && p.NeedsChecking:
		p.add(`<p>The cluster needs checking: <a href="#whatif">a failover may not work</a>.</p>`)
	case len(p.Causes) == 0 && p.survivesAll():
		p.add(`<p>The cluster is healthy.</p>`)
	case len(p.Causes) == 0:
		p.add(`<p>The cluster is healthy. Its design does not cover <a href="#whatif">every failure</a>.</p>`)
	default:
		p.add(`<p class="note">The most likely cause comes first. It may explain the others.</p>`)
	}
	for _, c := range p.Causes {
		t, text := bad, c.Message
		if c.Severity == problem.Warning {
			t = warning
		}
		if c.Node != "" {
			text = c.Node + ": " + text
		}
		p.add(`<article class="%s"><p class="head">%s <code>%s</code></p><p>%s</p>`, t, badge(t, string(c.Severity)), c.Code,
			withCommands(text))
		if strings.Trim(c.Remedy, "`") == c.Command {
			c.Remedy = ""
		}
		p.addAdvice(c.Evidence, c.Remedy)
		if c.Command != "" {
			p.add(`<pre class="command">%s</pre>`, c.Command)
		}
		p.add(`</article>`)
	}
	p.addProblems()
}

// addProblems adds the symptoms that the causes explain.
func (p *page) addProblems() {
	if len(p.Status.Problems) == 0 {
		return
	}
	p.add(`<details><summary>What status reports: %s</summary>`, problem.CountOf(len(p.Status.Problems), "problem"))
	p.beginTable("Code", "Node", "Problem", "What to do")
	for _, found := range p.Status.Problems {
		p.row(unbroken(string(found.Code)), found.Node, withCommands(found.Message), withCommands(found.Remedy))
	}
	p.endTable()
	p.add(`</details>`)
}

func (p *page) addAdvice(evidence []string, remedy string) {
	if len(evidence) > 0 {
		p.add(`<pre>%s</pre>`, strings.Join(evidence, "\n"))
	}
	if remedy != "" {
		p.add(`<p><b>What to do:</b> %s</p>`, withCommands(remedy))
	}
}

func (p *page) addHistory() {
	p.addTimelines()
	if len(p.Incidents) == 0 {
		p.add(`<p>The logs show no incident.</p>`)
	}
	for index, i := range p.Incidents {
		t := p.toneOf(i)
		p.add(`<article class="%s" id="incident-%d"><p class="head"><b>#%d</b> %s`, t, index+1, index+1, badge(t, string(i.Cause)))
		if i.QuorumLost {
			p.add(`%s`, badge(bad, "quorum lost"))
		}
		p.add(`<b>%s</b> <span class="note">%s</span></p><p>%s</p>`, strings.Join(i.Nodes, ", "), p.when(i.Incident), withCommands(i.Message))
		p.addAdvice(i.Evidence, i.Remedy)
		p.addLog(i)
		p.add(`</article>`)
	}
	p.addGaps()
}

// addLog adds the log around an incident, folded away.
func (p *page) addLog(i Incident) {
	if len(i.Log) == 0 {
		return
	}
	var lines []string
	for index, l := range i.Log {
		if index == len(i.Log)/2 && i.LeftOut > 0 {
			lines = append(lines, fmt.Sprintf("(%s left out)", problem.CountOf(i.LeftOut, "line")))
		}
		lines = append(lines, fmt.Sprintf("%s %s: %s", l.Time.In(p.zone).Format("Jan _2 15:04:05.000"), l.Node, l.Message))
	}
	p.add(`<details><summary>The cluster's log around it: %s</summary><pre>%s</pre></details>`,
		problem.CountOf(len(i.Log), "line"), strings.Join(lines, "\n"))
}

// when says when an incident happened, and for how long.
func (p *page) when(i events.Incident) string {
	switch lasted := i.End.Sub(i.Start).Round(time.Second); {
	case len(i.Times) > 1:
		return fmt.Sprintf("%d times from %s to %s", len(i.Times), p.clock(i.Start), p.clock(i.End))
	case i.Ongoing:
		return "since " + p.clock(i.Start)
	case lasted > 0:
		return fmt.Sprintf("%s, for %s", p.clock(i.Start), lasted)
	}
	return p.clock(i.Start)
}

// addGaps lists the periods without logs. Nodes whose gaps are alike share a row.
func (p *page) addGaps() {
	if len(p.Gaps) == 0 {
		return
	}
	p.add(`<h3>Periods without logs</h3>`)
	p.beginTable("Nodes", "From", "To", "Why")
	minute := func(t time.Time) string { return t.In(p.zone).Format("2006-01-02 15:04") }
	alike := func(g events.Gap) string { return minute(g.From) + minute(g.To) + g.Reason + g.Remedy }
	for _, gaps := range lists.GroupBy(p.Gaps, alike) {
		g, why := gaps[0], gaps[0].Reason
		if g.Remedy != "" {
			why += "; " + g.Remedy
		}
		p.row(namesOf(gaps, func(g events.Gap) string { return g.Node }), unbroken(minute(g.From)), unbroken(minute(g.To)), withCommands(why))
	}
	p.endTable()
}

func unbroken(text string) markup { return htmlf(`<span class="unbroken">%s</span>`, text) }

func namesOf[T any](items []T, nameOf func(T) string) string {
	var names []string
	for _, item := range items {
		names = append(names, nameOf(item))
	}
	return strings.Join(names, ", ")
}
