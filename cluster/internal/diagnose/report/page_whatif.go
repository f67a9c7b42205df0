package report

import (
	"slices"

	"clusterctl/cluster/internal/assess/whatif"
)

func (p *page) addFailures() {
	p.add(`<p class="note">The table shows the predicted effect of each individual failure. Times are estimates.</p>`)
	p.beginTable("Failure", "Survived", "Quorum", "Fenced", "Moves", "Stops", "Time")
	for _, r := range p.Failures {
		p.row(htmlf(`<b>%s</b>`, r.Failure), survivedBadge(r), r.Quorum, r.Fenced, inLines(r.Moves), inLines(r.Stops), r.Time)
	}
	p.endTable()
	if p.Basis != "" {
		p.add(`<p class="note">%s</p>`, p.Basis)
	}
	for _, r := range p.Failures {
		if len(r.Reasons) > 0 {
			p.add(`<p><b>%s</b><br>%s<br>%s</p>`, r.Failure, inLines(r.Reasons), remedyLines(r.Steps))
		}
	}
}

func (p *page) survivesAll() bool {
	return !slices.ContainsFunc(p.Failures, func(r whatif.Row) bool { return r.Survived != "yes" })
}

func survivedBadge(r whatif.Row) markup {
	if r.Survived == "yes" {
		return badge(good, r.Survived)
	}
	return badge(bad, r.Survived)
}

func inLines(texts []string) (lines markup) {
	for i, text := range texts {
		if i > 0 {
			lines += "<br>"
		}
		lines += htmlf(`%s`, text)
	}
	return lines
}
