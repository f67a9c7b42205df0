package planner_test

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/tally"
)

// Whatever state a cluster is in, a planner either refuses with a reason or returns a sound plan.
func TestPlannersInEverySituation(t *testing.T) {
	answers := tally.New(t)
	for s := range clustertest.Situations(t) {
		before := bytes.Clone(s.View.Conf.Bytes())
		names := s.View.Names()
		a := asker{Situation: s, t: t, last: names[len(names)-1]}
		a.judge = func(request string, plan func() (*node.Plan, error)) {
			if !s.IsHealthy && !isInSample(s.Name+request) {
				return
			}
			answers.Case(s.Name + ": " + request)
			command, _, _ := strings.Cut(request, " ")
			if err := judgeAnswer(answers, s, command, plan); err != nil {
				t.Errorf("%s: %s: %v", s.Name, request, err)
			}
		}

		a.askForServices()
		a.askForRemovals()
		a.askForAdditions()
		a.askForSettings()
		a.askForLinks()
		a.askForDevices()
		a.askForNames()
		a.askForClusters()
		a.askForHistory(answers)
		a.askForRestores()

		if !bytes.Equal(before, s.View.Conf.Bytes()) {
			t.Errorf("%s: a planner has edited the view's file", s.Name)
		}
	}
	answers.Compare("testdata/situations.tally")
}

// isInSample chooses a third of the cases, to save time. A new case does not change the choice of the others.
func isInSample(name string) bool {
	return crc32.ChecksumIEEE([]byte(name))%3 == 0
}

// judgeAnswer counts the answer of a planner, and returns what is wrong with it.
func judgeAnswer(answers *tally.Tally, s clustertest.Situation, command string, plan func() (*node.Plan, error)) (wrong error) {
	defer func() {
		if cause := recover(); cause != nil {
			wrong = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()

	p, err := plan()
	problems := problem.ProblemsOf(err)
	switch {
	case err != nil && len(problems.Errors()) == 0:
		return errors.New("the refusal has no reason")
	case err == nil && p != nil:
		problems = p.Notes
		addPlan(answers, command, p)
		if s.IsHealthy {
			addAftermath(answers, s, command, p)
		}
		wrong = errors.Join(p.Notes.Err(), checkSteps(p), checkVersions(p))
	}

	for _, found := range problems {
		kind := string(found.Severity())
		if found.Harm != "" {
			kind = "harm"
		}
		answers.Add(command, kind+" "+string(found.Code))
		answers.Add("message", found.Message)
		answers.AddFields("remedy", found.Remedy.Lines())
		answers.AddFields("about", found.Node)
		if strings.Contains(found.Message+found.Remedy.String(), "%!") {
			wrong = errors.Join(wrong, fmt.Errorf("malformed text: %s", found))
		}
	}
	return wrong
}

func addPlan(answers *tally.Tally, command string, p *node.Plan) {
	previous := "begin"
	for _, step := range p.Steps {
		kind := strings.TrimRight(step.ID, "-.0123456789")
		answers.Add(command, previous+", then "+kind)
		previous = kind
		step.ID = ""
		answers.AddFields("step", step)
	}
	for line := range strings.Lines(p.Diff) {
		if line[0] == '+' || line[0] == '-' {
			answers.Add("diff", line)
		}
	}

	rest := *p
	rest.Steps, rest.Diff, rest.Notes, rest.Blobs, rest.Changes, rest.Seen = nil, "", nil, nil, nil, nil
	answers.AddFields("plan", rest)
	answers.Add("plan", fmt.Sprintf("%d changes, %d nodes are read again", len(p.Changes), len(p.Seen)))
}

// addAftermath counts what is predicted for the time after a plan, and what is left to the admin.
func addAftermath(answers *tally.Tally, s clustertest.Situation, command string, p *node.Plan) {
	switch command {
	case "destroy":
		answers.AddFields("left", planner.LeftAfterDestroy(p, s.View, nil))
	case "separate":
		answers.AddFields("left", planner.LeftToDo("n2", s.View, nil))
	case "add", "delnode", "qdevice", "stop":
		for _, f := range view.After(s.View, p, s.Spares).ReachedFacts() {
			answers.AddFields("after.unit", f.Units)
			answers.AddFields("after.ids", f.IDs)
			answers.AddFields("after.pve", f.PVE)
			if f.Runtime != nil {
				answers.AddFields("after.quorum", f.Runtime.Quorum)
				answers.AddFields("after.links", f.Runtime.Links)
			}
		}
	}
}

// checkSteps checks what the executor and the journal rely on.
func checkSteps(p *node.Plan) error {
	isUsed := map[string]bool{}
	locked := p.NodeNames()
	for _, step := range p.Steps {
		if step.ID == "" || isUsed[step.ID] {
			return fmt.Errorf("the step id %q is not unique", step.ID)
		}
		isUsed[step.ID] = true

		for _, act := range append([]node.Act{step.Do}, step.Undo...) {
			for _, name := range act.Nodes {
				if !slices.Contains(locked, name) {
					return fmt.Errorf("step %s acts on %s, which the plan does not lock", step.ID, name)
				}
			}
			for _, o := range act.Ops {
				if o.Path == node.KeyPath && o.Mode != "" && o.Mode != "0400" {
					return fmt.Errorf("step %s gives the key the mode %s", step.ID, o.Mode)
				}
				if _, hasContent := p.Blobs[o.Blob]; o.Mode != "" && !hasContent {
					return fmt.Errorf("step %s writes %s, whose content the plan lacks", step.ID, o.Path)
				}
			}
		}
	}
	return nil
}

// checkVersions checks that no config_version stands for two of the files that a plan may install.
func checkVersions(p *node.Plan) error {
	isChecked := map[string]bool{"": true}
	isUsed := map[uint64]bool{}
	for _, step := range p.Steps {
		for _, act := range append([]node.Act{step.Do}, step.Undo...) {
			for _, o := range act.Ops {
				if o.Path != node.ConfPath || o.Mode == "" || isChecked[o.Blob] {
					continue
				}
				isChecked[o.Blob] = true
				f, err := corosyncconf.Parse(step.ID, p.Blobs[o.Blob])
				if err != nil {
					return err
				}
				version := f.ConfigVersion()
				if version > 0 && isUsed[version] {
					return fmt.Errorf("step %s installs a second file with version %d", step.ID, version)
				}
				isUsed[version] = true
			}
		}
	}
	return nil
}
