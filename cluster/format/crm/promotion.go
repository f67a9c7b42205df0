package crm

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Candidate is an instance of a promotable clone that runs, and is not promoted.
type Candidate struct {
	Resource, Node string
	Score          string // the promotion score that the agent has set; "" if there is none

	// UnconfirmedFor is how long it takes until the score is known to be current. A score may outlive its instance, and agents
	// correct it in their monitors: so it counts only when the monitors have run since the instance has started.
	UnconfirmedFor time.Duration
}

// IsPromotable reports whether the score allows a promotion. A constraint may still forbid it.
func (c Candidate) IsPromotable() bool { return c.Score != "" && !strings.HasPrefix(c.Score, "-") }

// Rank returns the score as a number, to compare candidates.
func (c Candidate) Rank() int {
	const infinity = 1000000
	rank, _ := strconv.Atoi(strings.Replace(c.Score, "INFINITY", strconv.Itoa(infinity), 1))
	return rank
}

// String is "n2 (score -1000)".
func (c Candidate) String() string {
	if c.Score == "" {
		return c.Node + " (no score)"
	}
	return c.Node + " (score " + c.Score + ")"
}

// Candidate returns the unpromoted instance of a resource on a node. It has no score if there is no such instance.
func (s *State) Candidate(resource, node string) Candidate {
	if i := slices.IndexFunc(s.Candidates, func(c Candidate) bool { return c.Resource == resource && c.Node == node }); i >= 0 {
		return s.Candidates[i]
	}
	return Candidate{Resource: resource, Node: node}
}

// promotionDocument is the part of crm_mon's output that only promotable clones need.
type promotionDocument struct {
	Now struct {
		Time string `xml:"time,attr"`
	} `xml:"summary>last_update"`
	Attributes []struct {
		Node   string `xml:"name,attr"`
		Values []struct {
			Name  string `xml:"name,attr"`
			Value string `xml:"value,attr"`
		} `xml:"attribute"`
	} `xml:"node_attributes>node"`
	History []struct {
		Node      string `xml:"name,attr"`
		Resources []struct {
			ID      string   `xml:"id,attr"`
			Actions []action `xml:"operation_history"`
		} `xml:"resource_history"`
	} `xml:"node_history>node"`
}

type action struct {
	Task     string `xml:"task,attr"`
	Interval string `xml:"interval,attr"`       // such as 15000ms
	Time     string `xml:"last-rc-change,attr"` // in the time zone of crm_mon, like last_update
}

// instance is a resource on a node.
type instance struct{ resource, node string }

// monitorMargin is the time that a monitor gets to finish.
const monitorMargin = 2 * time.Second

func (s *State) addCandidates(text []byte) error {
	isCandidate := func(r Resource) bool { return r.Role == Unpromoted && r.IsActive() }
	if !slices.ContainsFunc(s.Resources, isCandidate) && !bytes.Contains(text, []byte(`name="master-`)) {
		return nil
	}
	var d promotionDocument
	if err := xml.Unmarshal(text, &d); err != nil {
		return err
	}
	scores, history, placement := d.scores(), d.actions(), s.placement()
	for _, r := range s.Resources {
		if !isCandidate(r) {
			continue
		}
		own := instance{r.ID, r.Nodes[0]}
		withoutNumber, _, _ := strings.Cut(r.ID, ":")
		c := Candidate{Resource: r.ID, Node: own.node, Score: cmp.Or(scores[own], scores[instance{withoutNumber, own.node}])}
		interval := monitorInterval(history[own])
		for _, promotedOn := range placement[placed{r.ID, Promoted}] {
			interval = max(interval, monitorInterval(history[instance{r.ID, promotedOn}]))
		}
		if age, isKnown := ageOf(history[own], d.Now.Time); isKnown && interval > 0 {
			c.UnconfirmedFor = max(0, interval+monitorMargin-age)
		}
		s.Candidates = append(s.Candidates, c)
	}
	for i, score := range scores {
		if !slices.Contains(placement[placed{i.resource, ""}], i.node) {
			s.StoppedCandidates = append(s.StoppedCandidates, Candidate{Resource: i.resource, Node: i.node, Score: score})
		}
	}
	slices.SortFunc(s.StoppedCandidates, func(a, b Candidate) int {
		return cmp.Or(strings.Compare(a.Resource, b.Resource), strings.Compare(a.Node, b.Node))
	})
	return nil
}

func (d *promotionDocument) scores() map[instance]string {
	scores := map[instance]string{}
	for _, n := range d.Attributes {
		for _, a := range n.Values {
			if resource, isScore := strings.CutPrefix(a.Name, "master-"); isScore {
				scores[instance{resource, n.Node}] = a.Value
			}
		}
	}
	return scores
}

func (d *promotionDocument) actions() map[instance][]action {
	actions := map[instance][]action{}
	for _, n := range d.History {
		for _, r := range n.Resources {
			actions[instance{r.ID, n.Node}] = r.Actions
		}
	}
	return actions
}

// monitorInterval returns the interval of the monitor that runs most often, or 0.
func monitorInterval(actions []action) time.Duration {
	var shortest time.Duration
	for _, a := range actions {
		if interval, err := time.ParseDuration(a.Interval); err == nil && interval > 0 && (shortest == 0 || interval < shortest) {
			shortest = interval
		}
	}
	return shortest
}

// ageOf returns how long ago an instance was started or demoted. That is not known if the clocks of the nodes are far apart.
func ageOf(actions []action, now string) (age time.Duration, isKnown bool) {
	present, err := time.Parse(time.ANSIC, now)
	for _, a := range slices.Backward(actions) {
		if began, parseErr := time.Parse(time.ANSIC, a.Time); parseErr == nil && (a.Task == "start" || a.Task == "demote") {
			return present.Sub(began), err == nil && present.Sub(began) > -time.Minute
		}
	}
	return 0, false
}
