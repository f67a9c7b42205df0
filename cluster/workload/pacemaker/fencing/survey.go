// Package fencing forecasts whether Pacemaker can fence a node. It follows the fencer's rules, and tests as much as it can
// without switching anything. Nodes have Pacemaker's names.
package fencing

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// Cluster is what a survey starts from.
type Cluster struct {
	Contact string                 // a member whose facts have Pacemaker's state
	Members map[string]*node.Facts // nil for one that did not answer
	// Run calls a function of the script fencing.sh on each member that has arguments. One that fails has no sections.
	Run func(ctx context.Context, function string, args map[string][]string) map[string]map[string]node.Section
}

// Survey is what the members say about their fence devices.
type Survey struct {
	cluster Cluster
	state   *crm.State
	members []string
	config  crm.FenceConfig
	err     error // why there is no config
	devices []*device
	answers map[string]map[question]node.Section // by member

	testsLogins bool
}

// question is an argument of put_fence_answers.
type question string

func ask(words ...string) question {
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "\n", " ")
	}
	return question(strings.Join(words, "\n"))
}

func newSurvey(c Cluster) *Survey {
	return &Survey{
		cluster: c, state: c.Members[c.Contact].Pacemaker, members: slices.Sorted(maps.Keys(c.Members)),
		answers: map[string]map[question]node.Section{},
	}
}

// Read reads the configuration, and what each member has of the things that the devices need. No agent logs in.
func Read(ctx context.Context, c Cluster) *Survey {
	s := newSurvey(c)
	if s.err = s.readConfiguration(ctx); s.err != nil {
		return s
	}
	questions := map[string][]question{}
	for _, member := range s.members {
		questions[member] = s.questionsFor(member)
	}
	s.collect(ctx, questions)
	for _, d := range s.devices {
		s.complete(d)
	}
	for _, target := range s.members {
		for _, d := range s.devicesFor(target) {
			d.targets = append(d.targets, target)
		}
	}
	return s
}

func (s *Survey) readConfiguration(ctx context.Context) error {
	q := ask("configuration", visibleNames)
	s.collect(ctx, map[string][]question{s.cluster.Contact: {q}})
	text, err := s.answers[s.cluster.Contact][q].Text()
	if err != nil {
		return err
	}
	s.config, err = crm.ParseFencing([]byte(text))
	for _, d := range s.config.Devices {
		added := newDevice(d)
		added.isOfPacemaker3 = s.state.IsAtLeast(3, 0)
		s.devices = append(s.devices, added)
	}
	return err
}

func (s *Survey) questionsFor(member string) []question {
	var all []question
	for _, disk := range s.sbdOf(member).Disks {
		all = append(all, ask("header", disk))
	}
	for _, d := range s.devices {
		if d.kind == watchdog {
			continue
		}
		all = append(append(all, "registered"), d.needs()...)
		if d.kind == reservation {
			all = append(all, d.keysQuestion())
		}
		if member == s.cluster.Contact {
			all = append(all, "pending")
		}
		if d.kind == bmc {
			all = append(all, "bmc")
		}
		for _, disk := range s.disksOf(d, member) {
			all = append(all, ask("header", disk))
		}
		for _, target := range s.members {
			if address := d.addressFor(target); address != "" && d.isFor(target) {
				all = append(all, ask("route", address))
			}
		}
	}
	return all
}

// collect asks all members in parallel, and each question once.
func (s *Survey) collect(ctx context.Context, questions map[string][]question) {
	args := map[string][]string{}
	for member, all := range questions {
		for _, q := range lists.SortedSet(all) {
			args[member] = append(args[member], string(q))
		}
	}
	for member, sections := range s.cluster.Run(ctx, "put_fence_answers", args) {
		if s.answers[member] == nil {
			s.answers[member] = map[question]node.Section{}
		}
		for i, q := range args[member] {
			if answer, isThere := sections["answer:"+strconv.Itoa(i)]; isThere {
				s.answers[member][question(q)] = answer
			}
		}
	}
}

// exitedWith reports whether a tool has failed with one of these statuses.
func exitedWith(answer node.Section, statuses ...int) bool {
	_, err := answer.Text()
	_, otherErr := answer.Text(statuses...)
	return err != nil && otherErr == nil
}

// complete adds what the members have said about a device.
func (s *Survey) complete(d *device) {
	for _, member := range s.members {
		if text, err := s.answers[member][ask("metadata", d.Agent)].Text(); err == nil && len(d.actions) == 0 {
			d.metadata = parseMetadata(text)
		}
		registered, err := s.answers[member]["registered"].Text()
		if err != nil || d.isIn(registered) { // checkUser reports the error
			d.users = append(d.users, member)
		}
	}
	isLoneDRAC := d.Agent == "fence_drac5" && d.get("port", "plug", "pcmk_host_map") == "" // with plugs, it is a chassis
	if d.kind == other && (d.takes("port_as_ip") || isLoneDRAC) {
		d.kind = bmc
	}
}

// isIn reports whether the device is in a list that stonith_admin has printed.
func (d *device) isIn(list string) bool {
	return slices.ContainsFunc(strings.Split(list, "\n"), func(line string) bool {
		id, _, _ := strings.Cut(strings.TrimSpace(line), ":") // an instance of a clone has a number
		return id == d.ID
	})
}

// device returns nil if the CIB has none with this id.
func (s *Survey) device(id string) *device {
	if i := slices.IndexFunc(s.devices, func(d *device) bool { return d.ID == id }); i >= 0 {
		return s.devices[i]
	}
	return nil
}

// devicesFor returns the devices that another member might use for a target, apart from the watchdog.
func (s *Survey) devicesFor(target string) []*device {
	topologies, _ := s.topologiesOf(target) // Forecast reports the error
	levels := slices.Concat(topologies...)
	return lists.Filter(s.devices, func(d *device) bool {
		isInLevel := slices.ContainsFunc(levels, func(l crm.FenceLevel) bool { return slices.Contains(l.Devices, d.ID) })
		hasUser := slices.ContainsFunc(d.users, func(user string) bool { return user != target })
		return d.kind != watchdog && hasUser && d.isFor(target) && (len(levels) <= 0 || isInLevel)
	})
}
