package cluster

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// bareMachine is a machine that may lack something to become a node, or the host of a
// quorum device.
type bareMachine struct {
	node      node.Node
	facts     *node.Facts
	equipment *node.Equipment
	packages  []string     // what it needs
	ports     []node.Ports // what others must reach there
}

// preparation is what has to be done on machines before a plan for them can be carried out.
// It has no journal. A second run finds what is there and does the rest.
//
// Each stage is done on all machines at once, and the next one begins when all have done it.
// So a machine that cannot download a package keeps the others as they are.
type preparation struct {
	nodes  map[string]node.Node
	stages [][]preparedStep
	notes  problem.Problems
}

// preparedStep is a step with what is changed on each machine, by name.
type preparedStep struct {
	node.Step
	changes map[string]node.Change
	limit   time.Duration
}

// The steps of a preparation, by their IDs.
const (
	stepDownload = "download"
	stepInstall  = "install"
	stepLabel    = "label"
	stepOpen     = "open"
)

// corosyncSize is what corosync takes in KiB while it is installed: 49 MB, and 15 MB for the
// packages. These are the figures of Debian 12.
const corosyncSize = 64 * 1024

// Limits for the time that a step may take on a machine.
const (
	packagesLimit = 20 * time.Minute
	changeLimit   = 2 * time.Minute
)

// planPreparation plans what the machines lack. The error, if any, is Problems.
func planPreparation(machines []*bareMachine) (*preparation, error) {
	p := &preparation{nodes: map[string]node.Node{}}
	for _, m := range machines {
		p.nodes[m.facts.Node] = m.node
		m.checkFit(&p.notes)
	}
	if err := p.notes.Err(); err != nil {
		return nil, err
	}
	for _, id := range []string{stepDownload, stepInstall, stepLabel, stepOpen} {
		var stage []preparedStep
		for _, m := range machines {
			for _, c := range m.changes(id) {
				stage = addChange(stage, id, m.facts.Node, c)
			}
		}
		if len(stage) > 0 {
			p.stages = append(p.stages, stage)
		}
	}
	return p, nil
}

// checkFit refuses a machine that cannot be prepared, and warns of what prepare does not change.
func (m *bareMachine) checkFit(ps *problem.Problems) {
	name, e := m.facts.Node, m.equipment
	machine.CheckLogin(ps, m.facts, name)
	if lacks := e.Lacks(m.packages); len(lacks) > 0 {
		room := int64(machine.MinFree)
		if slices.Contains(lacks, "corosync") {
			room = corosyncSize
			if m.facts.Conf.IsOfCluster() {
				ps.Add(problem.CodeOtherCluster, name, "rename it there: "+ssh.Quote("mv", node.ConfPath, node.ConfPath+".old"),
					"it still has the %s of an earlier cluster, with which corosync would start when it is installed", node.ConfPath)
			}
		}
		machine.CheckRoom(ps, m.facts, name, room)
		if e.Distribution == nil {
			ps.Add(problem.CodeNotInstalled, name, "install "+problem.AndList(lacks)+" by hand",
				"prepare does not know how packages are installed on %s", m.facts.OS)
		} else if what, command := e.MissingRepository(); what != "" {
			ps.Add(problem.CodePackages, name, "enable it there: "+command,
				"%s is in the %s, which is not enabled", problem.AndList(lacks), repositoryName(what))
		}
	}
	if !e.Synchronized {
		remedy := "set it by NTP"
		if e.Distribution != nil {
			remedy += ": " + e.Distribution.SynchronizeCommand()
		}
		ps.Warn(problem.CodeClock, name, remedy, "its clock is not synchronized")
	}
	for _, ports := range m.ports {
		if f := e.BlockedBy(ports); f != nil {
			ps.Warn(problem.CodeFirewall, name, f.OpeningFor(ports.From, ports.To, "").String(),
				"a packet filter blocks %s, and prepare does not know what loads its rules: %s", ports, f)
		}
	}
}

func repositoryName(what string) string {
	if strings.Contains(what, " ") {
		return what
	}
	return "repository " + what
}

// changes returns what a step changes on the machine.
func (m *bareMachine) changes(id string) []node.Change {
	e, lacks := m.equipment, m.equipment.Lacks(m.packages)
	var all []node.Change
	switch {
	case id == stepDownload && len(lacks) > 0:
		all = append(all, node.Change{
			What: "download " + problem.AndList(lacks) + " with " + e.Distribution.Program(), Do: e.Distribution.DownloadCommands(lacks),
		})
	case id == stepInstall && len(lacks) > 0:
		all = append(all, node.Change{
			What: "install " + problem.AndList(lacks), Do: [][]string{e.Distribution.InstallCommand(lacks)},
			Stands: problem.AndList(lacks) + " stays installed",
		})
	case id == stepLabel && len(e.Mislabeled) > 0:
		all = append(all, node.Change{
			What: "restore the SELinux context of corosync's files", Do: [][]string{append([]string{"restorecon", "-v"}, e.Mislabeled...)},
		})
	case id == stepOpen:
		for _, ports := range m.ports {
			if c := e.OpenPorts(ports); c != nil {
				all = append(all, *c)
			}
		}
	}
	return all
}

// addChange adds a change to the step that does the same on other machines, or to a new one.
func addChange(stage []preparedStep, id, name string, c node.Change) []preparedStep {
	i := slices.IndexFunc(stage, func(s preparedStep) bool { return s.What == c.What })
	if i < 0 {
		s := preparedStep{
			Step: node.Step{ID: id, What: c.What, Class: node.ClassPrepare, Stands: c.Stands}, changes: map[string]node.Change{}, limit: changeLimit,
		}
		if id == stepDownload || id == stepInstall {
			s.limit = packagesLimit
		}
		i, stage = len(stage), append(stage, s)
	}
	stage[i].Do.Nodes = append(stage[i].Do.Nodes, name)
	stage[i].changes[name] = c
	return stage
}

// isNeeded reports whether there is anything to do.
func (p *preparation) isNeeded() bool { return p != nil && len(p.stages) > 0 }

// showIn returns the plan with the steps of the preparation before its own. That is for people
// to read: an Executor cannot carry it out.
func (p *preparation) showIn(plan *node.Plan) *node.Plan {
	shown := *plan
	shown.Steps = nil
	for _, s := range slices.Concat(p.stages...) {
		shown.Steps = append(shown.Steps, s.Step)
	}
	shown.Steps = append(shown.Steps, plan.Steps...)
	shown.Notes = append(slices.Clone(p.notes), plan.Notes...)
	return &shown
}

// run prepares the machines. If it fails, it closes the ports that it has opened.
func (p *preparation) run(ctx context.Context, report operation.Reporter) error {
	for i, stage := range p.stages {
		var names []string
		for _, s := range stage {
			names = append(names, s.Do.Nodes...)
		}
		slices.Sort(names)
		names = slices.Compact(names)
		end := report.Start(stage[0].What + " on " + problem.NamesOrCount(names))
		err := node.Each(names, func(name string) error {
			for _, s := range stage {
				if err := s.do(ctx, name, p.nodes[name]); err != nil {
					return err
				}
			}
			return nil
		})
		end(err)
		if err != nil {
			return p.undo(ctx, i+1, err)
		}
	}
	return nil
}

// do carries out the step on one machine.
func (s *preparedStep) do(ctx context.Context, name string, n node.Node) error {
	c, ok := s.changes[name]
	if !ok {
		return nil
	}
	err := node.WrapStepError(name, s.What, node.PreparedMachineOf(n).RunCommands(ctx, c.Do, s.limit))
	if failed, ok := errors.AsType[*problem.NodeError](err); ok && s.limit == packagesLimit && failed.Code == problem.CodeStep {
		failed.Code, failed.Remedy = problem.CodePackages, packageRemedy(failed.Err.Error())
	}
	return err
}

// packageProblems are what package managers say, and what to do then.
var packageProblems = []struct {
	said   *regexp.Regexp
	remedy string
}{
	{
		regexp.MustCompile(`(?i)could not get lock|unable to lock|(is|already) locked by`),
		"wait until the other package manager is done there, and run this again",
	},
	{regexp.MustCompile(`(?i)no space left|enough free space|more space needed|disk is full`), "make room there, and run this again"},
	{
		regexp.MustCompile(`(?i)unable to locate|no installation candidate|no match for|not found in package|no provider|failed to fetch|resolv|repositor`),
		"check the package sources there, and that the machine reaches them",
	},
}

func packageRemedy(said string) string {
	for _, p := range packageProblems {
		if p.said.MatchString(said) {
			return p.remedy
		}
	}
	return "run the same command there to see more"
}

// undo rolls the first stages back, since the operation failed with cause. It returns an error
// that also says which packages stay.
func (p *preparation) undo(ctx context.Context, stages int, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), packagesLimit) // an installation that was interrupted goes on to its end
	defer cancel()
	stood := ""
	var left problem.Problems
	for _, s := range slices.Backward(slices.Concat(p.stages[:stages]...)) {
		stood = cmp.Or(s.Stands, stood)
		err := node.Each(s.Do.Nodes, func(name string) error {
			if len(s.changes[name].Undo) == 0 {
				return nil
			}
			return node.WrapStepError(name, "undo: "+s.What, node.PreparedMachineOf(p.nodes[name]).RunCommands(ctx, s.changes[name].Undo, s.limit))
		})
		for _, failed := range problem.ProblemsOf(err) {
			left.Add(problem.CodeNotRestored, failed.Node, "revert that step by hand there", "%s", failed.Message)
		}
	}
	if len(left) > 0 {
		return &operation.UnfinishedOpError{Cause: cause, Undo: left, Stood: stood, NotRestored: true}
	}
	if stood == "" {
		return cause
	}
	return &operation.UndoneError{Cause: cause, Stood: stood}
}
