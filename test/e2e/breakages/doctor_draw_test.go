//go:build linux && node

package breakages

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

var (
	breakageCount = flag.Int("breakages", 3, "how many breakages are drawn for doctor")
	firstBreakage = flag.Int("first-breakage", 1, "the seed of the first of them")
	onlyBreakages = flag.String("each-breakage", "", "draw one case of each class whose name matches this regular expression")
)

const (
	slowestCommand = 2 * time.Minute
	mostDiagnoses  = 4
)

// A script follows doctor's repair on clusters that were broken at random, and a client judges the result. Without a
// Proxmox VE tree, the seeds that need one are not drawn.
//
//suite:containers 200s
func TestNodeDoctorRepairsDrawnBreakages(t *testing.T) {
	var mu sync.Mutex
	var broken, right int
	var times []time.Duration
	t.Run("seed", func(t *testing.T) {
		for _, seed := range drawSeeds() {
			c := drawCase(seed)
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				t.Log(c)
				if c.build(t); !c.breakIt() {
					t.Log("it breaks nothing, and does not count")
					return
				}

				began := time.Now()
				isRepaired := c.followDoctor()
				mu.Lock()
				defer mu.Unlock()
				broken++
				if isRepaired {
					times = append(times, time.Since(began))
				}
				if !t.Failed() {
					right++
				}
			})
		}
	})

	slices.Sort(times)
	t.Logf("%d of %d cases went right, and %d were repaired", right, broken, len(times))
	if len(times) == 0 {
		t.Fatal("no case was repaired")
	}
	t.Logf("the median repair took %v", times[len(times)/2].Round(time.Second))
}

// drawSeeds returns the seeds that the flags ask for.
func drawSeeds() []int {
	var seeds []int
	wanted, seen := regexp.MustCompile(*onlyBreakages), map[string]bool{}
	for seed := *firstBreakage; len(seeds) < *breakageCount && seed < *firstBreakage+10000; seed++ {
		c := drawCase(seed)
		canRun := c.workload != pveWorkload || os.Getenv("CLUSTERCTL_PVE_TREE") != ""
		if name := c.breakage.name; canRun && (*onlyBreakages == "" || wanted.MatchString(name) && !seen[name]) {
			seeds, seen[name] = append(seeds, seed), true
		}
	}
	return seeds
}

// printedDiagnosis is what a script reads of doctor.
type printedDiagnosis struct {
	Causes []site.PrintedCause
	Repair []site.PrintedStep
}

// followDoctor reports whether the cluster has become whole. It fails the test for everything else that goes wrong too.
func (c *drawnCase) followDoctor() bool {
	if r := c.Ctl("status", "--connect-timeout", "2s"); r.Code == cli.ExitOK && !c.isWhole() {
		c.T.Errorf("false yes:\n%s", r.Out)
	}

	var tried []string
	for round := range mostDiagnoses {
		d := c.diagnose()
		if round == 0 && (len(d.Causes) == 0 || !slices.Contains(strings.Fields(c.breakage.codes), string(d.Causes[0].Code))) {
			c.T.Errorf("wrong cause: want one of %s", c.breakage.codes)
		}

		steps := d.Repair
		for i := 0; d.Repair == nil && i < len(d.Causes) && len(site.PrintedCause{Steps: steps}.Commands()) == 0; i++ { // 1.3.0 has no repair
			steps = d.Causes[i].Steps
		}
		commands := site.PrintedCause{Steps: steps}.Commands()
		if slices.Contains(tried, fmt.Sprint(commands)) {
			break
		}
		tried = append(tried, fmt.Sprint(commands))

		if round == 0 {
			c.record(commands)
			c.checkFitsScreen()
		}
		if c.breakage.person != nil && len(d.Causes) > 0 {
			c.breakage.person(c)
		}
		if c.hasRestartedAll { // a person has run the printed commands
			commands, c.hasRestartedAll = nil, false
		}
		c.restoreLogins(d)
		if !c.runAll(commands) {
			break
		}
		if c.becomes(15*time.Second, c.isWhole) {
			c.T.Logf("repaired after %d diagnoses", round+1)
			return true
		}
	}

	isWhole := len(tried) > 1 && c.becomes(15*time.Second, c.isWhole)
	if !isWhole {
		c.T.Error("not repaired")
	}
	return isWhole
}

// restoreLogins goes to the console of a node if doctor says that it needs a key outside pmxcfs.
func (c *drawnCase) restoreLogins(d printedDiagnosis) {
	const keys = "/root/.ssh/authorized_keys2"
	for _, cause := range d.Causes {
		if n := c.Node(cause.Node); n != nil && strings.Contains(cause.Remedy, keys) {
			key, err := exec.Command("ssh-keygen", "-y", "-f", c.Home()+"/.ssh/id_ed25519").Output()
			c.Try(err, n.WriteFile(keys, key, 0o600))
		}
	}
}

func (c *drawnCase) diagnose() printedDiagnosis {
	var d printedDiagnosis
	r := c.Ctl("doctor", "-o", "json", "--connect-timeout", "2s")
	if err := json.Unmarshal([]byte(r.Out), &d); err != nil {
		c.T.Logf("doctor: %v", r)
	}
	d.Causes = slices.DeleteFunc(d.Causes, func(c site.PrintedCause) bool { return c.Code == problem.CodeUnscheduled }) // the host is busy
	for _, cause := range d.Causes {
		c.T.Logf("cause %s %s: %s\n%s", cause.Code, cause.Node, cause.Message, cause.Remedy)
	}
	return d
}

// runAll runs printed commands, up to the first that fails.
func (c *drawnCase) runAll(commands []site.PrintedCommand) bool {
	for _, command := range commands {
		wasServed := c.isServed()
		ctx, cancel := context.WithTimeout(c.T.Context(), slowestCommand)
		output, err := c.tryPrinted(ctx, command)
		cancel()
		if err != nil {
			c.T.Errorf("failed command: %v\n%s", err, output)
			return false
		}
		if wasServed && !c.becomes(15*time.Second, c.isServed) {
			c.T.Errorf("harm: the client is no longer served\n%s", output)
		}
	}
	return true
}

func (c *drawnCase) tryPrinted(ctx context.Context, command site.PrintedCommand) (output string, err error) {
	c.T.Logf("run on %s %s: %q", command.On, command.Node, command.Args)
	nodes := c.founders()
	switch command.On {
	case "workstation":
		out, err := c.CtlCommand(ctx, append(command.Args[1:], "--yes")...).CombinedOutput()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == cli.ExitBad { // doctor --fix still has a warning
			err = nil
		}
		return string(out), err
	case "node":
		nodes = []string{strings.Replace(command.Node, c.Arbiter().Addr(0).String(), "q1", 1)}
	case "any-node":
		nodes = c.others()[:1]
	}

	for _, name := range nodes {
		if output, err = c.Node(name).Run(ctx, command.Args[len(command.Args)-1]); err != nil {
			break
		}
	}
	return output, err
}
