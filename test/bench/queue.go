//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// newcomers is how many machines join the members in --queue.
const newcomers = 8

// measureOnboarding builds a new cluster, and measures how long a side takes to add all other machines.
func (b *bench) measureOnboarding(ctx context.Context, s side) error {
	if err := b.buildFenced(ctx); err != nil {
		return err
	}
	what, want := fmt.Sprintf("%d adds", newcomers), b.usualState()
	want.nodes += newcomers
	took, err := b.timeUntil(ctx, want, func() error { return b.addNewcomers(ctx, s) })
	if err != nil {
		return fmt.Errorf("%s by %s: %w", what, s, err)
	}
	b.record(what, s, took)
	b.record(what+", until the commands return", s, b.returnedAfter)
	return nil
}

// addNewcomers runs a command for each machine. Only those of the side clusterctl run at the same time.
func (b *bench) addNewcomers(ctx context.Context, s side) error {
	var runs sync.WaitGroup
	errs := make([]error, newcomers)
	for i, n := range b.Nodes()[len(b.members()):] {
		runs.Go(func() {
			if s == pcs {
				errs[i] = b.runPcs(ctx, append([]string{"cluster", "node", "add", "--start"}, b.pcsNodes(n)...)...)
				return
			}
			var progress string
			if _, progress, errs[i] = b.runToolWithErrors(ctx, b.tool, "add", n.Name(), "--if-missing"); b.verbose {
				logf("add %s:\n%s", n.Name(), progress)
			}
		})
		if s != clusterctl {
			runs.Wait()
		}
	}
	runs.Wait()
	return errors.Join(errs...)
}
