//go:build linux && node

package site

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Answer is what clusterctl printed: what is wrong, and what to run.
type Answer struct {
	Text     string
	Commands []string
}

// lastResort matches the sentence with which the risky part of a remedy begins.
var lastResort = regexp.MustCompile(`only if|If that is impossible`)

// repairsFromHere reports whether a command of a remedy is for the admin's machine, and does more than look.
func repairsFromHere(command string) bool {
	isForHere := strings.HasPrefix(command, "clusterctl ") || strings.HasPrefix(command, "ssh ")
	return isForHere && !strings.HasSuffix(command, " doctor") && !strings.HasSuffix(command, " status")
}

// Read adds what a cause, or a problem, says. What may cost data is not run: it
// is what only a person can decide.
func (a *Answer) Read(node, message, remedy, command string) {
	a.Text += fmt.Sprintf("%s: %s -> %s $ %s\n", node, message, howto.Parse(remedy).OneLine(), command)
	lines := strings.Split(command, "\n")
	for _, item := range howto.Parse(remedy).Items() {
		if lastResort.MatchString(item.Sentence) {
			break
		}
		lines = append(lines, lists.Filter(item.Lines(), repairsFromHere)...)
	}
	for _, line := range lines {
		if line != "" && !slices.Contains(a.Commands, line) {
			a.Commands = append(a.Commands, line)
		}
	}
}

// ParseFailure reads the last line of a command that failed.
func ParseFailure(stderr string) Answer {
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	var doc struct {
		Error struct{ Problems problem.Problems }
	}
	a := Answer{}
	if json.Unmarshal([]byte(lines[len(lines)-1]), &doc) != nil {
		a.Text = stderr
	}
	for _, p := range doc.Error.Problems {
		a.Read(p.Node, p.Message, p.Remedy.String(), "")
	}
	return a
}

// RunLine runs a command as a shell does, beside the nodes, and returns what it prints
// when it fails. Questions are answered with yes.
func (s *Site) RunLine(line string) Answer {
	s.T.Helper()
	dir := s.T.TempDir()
	wrapper := fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$@\" --yes -o json\n", Tool)
	s.Try(os.WriteFile(filepath.Join(dir, "clusterctl"), wrapper, 0o755))
	cmd := s.Command(s.T.Context(), "sh", "-c", `PATH=$1:$PATH; eval "$2"`, "sh", dir, line)
	cmd.Env = append(cmd.Env, "HOME="+s.AdminHome)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		a := ParseFailure(stderr.String())
		s.T.Logf("$ %s (%v)\n%s", line, err, a.Text)
		return a
	}
	s.T.Logf("$ %s", line)
	return Answer{}
}

// BrokenState is a cluster of three nodes with more than one fault.
type BrokenState struct {
	Name   string
	Plant  func(*Site)
	Person func(*Site) // the repair or decision that a script cannot make; nil: there is none
}

// ChooseFile is the decision that the corosync.conf of a node is the right one.
func ChooseFile(node string) func(*Site) {
	return func(s *Site) { s.Must(cli.ExitOK, "conf", "sync", "--from", node) }
}

// PrintedCause is what a script reads of a cause.
type PrintedCause struct {
	Code    problem.Code
	Node    string
	Message string
	Remedy  string
	Steps   []PrintedStep
}

// PrintedStep is what a script reads of a step of a remedy.
type PrintedStep struct {
	Text                     string
	Alternative, Conditional bool
	Commands                 []PrintedCommand
}

// PrintedCommand is what a script reads of a command of a step.
type PrintedCommand struct {
	Args         []string
	On, Node     string
	ReadOnly     bool `json:"read_only"`
	Placeholders []string
}

// Commands returns those of the usual way that a script can run.
func (c PrintedCause) Commands() []PrintedCommand {
	var commands []PrintedCommand
	for i, step := range c.Steps {
		if step.Alternative && i > 0 {
			break
		}
		for _, command := range step.Commands {
			if !step.Conditional && !command.ReadOnly && len(command.Placeholders) == 0 && len(command.Args) > 0 {
				commands = append(commands, command)
			}
		}
	}
	return commands
}

// printedCauses returns the causes that doctor finds, apart from those of a busy machine.
func (s *Site) printedCauses() []PrintedCause {
	s.T.Helper()
	r := s.Ctl("doctor", "-o", "json", "--connect-timeout", "2s")
	var doc struct{ Causes []PrintedCause }
	if err := json.Unmarshal([]byte(r.Out), &doc); err != nil {
		s.T.Fatalf("doctor: %v", r)
	}
	return slices.DeleteFunc(doc.Causes, func(c PrintedCause) bool { return c.Code == problem.CodeUnscheduled })
}

// IsRepairedOn plants the state, and follows the advice until doctor finds only what it found before.
func (b BrokenState) IsRepairedOn(s *Site) {
	before := s.printedCauses()
	wasThere := func(c PrintedCause) bool {
		return slices.ContainsFunc(before, func(o PrintedCause) bool { return o.Code == c.Code && o.Message == c.Message })
	}
	b.Plant(s)

	const maxRounds = 8
	for range maxRounds {
		var causes []PrintedCause
		isOffered := func(c PrintedCause) bool { return len(c.Commands()) > 0 }
		s.Await("a command is offered, or links and members have come back", func() bool {
			causes = slices.DeleteFunc(s.printedCauses(), wasThere)
			return len(causes) == 0 || b.Person != nil || slices.ContainsFunc(causes, isOffered)
		})
		if len(causes) == 0 {
			s.GoodStatus()
			return
		}

		i := slices.IndexFunc(causes, isOffered)
		if i < 0 {
			s.T.Logf("a person is needed: %+v", causes)
			b.Person(s)
			b.Person = nil
			continue
		}
		s.T.Logf("%s: %s %s", causes[i].Code, causes[i].Node, causes[i].Message)
		for _, command := range causes[i].Commands() {
			s.runPrinted(command)
		}
	}
	s.T.Fatalf("still broken after %d rounds", maxRounds)
}

func (s *Site) runPrinted(c PrintedCommand) {
	s.T.Helper()
	s.T.Logf("  %s %s: %q", c.On, c.Node, c.Args)
	line := c.Args[len(c.Args)-1]
	switch c.On {
	case "workstation":
		r := s.Ctl(append(c.Args[1:], "--yes")...)
		isUndone := strings.Contains(r.Err, "the rollback finished") // the state from before is gone if nodes were stopped by hand
		if r.Code != cli.ExitOK && !isUndone {
			s.T.Fatal(r)
		}
	case "node":
		s.On(c.Node, line)
	case "any-node":
		s.On("n1", line)
	default:
		s.OnEach(line)
	}
}

// firstError runs a command that must be refused, and returns its first problem.
func (s *Site) firstError(args ...string) problem.Problem {
	s.T.Helper()
	r := s.Must(cli.ExitFailed, append(args, "--yes", "-o", "json")...)
	lines := strings.Split(strings.TrimSpace(r.Err), "\n")
	var document struct {
		Error struct{ Problems problem.Problems }
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &document); err != nil || len(document.Error.Problems) == 0 {
		s.T.Fatalf("%v: %v: %v", args, err, r)
	}
	return document.Error.Problems[0]
}

// RefusesWith checks that a command is refused with a code, and that it restarts no corosync and changes no votes.
func (s *Site) RefusesWith(code problem.Code, args ...string) problem.Problem {
	s.T.Helper()
	const state = "systemctl show -p MainPID corosync; cat /etc/corosync/corosync.conf; corosync-quorumtool -s | grep -i votes; true"
	before := s.ReadEach(state)
	p := s.firstError(args...)
	if p.Code != code {
		s.T.Errorf("%v: want %s first, got %+v", args, code, p)
	}
	for name, after := range s.ReadEach(state) {
		if after != before[name] {
			s.T.Errorf("%v has changed %s from\n%s\nto\n%s", args, name, before[name], after)
		}
	}
	return p
}

// PlannedWarnings returns the warnings of a dry run, which must succeed.
func (s *Site) PlannedWarnings(args ...string) problem.Problems {
	s.T.Helper()
	var document struct {
		Plan struct{ Warnings problem.Problems }
	}
	r := s.Must(cli.ExitOK, append(args, "--dry-run", "-o", "json")...)
	s.Try(json.Unmarshal([]byte(r.Out), &document))
	return document.Plan.Warnings
}

// PlansWarning checks that the plan of a command has a warning.
func (s *Site) PlansWarning(code problem.Code, node string, args ...string) {
	s.T.Helper()
	if warnings := s.PlannedWarnings(args...); !warnings.HasCode(code, node) {
		s.T.Errorf("%v: want the warning %s: %v", args, code, warnings)
	}
}

// TypesAdvice runs commands of a remedy as they are printed, and confirms them.
func (s *Site) TypesAdvice(commands []string) {
	s.T.Helper()
	for _, command := range commands {
		s.Shows(cli.ExitOK, append(strings.Fields(command)[1:], "--yes")...)
	}
}

// AdviceFor returns the step with which status offers to stop one side of a split brain.
func (s *Site) AdviceFor(side ...string) howto.Item {
	s.T.Helper()
	problems := s.Status().Problems
	if len(problems) == 0 || problems[0].Code != problem.CodeSplitBrain {
		s.T.Fatalf("status does not begin with the split brain: %+v", problems)
	}
	for _, item := range problems[0].Remedy.Items() {
		if len(item.Lines()) > 0 && strings.HasPrefix(item.Sentence, "Partition "+strings.Join(side, "+")+" ") {
			return item
		}
	}
	s.T.Fatalf("no command stops %v:\n%s", side, problems[0].Remedy)
	return howto.Item{}
}
