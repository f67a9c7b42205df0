package verdict

import (
	"slices"

	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/problem"
	"clusterctl/internal/downtime"
)

// judgeHA judges what Proxmox VE's HA and replication make of a forecast. It returns the forecast without the guests that
// HA does not try to move.
func (j *judge) judgeHA(site *pve.Site, forecast pve.Forecast) pve.Forecast {
	isShutdown := j.stop.Purpose == downtime.Shutdown
	if isShutdown && !j.stop.Migrate && site.ShutdownPolicy() != "migrate" {
		j.judgeShutdownPolicy(site, forecast)
		return pve.Forecast{Guests: slices.DeleteFunc(forecast.Guests, func(g downtime.Guest) bool { return g.IsHA })}
	}
	if !isShutdown && !j.stop.Drains() {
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

// judgeShutdownPolicy makes an outage of the guests that HA stops when their node goes down without a drain.
func (j *judge) judgeShutdownPolicy(site *pve.Site, forecast pve.Forecast) {
	for _, name := range j.stop.Nodes {
		guests := pve.GuestIDs(slices.DeleteFunc(site.HA.GuestsOn(name), func(g pve.Guest) bool {
			return g.State != "started" && !slices.ContainsFunc(forecast.Guests, func(running downtime.Guest) bool { return running.ID == g.ID })
		}))
		if len(guests) > 0 {
			j.addOutage(guests, problem.CodeGuests, name, "to keep them running, migrate them first: "+problem.ToolCommand("drain", name),
				"with shutdown_policy=%s, HA shuts its guests down if the machine goes down: %s", site.ShutdownPolicy(), problem.AndList(guests))
		}
	}
}
