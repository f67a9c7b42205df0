//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"text/tabwriter"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// This file has --growth: how the processor time of a command grows with the number of nodes.

const fewNodes, manyNodes = 4, 16

var growthCommands = []string{"status", "doctor", "whatif", "conf set"}

// timedScheduler comes before crm_simulate in the nodes' PATH, and records its processor time in schedulerLog.
const (
	schedulerLog   = "/var/log/scheduler-times"
	timedScheduler = `#!/bin/bash
TIMEFORMAT='%3Us %3Ss'
{ time /usr/sbin/crm_simulate "$@" 2>&3; } 3>&2 2>>` + schedulerLog + "\n"
)

// cost is processor time.
type cost struct {
	work      time.Duration // of the nodes and clusterctl, without the scheduler
	own       time.Duration // clusterctl's part of work
	scheduler time.Duration
}

func measureGrowth(ctx context.Context, o options) error {
	few, err := measureCosts(ctx, o, fewNodes)
	if err != nil {
		return err
	}
	many, err := measureCosts(ctx, o, manyNodes)
	if err != nil {
		return err
	}
	fmt.Printf("Processor time per node, with %d / %d nodes; medians of %d runs\n\n", fewNodes, manyNodes, o.repetitions)
	both := func(a, b time.Duration) string { return fmt.Sprintf("%d / %d ms", a.Milliseconds(), b.Milliseconds()) }
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "COMMAND\tWITHOUT THE SCHEDULER\tRATIO\tCLUSTERCTL'S PART\tTHE SCHEDULER")
	for _, command := range growthCommands {
		a, b := few[command], many[command]
		fmt.Fprintf(w, "%s\t%s\t%.2f\t%s\t%s\n",
			command, both(a.work, b.work), b.work.Seconds()/a.work.Seconds(), both(a.own, b.own), both(a.scheduler, b.scheduler))
	}
	return w.Flush()
}

// measureCosts returns the cost per node of each command, in a new lab.
func measureCosts(ctx context.Context, o options, nodes int) (costs map[string]cost, err error) {
	l, err := lab.Up(ctx, o.labOptions(nodes, "pacemaker", "pacemaker-cli-utils"))
	if err != nil {
		return nil, fmt.Errorf("start a lab: %w", err)
	}
	defer func() { err = errors.Join(err, l.Down(context.WithoutCancel(ctx))) }()
	b := &bench{Lab: l, options: o, report: newReport()}
	if err := b.buildWithResourceEach(ctx); err != nil {
		return nil, err
	}
	const idleTime = 5 * time.Second
	time.Sleep(idleTime)
	idle, err := b.costOf(0, func() error { time.Sleep(idleTime); return nil })
	if err != nil {
		return nil, err
	}
	idleLoad := idle.work.Seconds() / idleTime.Seconds()
	logf("%d idle nodes use %.3f processors", nodes, idleLoad)
	costs = map[string]cost{}
	for _, command := range growthCommands {
		if costs[command], err = b.costPerNode(ctx, command, idleLoad); err != nil {
			return nil, fmt.Errorf("%s on %d nodes: %w", command, nodes, err)
		}
	}
	return costs, nil
}

// buildWithResourceEach makes a cluster of all nodes, with a fence device and as many resources as nodes.
// The two properties only make Pacemaker start them sooner.
func (b *bench) buildWithResourceEach(ctx context.Context) error {
	names := nodeNames(b.Nodes())
	cib := `<cib validate-with="pacemaker-3.5" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="deadtime" name="dc-deadtime" value="5s"/><nvpair id="load" name="load-threshold" value="10000%"/>
</cluster_property_set></crm_config><nodes/><resources>
<primitive id="fence" class="stonith" type="fence_note"><instance_attributes id="fence-attributes">
<nvpair id="hosts" name="pcmk_host_list" value="` + strings.Join(names, " ") + `"/></instance_attributes></primitive>`
	for i := range names {
		cib += fmt.Sprintf(`<primitive id="r%d" class="ocf" provider="lab" type="Note"/>`, i+1)
	}
	cib += "</resources><constraints/></configuration><status/></cib>"
	if err := b.runOnEach(ctx, b.Nodes(), wipe); err != nil {
		return err
	}
	err := errors.Join(b.runCommand(ctx, b.createArgs(b.Nodes())...), b.copyTestdata())
	for _, n := range b.Nodes() {
		err = errors.Join(err, n.WriteFile(cibPath, []byte(cib), 0o600), n.WriteFile(schedulerLog, nil, 0o600),
			n.WriteFile("/usr/local/sbin/crm_simulate", []byte(timedScheduler), 0o755))
	}
	if err != nil {
		return err
	}
	return b.startCluster(ctx, endState{len(names), b.Links(), len(names) + 1})
}

// costPerNode returns the medians of all repetitions.
func (b *bench) costPerNode(ctx context.Context, command string, idleLoad float64) (cost, error) {
	var work, own, scheduler []time.Duration
	for i := range b.repetitions {
		args := strings.Fields(command)
		if command == "conf set" {
			args = append(args, "totem.token", fmt.Sprint(4000+i))
		}
		c, err := b.costOf(idleLoad, func() error {
			defer time.Sleep(rest) // the logouts count too
			return b.runCommand(ctx, args...)
		})
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == cli.ExitBad {
			logf("%s has done its work, and found problems: %v", command, err)
			err = nil
		}
		if err != nil {
			return cost{}, err
		}
		logf("%-8s on %2d nodes: %.2f s, and %.2f s for the scheduler", command, len(b.Nodes()), c.work.Seconds(), c.scheduler.Seconds())
		work, own, scheduler = append(work, c.work), append(own, c.own), append(scheduler, c.scheduler)
	}
	nodes := time.Duration(len(b.Nodes()))
	return cost{medianTime(work) / nodes, medianTime(own) / nodes, medianTime(scheduler) / nodes}, nil
}

// costOf returns what the lab uses during do, less what it uses anyway: idleLoad processors.
func (b *bench) costOf(idleLoad float64, do func() error) (cost, error) {
	before, beforeErr := b.costSoFar()
	began := time.Now()
	err := do()
	after, afterErr := b.costSoFar()
	idle := time.Duration(idleLoad * float64(time.Since(began)))
	return cost{after.work - before.work - idle, after.own - before.own, after.scheduler - before.scheduler}, errors.Join(beforeErr, err, afterErr)
}

func (b *bench) costSoFar() (cost, error) {
	var scheduler time.Duration
	for _, n := range b.Nodes() {
		log, err := n.ReadFile(schedulerLog)
		if err != nil {
			return cost{}, err
		}
		for field := range strings.FieldsSeq(string(log)) {
			used, err := time.ParseDuration(field)
			if err != nil {
				return cost{}, fmt.Errorf("%s: read %s: %w", n.Name(), schedulerLog, err)
			}
			scheduler += used
		}
	}
	all, own, err := b.ProcessorTime()
	return cost{all - scheduler, own, scheduler}, err
}
