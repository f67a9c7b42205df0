//go:build linux

// Bench compares clusterctl with its floor, the same work done by bare ssh commands, or with pcs. It is no test and
// promises nothing; all sides run on the same lab of real nodes, by turns, so that what disturbs one disturbs the
// others too. Run it in the top folder of the repository.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"clusterctl/internal/dev/lab"
)

func main() {
	var o options
	flag.IntVar(&o.repetitions, "n", 3, "`how often` each side does everything")
	flag.StringVar(&o.tool, "clusterctl", "bin/clusterctl", "the `program` to measure")
	flag.StringVar(&o.suite, "suite", "bookworm", "the Debian release on the nodes: bookworm or trixie")
	flag.BoolVar(&o.peers, "peers", false, "measure beside pcs instead, with Pacemaker and fencing")
	flag.Func("rows", "with -peers, only these `groups` of rows, such as status,nodes", o.chooseRows)
	flag.BoolVar(&o.upgrade, "upgrade", false, "measure a rolling upgrade beside an ssh loop instead")
	flag.BoolVar(&o.verbose, "v", false, "show the progress that clusterctl prints")
	flag.BoolVar(&o.scale, "scale", false, "measure clusters of 2 to 16 nodes instead")
	flag.BoolVar(&o.steps, "steps", false, "measure each step of the commands that take seconds instead")
	flag.StringVar(&o.json, "json", "", "also write the results to a `file`, as JSON")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := runBench(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

type options struct {
	repetitions                  int
	tool, suite, json            string
	peers, upgrade, scale, steps bool
	rows                         []string // none: all
	verbose                      bool
}

func (o *options) chooseRows(list string) error {
	var known []string
	for _, g := range (&bench{}).rowGroups() {
		known = append(known, g.name)
	}
	o.rows = strings.Split(list, ",")
	if slices.ContainsFunc(o.rows, func(name string) bool { return !slices.Contains(known, name) }) {
		return fmt.Errorf("the groups are %s", strings.Join(known, ", "))
	}
	return nil
}

func runBench(ctx context.Context, o options) (err error) {
	if o.repetitions < 1 {
		return fmt.Errorf("-n %d: use 1 or more", o.repetitions)
	}
	if o.tool, err = filepath.Abs(o.tool); err != nil {
		return err
	}
	startup, err := measureStartup(ctx, o.tool)
	if err != nil {
		return err
	}
	with := lab.Options{Name: fmt.Sprintf("bench-%d", os.Getpid()), Nodes: 8, Suite: o.suite, Log: logf}
	switch {
	case o.peers:
		with.Nodes, with.Packages = 4, pcsPackages
	case o.upgrade:
		with.Nodes, with.Packages = 3, pcsPackages
	case o.scale:
		with.Nodes = slices.Max(sizes)
	case o.steps:
		with.Nodes, with.Links = 5, 3
	}
	l, err := lab.Up(ctx, with)
	if err != nil {
		return fmt.Errorf("start a lab: %w", err)
	}
	defer func() { err = errors.Join(err, l.Down(context.WithoutCancel(ctx))) }()

	b := &bench{Lab: l, options: o, report: newReport()}
	b.Startup = startup
	if err := b.keepPristine(ctx); err != nil {
		return err
	}
	return b.measureAll(ctx)
}

// measureAll measures what the options ask for, and prints the results.
func (b *bench) measureAll(ctx context.Context) (err error) {
	write := b.printTables
	switch {
	case b.peers:
		err = b.measurePeers(ctx)
	case b.upgrade:
		err = b.measureUpgrades(ctx)
	case b.scale:
		write, err = b.printScale, b.byTurns(ctx, b.measureSizes, clusterctl, floor)
	case b.steps:
		write, err = b.printSteps, b.byTurns(ctx, b.measureSteps, clusterctl)
	default:
		if b.Check, err = b.measureCheck(ctx); err == nil {
			err = b.byTurns(ctx, b.measureLife, clusterctl, floor)
		}
	}
	if err != nil {
		return err
	}
	if b.Machine, err = b.describeMachine(ctx); err != nil {
		return err
	}
	if b.json != "" {
		if err := b.writeJSON(b.json); err != nil {
			return err
		}
	}
	if err := write(os.Stdout); err != nil || len(b.gave) == 0 {
		return err
	}
	return errors.New("some rows are missing")
}

// byTurns measures each side once in each repetition. The side that went last goes first in the next one.
func (b *bench) byTurns(ctx context.Context, measure func(context.Context, side) error, sides ...side) error {
	for range b.repetitions {
		for _, s := range sides {
			if err := measure(ctx, s); err != nil {
				return err
			}
		}
		slices.Reverse(sides)
	}
	return nil
}

func logf(format string, args ...any) { fmt.Fprintf(os.Stderr, "bench: "+format+"\n", args...) }

// side is a program that is measured.
type side string

const (
	clusterctl side = "clusterctl"
	floor      side = "floor"
	pcs        side = "pcs"
)

// bench has the lab and the results.
type bench struct {
	*lab.Lab
	options
	*report
	what string // is being measured
	by   side

	returnedAfter time.Duration // how long the command of the last timeUntil took, without the wait for its state
}

// workerFor returns the worker that does the operations of a side.
func (b *bench) workerFor(s side) worker {
	if s == floor {
		return &floorWorker{bench: b}
	}
	return &toolWorker{b}
}

// measureChange measures an operation that changes the cluster, and waits until the
// cluster is healthy again.
func (b *bench) measureChange(ctx context.Context, what string, s side, do func(context.Context) error) error {
	if err := b.measureOperation(ctx, what, s, do); err != nil {
		return err
	}
	return b.awaitHealthy(ctx, what, s)
}

// looks is how often an operation that only reads is measured in each repetition.
const looks = 3

func (b *bench) measureLooks(ctx context.Context, what string, s side, do func(context.Context) error) error {
	for range looks {
		if err := b.measureOperation(ctx, what, s, do); err != nil {
			return err
		}
	}
	return nil
}

// measureLife measures the life of a cluster without Pacemaker. Three nodes become four, and three again.
// Then eight nodes become a new cluster.
func (b *bench) measureLife(ctx context.Context, s side) error {
	work := b.workerFor(s)
	three, eight, fourth := b.Nodes()[:3], b.Nodes(), b.Nodes()[3]
	fresh := func() error { return b.resetNodes(ctx, eight) }
	change := func(what string, do func(context.Context) error) func() error {
		return func() error { return b.measureChange(ctx, what, s, do) }
	}
	look := func(what string, do func(context.Context) error) func() error {
		return func() error { return b.measureLooks(ctx, what, s, do) }
	}
	for _, step := range []func() error{
		fresh,
		change("create of 3", func(ctx context.Context) error { return work.createCluster(ctx, three) }),
		look("status of 3", func(ctx context.Context) error { return work.showStatus(ctx, three) }),
		func() error { return b.measureIdleApply(ctx, s) },
		change("add of 1 to 3", func(ctx context.Context) error { return work.addNode(ctx, three, fourth) }),
		change("delnode of 1 of 4", func(ctx context.Context) error { return work.removeNode(ctx, three, fourth) }),
		fresh,
		change("create of 8", func(ctx context.Context) error { return work.createCluster(ctx, eight) }),
		look("status of 8", func(ctx context.Context) error { return work.showStatus(ctx, eight) }),
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// worker does the operations in one side's way. nodes are the members of the cluster that
// stay members.
type worker interface {
	createCluster(ctx context.Context, nodes []*lab.Node) error
	addNode(ctx context.Context, nodes []*lab.Node, another *lab.Node) error
	removeNode(ctx context.Context, nodes []*lab.Node, other *lab.Node) error
	showStatus(ctx context.Context, nodes []*lab.Node) error
	setToken(ctx context.Context, nodes []*lab.Node) error // another token timeout
}

// measureOperation measures the wall-clock time of an operation.
// Nothing watches the nodes meanwhile, since that would take processor time from them.
func (b *bench) measureOperation(ctx context.Context, what string, s side, do func(context.Context) error) error {
	b.what, b.by = what, s
	began := time.Now()
	if err := do(ctx); err != nil {
		return fmt.Errorf("%s by %s: %w", what, s, err)
	}
	b.record(what, s, time.Since(began))
	return nil
}

func (b *bench) record(what string, s side, took time.Duration) {
	logf("%-40s %-10s %.3f s", what, s, took.Seconds())
	b.addTime(what, s, took)
}

// pristine is the folder on a node with corosync's configuration as Debian installs it.
const pristine = "/root/pristine"

func (b *bench) keepPristine(ctx context.Context) error {
	return b.runOnEach(ctx, b.Nodes(), "cp -a /etc/corosync "+pristine)
}

// resetNodes gives nodes the state that they had when they came up, as far as any side
// changes it. corosync runs there with Debian's default configuration.
func (b *bench) resetNodes(ctx context.Context, nodes []*lab.Node) error {
	err := b.runOnEach(ctx, nodes, `set -e
systemctl stop corosync
systemctl reset-failed
rm -rf /etc/corosync /var/lib/corosync/* /var/lib/clusterctl
cp -a `+pristine+` /etc/corosync
systemctl -q enable --now corosync`)
	time.Sleep(rest)
	return err
}

// rest is what the machine gets to be done with what went before.
const rest = time.Second

// awaitHealthy waits until the cluster is healthy, of which the floor makes sure on one node only. Then both sides begin the
// next operation on equal terms, and a side whose work is no good is found out.
func (b *bench) awaitHealthy(ctx context.Context, what string, s side) error {
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(rest / 4) {
		out, err := b.runTool(ctx, b.tool, "-H", b.Nodes()[0].Name(), "status", "-o", "json")
		if err == nil || out != "" && !strings.Contains(out, `"severity": "error"`) { // warnings do not count
			time.Sleep(rest)
			return nil
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("no healthy cluster after %s by %s: %w\n%s", what, s, err, out)
		}
	}
}

// runOnEach runs a script on all nodes at once, without ssh.
func (b *bench) runOnEach(ctx context.Context, nodes []*lab.Node, script string) error {
	results := make(chan error)
	for _, n := range nodes {
		go func() {
			_, err := n.Run(ctx, script)
			results <- err
		}()
	}
	var errs []error
	for range nodes {
		errs = append(errs, <-results)
	}
	return errors.Join(errs...)
}

// runTool runs a program beside the nodes, as an admin does.
func (b *bench) runTool(ctx context.Context, name string, args ...string) (string, error) {
	out, _, err := b.runToolWithErrors(ctx, name, args...)
	return out, err
}

// runToolWithErrors is runTool, and returns standard error too.
func (b *bench) runToolWithErrors(ctx context.Context, name string, args ...string) (string, string, error) {
	cmd := b.Command(ctx, name, args...)
	cmd.WaitDelay = time.Second // what the program started may hold the output open; it ends with the lab
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return out.String(), errs.String(), fmt.Errorf("%w: %s", err, strings.TrimSpace(errs.String()))
	}
	return out.String(), errs.String(), nil
}

// runCommand runs clusterctl, and notes what it has asked of the nodes.
func (b *bench) runCommand(ctx context.Context, args ...string) error {
	out, log, err := b.runToolWithErrors(ctx, b.tool, append(args, "-v")...)
	b.addTraffic(parseAsked(log))
	if b.verbose {
		fmt.Fprint(os.Stderr, log)
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

func (b *bench) createArgs(nodes []*lab.Node) []string {
	args := append([]string{"create", clusterName}, nodeNames(nodes)...)
	for link := range b.Links() {
		args = append(args, "--link", b.Net(link).String())
	}
	return args
}

// toolWorker is clusterctl, on the machine of an admin who made the cluster with it.
type toolWorker struct{ *bench }

func (w *toolWorker) createCluster(ctx context.Context, nodes []*lab.Node) error {
	return w.runCommand(ctx, w.createArgs(nodes)...)
}

func (w *toolWorker) addNode(ctx context.Context, _ []*lab.Node, another *lab.Node) error {
	return w.runCommand(ctx, "add", another.Name())
}

func (w *toolWorker) removeNode(ctx context.Context, _ []*lab.Node, other *lab.Node) error {
	return w.runCommand(ctx, "delnode", other.Name())
}

func (w *toolWorker) showStatus(ctx context.Context, _ []*lab.Node) error {
	return w.runCommand(ctx, "status")
}

func (w *toolWorker) setToken(ctx context.Context, _ []*lab.Node) error {
	return w.runCommand(ctx, "conf", "set", "totem.token", "4000")
}

// describeMachine describes the machine on which everything was measured.
func (b *bench) describeMachine(ctx context.Context) (string, error) {
	versions := "corosync -v | sed -n \"1s/.*version '\\(.*\\)'.*/corosync \\1/p\""
	if b.peers || b.upgrade {
		versions += "; pacemakerd --version | sed -n 1p; echo pcs $(pcs --version)"
	}
	installed, err := b.Nodes()[0].Run(ctx, versions)
	if err != nil {
		return "", err
	}
	client, err := b.runTool(ctx, "sh", "-c", "ssh -V 2>&1; uname -r; sed -n 's/^model name[^:]*: //p' /proc/cpuinfo")
	if err != nil {
		return "", err
	}
	version, err := b.runTool(ctx, b.tool, "version")
	if err != nil {
		return "", err
	}
	lines := append(strings.Split(client, "\n"), "", "") // some processors do not say what they are
	return fmt.Sprintf("%s; %s; Linux %s; %d × %s; nodes: Debian %s, %s", strings.TrimSpace(version), lines[0], lines[1],
		runtime.NumCPU(), lines[2], b.Suite(), strings.ReplaceAll(strings.TrimSpace(installed), "\n", ", ")), nil
}

// measureCheck says how long a check of nodes takes that are no cluster yet. It has no floor: nobody does that by hand.
func (b *bench) measureCheck(ctx context.Context) (string, error) {
	args := []string{"check", "--quick"}
	for _, n := range b.Nodes() {
		args = append(args, n.Name())
	}
	for link := range b.Links() {
		args = append(args, "--link", b.Net(link).String())
	}
	var times []time.Duration
	for range b.repetitions {
		began := time.Now()
		if out, err := b.runTool(ctx, b.tool, args...); err != nil {
			return "", fmt.Errorf("check: %w\n%s", err, out)
		}
		times = append(times, time.Since(began))
	}
	return fmt.Sprintf("check --quick of %d nodes on %d links: %.2f s (%s)", len(b.Nodes()), b.Links(), medianTime(times).Seconds(), timeSpread(times)), nil
}

// measureStartup says what it costs to start clusterctl at all.
func measureStartup(ctx context.Context, tool string) (string, error) {
	const runs = 20
	info, err := os.Stat(tool)
	if err != nil {
		return "", fmt.Errorf("find clusterctl: %w", err)
	}
	var user, system time.Duration
	for range runs {
		cmd := exec.CommandContext(ctx, tool, "version")
		if err := cmd.Run(); err != nil {
			return "", fmt.Errorf("clusterctl version: %w", err)
		}
		user += cmd.ProcessState.UserTime()
		system += cmd.ProcessState.SystemTime()
	}
	return fmt.Sprintf("clusterctl version: %.1f ms user, %.1f ms system, mean of %d runs; binary: %.1f MB",
		user.Seconds()*1000/runs, system.Seconds()*1000/runs, runs, float64(info.Size())/1e6), nil
}
