package verdict

import (
	"slices"

	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/problem"
	"clusterctl/internal/risk"
)

// judgeHA judges what Proxmox VE's HA and replication make of a forecast. It returns the forecast without the guests that
// HA does not try to move.
func (j *judge) judgeHA(site *pve.Site, forecast pve.Forecast) pve.Forecast {
	isShutdown := j.stop.Purpose == risk.Shutdown
	switch {
	case isShutdown && !j.stop.Migrate && site.ShutdownPolicy() != "migrate":
		return j.judgeStayingHAGuests(site, forecast, "with shutdown_policy="+site.ShutdownPolicy()+", HA shuts its guests down")
	case j.stop.Purpose == risk.StayOff:
		return j.judgeStayingHAGuests(site, forecast, "HA freezes its guests there, so no other node starts them")
	case !isShutdown && !j.stop.Drains():
		return forecast
	}
	ps, risks := site.CheckMoves(j.stop, forecast.Guests, j.evidence.Accepted)
	for _, p := range ps {
		if p.Severity == problem.Error {
			j.Refusals = append(j.Refusals, p)
		} else {
			j.Warnings = append(j.Warnings, p)
		}
	}
	j.addRisks(risks)
	return forecast
}

// judgeStayingHAGuests makes an outage of the HA guests whose node goes down without a drain, and returns the forecast for the others.
func (j *judge) judgeStayingHAGuests(site *pve.Site, forecast pve.Forecast, reason string) pve.Forecast {
	for _, name := range j.stop.Nodes {
		guests := pve.GuestIDs(slices.DeleteFunc(site.HA.GuestsOn(name), func(g pve.Guest) bool {
			return g.State != "started" && !slices.ContainsFunc(forecast.Guests, func(running risk.Guest) bool { return running.ID == g.ID })
		}))
		if len(guests) > 0 {
			j.addOutage(guests, problem.CodeGuests, name, "to keep them running, migrate them first: "+problem.ToolCommand("drain", name),
				"%s if the machine goes down: %s", reason, problem.AndList(guests))
		}
	}
	return pve.Forecast{Guests: slices.DeleteFunc(forecast.Guests, func(g risk.Guest) bool { return g.IsHA })}
}
