package ssh

import "sync/atomic"

// Traffic counts the requests to a host over the network. Unlike timings, the counts are the same on every machine,
// except for Looks.
type Traffic struct {
	Connections int `json:"connections"` // logged in
	Sessions    int `json:"sessions"`    // shells and programs, each a channel of a connection
	RoundTrips  int `json:"round_trips"` // scripts that a shell was given, but for those with Look; a program counts as none
	Looks       int `json:"looks"`       // polling scripts (Command.Look); their number depends on timing
}

// Plus is the sum of both.
func (t Traffic) Plus(o Traffic) Traffic {
	return Traffic{t.Connections + o.Connections, t.Sessions + o.Sessions, t.RoundTrips + o.RoundTrips, t.Looks + o.Looks}
}

// traffic is a Traffic that is being counted.
type traffic struct{ connections, sessions, roundTrips, polls atomic.Int64 }

func (t *traffic) countCommand(c Command) {
	if c.Look {
		t.polls.Add(1)
	} else {
		t.roundTrips.Add(1)
	}
}

// Traffic returns what was asked of each host so far, by the name of the target, or the host of a jump.
func (d *Dialer) Traffic() map[string]Traffic {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := map[string]Traffic{}
	for name, t := range d.traffic {
		all[name] = Traffic{int(t.connections.Load()), int(t.sessions.Load()), int(t.roundTrips.Load()), int(t.polls.Load())}
	}
	return all
}

// trafficOf returns where that of a host is counted.
func (d *Dialer) trafficOf(name string) *traffic {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.traffic[name] == nil {
		d.traffic[name] = &traffic{}
	}
	return d.traffic[name]
}
