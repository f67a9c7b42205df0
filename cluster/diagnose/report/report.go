package report

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/secret"
)

// Findings is everything that was found out about a cluster. For a report on log files alone, View and Status are nil.
type Findings struct {
	At      time.Time
	Version string // of clusterctl
	View    *view.View
	Status  *status.Status
	Causes  []doctor.Cause  // completed by PlainCommand
	History *events.History // with all events, and with its commands not yet completed
	Links   []status.LinkInfo
	WhatIf  []whatif.Outcome   // with their commands not yet completed
	Records map[string]Records // by node
	Missing []string           // what could not be read, in sentences
	Notes   []string           // what had to be assumed, in sentences
	Conf    []byte             // without a View: the corosync.conf among the files, if any
	Logins  []string           // the machines and users on the way to the nodes, as [user@]host[:port]

	NeedsChecking bool // doctor is not sure that a failover would work
}

// Report is what the page shows. Its JSON is embedded in the page.
type Report struct {
	Schema     int               `json:"schema"`
	Created    time.Time         `json:"created"`
	Since      time.Time         `json:"since"`
	Until      time.Time         `json:"until"`
	Version    string            `json:"version"` // of clusterctl
	Anonymized bool              `json:"anonymized"`
	Status     *status.Status    `json:"status"` // nil: only log files were read
	Causes     []doctor.Cause    `json:"causes"`
	Failures   []whatif.Row      `json:"whatif"` // empty without quorum
	Basis      string            `json:"whatif_basis"`
	Incidents  []Incident        `json:"incidents"`
	Gaps       []events.Gap      `json:"gaps"`
	Links      []status.LinkInfo `json:"links"`
	Confs      []Conf            `json:"confs"` // the cluster's file first
	Machines   []Machine         `json:"machines"`
	Operations []Operation       `json:"operations"` // newest first
	Missing    []string          `json:"missing"`
	Notes      []string          `json:"notes"`

	NeedsChecking bool `json:"needs_checking"` // a failover may not work, for a reason that is no limit of the design
}

// Conf is a corosync.conf, with the nodes that have it.
type Conf struct {
	Nodes []string `json:"nodes"`
	Text  string   `json:"text"`
}

// Machine is the software of a node that has answered.
type Machine struct {
	Node        string    `json:"node"`
	OS          string    `json:"os"`
	Kernel      string    `json:"kernel"`
	Packages    []Package `json:"packages"`
	Services    []string  `json:"services"`             // the cluster's units that run
	ClockOffset float64   `json:"clock_offset_seconds"` // from the clock of the machine that made the report; 0: too small to measure
}

// Operation is a change that clusterctl has made, or begun.
type Operation struct {
	ID      string    `json:"id"`
	Started time.Time `json:"started"`
	User    string    `json:"user"`
	Host    string    `json:"host"`
	Command string    `json:"command"`
	State   string    `json:"state"` // done, undone, or the state of an open operation
}

// mostOperations is how many operations a report lists.
const mostOperations = 20

// whyNoLines explains why the files have nothing for the requested period. logs is the time that they cover.
func whyNoLines(logs *events.Span, since, until time.Time) string {
	const layout = time.DateTime + " MST"
	switch {
	case logs != nil && logs.End.Before(since):
		return "the logs end at " + logs.End.UTC().Format(layout) + ", before the requested period."
	case logs != nil && logs.Start.After(until):
		return "the logs start at " + logs.Start.UTC().Format(layout) + ", after the requested period."
	}
	return "the files contain no cluster messages for this period."
}

// New makes the Report. It shares nothing with the findings.
func New(f Findings, anonymize bool) (*Report, error) {
	r := &Report{
		Schema: 1, Created: f.At, Since: f.History.Since, Until: cmp.Or(f.History.Until, f.At), Version: f.Version, Anonymized: anonymize,
		Causes: orEmpty(f.Causes), Incidents: incidentsOf(f.History), Gaps: orEmpty(f.History.Gaps), Links: orEmpty(f.Links),
		Confs: []Conf{}, Machines: []Machine{}, Operations: []Operation{}, Missing: orEmpty(f.Missing), Notes: orEmpty(f.Notes),
		NeedsChecking: f.NeedsChecking,
	}
	if f.View != nil {
		r.Status, r.Confs, r.Machines, r.Operations = new(*f.Status), confsOf(f.View), machinesOf(f), operationsOf(f)
		r.Status.Problems = asPrinted(r.Status.Problems)
	} else if len(f.Conf) > 0 {
		r.Confs = []Conf{{[]string{}, withoutSecrets(string(f.Conf))}}
	}
	if f.View == nil && len(f.History.Events)+len(r.Incidents) == 0 {
		r.Missing = append(r.Missing, whyNoLines(f.History.Logs, r.Since, r.Until))
	}
	for i, incident := range r.Incidents {
		r.Incidents[i].Steps = incident.Steps.AsPrinted()
	}
	r.Failures, r.Basis = orEmpty(whatif.Rows(f.WhatIf)), whatif.Basis(f.WhatIf)
	for i, row := range r.Failures {
		r.Failures[i].Steps = row.Steps.AsPrinted()
	}
	for i, g := range r.Gaps {
		r.Gaps[i].Steps = g.Steps.AsPrinted()
	}
	for i, c := range r.Causes {
		r.Causes[i].Steps = c.Steps.AsPrinted()
	}
	hide := secretHider(f)
	r, err := r.rewritten(func(_, text string) string { return visible(withoutLoginOptions(hide(text))) })
	if err != nil || !anonymize {
		return r, err
	}
	return r.anonymized(f)
}

// orEmpty makes a list [] in JSON, and never null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

// confsOf returns each different corosync.conf of the nodes, without secrets.
func confsOf(v *view.View) []Conf {
	texts := []string{string(v.Conf.Bytes())}
	nodes := map[string][]string{}
	for _, n := range v.Nodes {
		if n.Facts == nil || !n.Facts.Conf.Exists {
			continue
		}
		text := string(n.Facts.Conf.Bytes)
		texts = lists.AppendNew(texts, text)
		nodes[text] = append(nodes[text], n.Name)
	}
	var all []Conf
	for _, text := range texts {
		all = append(all, Conf{orEmpty(nodes[text]), withoutSecrets(text)})
	}
	return all
}

func withoutSecrets(conf string) string { return corosyncconf.HideSecrets(secret.InConf(conf)) }

func machinesOf(f Findings) []Machine {
	all := []Machine{}
	for _, n := range f.View.Nodes {
		if n.Facts == nil {
			continue
		}
		records := f.Records[n.Name]
		m := Machine{Node: n.Name, OS: n.Facts.OS, Kernel: records.Kernel, Packages: orEmpty(records.Packages), Services: []string{}}
		isPackaged := slices.ContainsFunc(m.Packages, func(p Package) bool { return p.Name == "corosync" })
		if !isPackaged && n.Facts.Corosync.Major > 0 {
			m.Packages = append(m.Packages, Package{"corosync", n.Facts.Corosync.String()})
		}
		for _, unit := range slices.Sorted(maps.Keys(n.Facts.Units)) {
			if n.Facts.Units[unit].Running() {
				m.Services = append(m.Services, unit)
			}
		}
		if n.Facts.Skew.Abs() > n.Facts.SkewErr {
			m.ClockOffset = n.Facts.Skew.Round(100 * time.Millisecond).Seconds()
		}
		all = append(all, m)
	}
	return all
}

// operationsOf returns the last operations on this cluster, whether they are over or not.
func operationsOf(f Findings) []Operation {
	byID := map[string]Operation{}
	for _, n := range f.View.Nodes {
		for _, p := range f.Records[n.Name].Past {
			e := p.Entry
			if n.Facts == nil || e.Plan == nil || e.Plan.Cluster != f.Status.Cluster.Name || byID[e.ID].State == string(node.Done) {
				continue
			}
			state := node.Undone // that includes an operation that ended before it had changed anything
			if n.Facts.Ended[e.ID] == node.Done {
				state = node.Done
			}
			byID[e.ID] = Operation{e.ID, e.Started, e.User, e.Host, e.Plan.Command, string(state)}
		}
	}
	for _, o := range f.View.Operations() {
		user, host, started := o.By()
		byID[o.ID] = Operation{o.ID, started, user, host, o.Command, string(o.State)}
	}
	all := slices.SortedFunc(maps.Values(byID), func(a, b Operation) int {
		return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.ID, a.ID))
	})
	return orEmpty(all[:min(len(all), mostOperations)])
}

// allConfs returns each corosync.conf that a node has or has kept, with its secrets.
func allConfs(f Findings) []string {
	if f.View == nil {
		return []string{string(f.Conf)}
	}
	texts := map[string]bool{string(f.View.Conf.Bytes()): true}
	for _, facts := range f.View.ReachedFacts() {
		texts[string(facts.Conf.Bytes)] = true
		if facts.Symptoms != nil {
			for _, kept := range facts.Symptoms.Kept {
				texts[string(kept)] = true
			}
		}
	}
	for _, records := range f.Records {
		for _, p := range records.Past {
			texts[string(p.Conf)] = true
		}
	}
	return slices.Sorted(maps.Keys(texts))
}

// asPrinted returns the problems without the arguments of their commands. Secrets can only be recognised in a whole line.
func asPrinted(ps problem.Problems) problem.Problems {
	ps = slices.Clone(ps)
	for i, p := range ps {
		ps[i].SetRemedy(p.Remedy.AsPrinted())
	}
	return ps
}
