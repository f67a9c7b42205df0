package report

import (
	"time"

	"clusterctl/cluster/internal/diagnose/drill"
)

// RenderDrill returns a page about a drill, with its time in a zone. by is who has run it.
func RenderDrill(r *drill.Result, by string, zone *time.Location) []byte {
	p := &page{zone: zone}
	title := visible("Failover test of the cluster " + r.Cluster)
	p.addHead(title, r.Started)
	p.add(`<h1>%s</h1></header><main><section><dl>`, title)
	p.addFact("Failure", visible(r.Forecast.String()))
	p.addFact("Began", r.Started.In(zone).Format("2006-01-02 15:04:05 MST (-07:00)"))
	p.addFact("Lasted", (time.Duration(r.For) * time.Second).String())
	p.addFact("Run by", visible(by))
	p.addFact("Result", badgeIf(r.AsForecast, good, "as forecast")+badgeIf(!r.AsForecast, bad, "not as forecast"))
	p.add(`</dl>`)
	p.beginTable("Subject", "Forecast", "Observed")
	for _, l := range r.Lines {
		p.row(htmlf(`<b>%s</b>`, l.Subject), visible(l.Forecast), htmlf(`%s`, visible(l.Observed))+badgeIf(l.Differs, bad, "differs"))
	}
	p.endTable()
	for _, lack := range r.Problems {
		p.add(`<p class="missing">%s</p>`, visible(lack.Node+" "+lack.Message))
	}
	p.add(`</section></main><footer>Made by clusterctl drill. The nodes dropped the cluster's packets with nftables, and clusterctl ` +
		`asked them about once a second what they saw. The forecast was made before the fault.</footer></body></html>`)
	return []byte(p.markup())
}
