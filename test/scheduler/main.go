//go:build linux

// Command scheduler compares whatif's forecast for a failed node with the state that the real crm_simulate reaches
// when it has nothing left to do. Its arguments are CIBs, or folders with CIBs named *.xml.
//
// It exits 1 if they differ. The answers of the lab's node are cached, so a run that was interrupted continues.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"

	"clusterctl/test/lab"
)

func main() {
	suite := flag.String("suite", "bookworm", "the Debian release whose Pacemaker to ask")
	isVerbose := flag.Bool("v", false, "also name the CIBs that were not compared, and unread settings")
	flag.Parse()
	if err := run(*suite, flag.Args(), *isVerbose); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func labOptions(suite string) lab.Options {
	return lab.Options{Nodes: 1, Links: 1, Suite: suite, Packages: []string{"pacemaker", "pacemaker-cli-utils"}}
}

func run(suite string, args []string, isVerbose bool) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	paths := findCIBs(args)
	if len(paths) == 0 {
		return errors.New("usage: scheduler [--suite NAME] [-v] FOLDER|CIB...; a folder must have files named *.xml")
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	var l *lab.Lab
	defer func() {
		if l != nil {
			err = errors.Join(err, l.Down(context.WithoutCancel(ctx)))
		}
	}()
	s := simulator{cache: filepath.Join(cache, "clusterctl", "scheduler", suite)}
	s.node = sync.OnceValues(func() (n *lab.Node, err error) {
		options := labOptions(suite)
		options.Name = "scheduler"
		if l, err = lab.Up(ctx, options); err != nil {
			return nil, err
		}
		return l.Node("n1"), nil
	})
	if err := os.MkdirAll(s.cache, 0o700); err != nil {
		return err
	}
	results, err := s.compareAll(ctx, paths)
	return errors.Join(err, report(results, isVerbose))
}

func findCIBs(args []string) (paths []string) {
	for _, arg := range args {
		entries, err := os.ReadDir(arg)
		if err != nil { // it is a file, or reading it will fail too
			paths = append(paths, arg)
		}
		for _, entry := range entries {
			if filepath.Ext(entry.Name()) == ".xml" {
				paths = append(paths, filepath.Join(arg, entry.Name()))
			}
		}
	}
	return paths
}

// compareAll returns the results by path.
func (s simulator) compareAll(ctx context.Context, paths []string) (map[string]result, error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var errs []error
	results, slots := map[string]result{}, make(chan struct{}, runtime.NumCPU())
	for _, path := range paths {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			defer func() { <-slots }()
			var r result
			cib, err := os.ReadFile(path)
			if err == nil {
				r, err = s.compare(ctx, string(cib))
				r.unread = firstUnread(cib)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", path, err))
				return
			}
			results[path] = r
		})
	}
	wg.Wait()
	return results, errors.Join(append(errs, ctx.Err())...)
}

func report(results map[string]result, isVerbose bool) error {
	count, understood := map[outcome]int{}, 0
	for _, path := range slices.Sorted(maps.Keys(results)) {
		r := results[path]
		count[r.outcome]++
		if r.unread == "" {
			understood++
		} else if isVerbose {
			fmt.Printf("%s: unread: %s\n", filepath.Base(path), r.unread)
		}
		if r.outcome == different || isVerbose && r.outcome != equal {
			fmt.Printf("%s: %s\n%s", filepath.Base(path), r.outcome, r.details)
		}
	}
	for _, o := range slices.Sorted(maps.Keys(count)) {
		fmt.Printf("%4d %s\n", count[o], o)
	}
	fmt.Printf("%4d of %d have no unread setting\n", understood, len(results))
	if count[different] > 0 {
		return errors.New("the forecast differs from the simulation")
	}
	return nil
}
