//go:build linux

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"time"
)

// measureSteps measures each step of the commands for which people wait, on three nodes with
// corosync's default timeouts.
func (b *bench) measureSteps(ctx context.Context, s side) error {
	if err := b.resetNodes(ctx, b.Nodes()); err != nil {
		return err
	}
	for _, command := range []string{
		"create " + clusterName + " n1 n2 n3 --link " + b.Net(0).String(),
		"link add 1 " + b.Net(1).String(),
		"link set 1 --network " + b.Net(2).String(),
		"add n4",
		"delnode n4",
		"add n4 n5",
		"delnode n4 n5",
		"add n5",
		"separate n5 --yes",
		"key rotate",
		"restart --all",
		"conf set quorum.wait_for_all 1 --restart",
		"conf set totem.netmtu 1400 --restart --yes",
		"stop --all --yes",
		"start --all",
	} {
		measure := b.measureChange
		if strings.HasPrefix(command, "stop") { // no healthy cluster follows
			measure = b.measureOperation
		}
		if err := measure(ctx, command, s, func(ctx context.Context) error { return b.followSteps(ctx, command) }); err != nil {
			return err
		}
	}
	return nil
}

// followSteps runs clusterctl. Each step that it reports as done gets the time since the one before.
func (b *bench) followSteps(ctx context.Context, command string) error {
	cmd := b.Command(ctx, b.tool, append(strings.Fields(command), "-v")...) // without -v it reports phases
	progress, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	last, number := time.Now(), 0
	endStep := func(step string) {
		number++
		b.addTime(fmt.Sprintf("%s\n%2d. %s", command, number, step), clusterctl, time.Since(last))
		last = time.Now()
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var messages strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(progress, &messages)); lines.Scan(); {
		if step, isDone := strings.CutPrefix(lines.Text(), "✓ "); isDone {
			step, _, _ = strings.Cut(step, " (") // its own measure of the time
			endStep(step)
		}
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w: %s", err, &messages)
	}
	endStep("close the journal")
	return nil
}

// printSteps writes the steps of each command, and below them the whole command.
func (b *bench) printSteps(out io.Writer) error {
	for _, row := range b.allResults() {
		command, text, isStep := strings.Cut(row.Operation, "\n")
		if !isStep {
			text = "clusterctl " + command + "\n"
		}
		fmt.Fprintf(out, "%5.2f s (%5.2f–%5.2f)  %s\n", row.Median, row.Least, row.Most, text)
	}
	_, err := fmt.Fprintln(out, b.Machine)
	return err
}
