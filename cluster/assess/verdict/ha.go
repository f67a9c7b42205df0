package verdict

import (
	"fmt"
	"slices"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/lists"
)

// judgeHA judges how Proxmox VE's HA and replication handle the moves of a forecast.
// It returns the forecast without the guests that HA does not try to move.
func (j *judge) judgeHA(site *guest.Site, forecast guest.Forecast) guest.Forecast {
	isShutdown := j.stop.Purpose == risk.Shutdown
	isLeftToPolicy := isShutdown && !j.stop.Migrate

	switch {
	case isLeftToPolicy && site.ShutdownPolicy() != "migrate":
		reason := fmt.Sprintf("if the machine goes down, HA will shut down these guests (shutdown_policy=%s)", site.ShutdownPolicy())
		return j.judgeStayingHAGuests(site, forecast, reason)
	case j.stop.Purpose == risk.StayOff:
		reason := "if the machine goes down, HA will keep these guests frozen instead of starting them on another node"
		return j.judgeStayingHAGuests(site, forecast, reason)
	case isShutdown || j.stop.Drains():
		ps, risks := site.CheckMoves(j.stop, forecast.Guests)
		j.addProblems(ps)
		j.addRisks(risks)
	}
	return forecast
}

// judgeStayingHAGuests adds an outage for the HA guests of each node that goes down without a drain.
// It returns the forecast for the guests outside HA.
func (j *judge) judgeStayingHAGuests(site *guest.Site, forecast guest.Forecast, reason string) guest.Forecast {
	isRunning := func(g ha.Guest) bool {
		isSame := func(other risk.Guest) bool { return other.ID == g.ID }
		return g.State == "started" || slices.ContainsFunc(forecast.Guests, isSame)
	}

	for _, name := range j.stop.Nodes {
		ids := ha.GuestIDs(lists.Filter(site.HA.GuestsOn(name), isRunning))
		if len(ids) > 0 {
			j.addOutage(ids, problem.CodeGuests, name,
				howToDrain(name),
				"%s: %s", reason, problem.AndList(ids))
		}
	}

	outsideHA := lists.Filter(forecast.Guests, func(g risk.Guest) bool { return !g.IsHA })
	return guest.Forecast{Guests: outsideHA}
}
