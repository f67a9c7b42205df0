// Clusterctl creates, grows, shrinks and shows Corosync clusters over SSH.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"clusterctl/cluster/access/local"
	"clusterctl/cluster/access/pvekeys"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func main() { os.Exit(mainExit(os.Args[0], node.ConfPath)) }

// activity is what a command is doing at the moment, as far as a signal must take it into account.
type activity struct {
	changing    atomic.Pointer[howto.Command] // while an operation is under way: the command that lists it
	editing     atomic.Bool                   // an editor runs, so Ctrl-C is for the editor
	pausing     atomic.Bool                   // Ctrl-C pauses the operation, and does not undo it
	poweringOff atomic.Bool                   // a power-off has a deadline, and SIGTERM must not cut it short
}

// mainExit runs the command line of the program at path, on a machine with that corosync.conf.
// The first Ctrl-C, SIGTERM or SIGHUP cancels the command, which then undoes what it did. The
// second one ends clusterctl at once. After SIGTERM or SIGHUP, a command that changes nothing gets only a few seconds.
func mainExit(path, ownConf string) int {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	var now activity
	signals := make(chan os.Signal, 2)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP} {
		if !signal.Ignored(s) { // nohup and the & of a shell make clusterctl ignore some
			signal.Notify(signals, s)
		}
	}
	defer signal.Stop(signals)
	go func() {
		// While an editor runs, Ctrl-C is for the editor.
		s := <-signals
		for s == os.Interrupt && now.editing.Load() {
			s = <-signals
		}
		if now.pausing.Load() {
			fmt.Fprintln(os.Stderr, "\ninterrupted: pausing the operation; any package update or reboot in progress will continue")
		} else if now.changing.Load() != nil {
			fmt.Fprintln(os.Stderr, "\ninterrupted: rolling back; press Ctrl-C again to exit immediately")
		}
		cancel(errInterrupted)
		if s != os.Interrupt { // nobody may be there to send a second signal
			go exitWhenIdle(func() bool { return now.changing.Load() != nil || now.editing.Load() || now.poweringOff.Load() })
		}
		<-signals
		if list := now.changing.Load(); list != nil {
			fmt.Fprintln(os.Stderr, "aborted before the operation finished")
			fmt.Fprint(os.Stderr, new(cli.Streams).Remedy("  ", howto.Step("To list unfinished operations, run", *list)))
			os.Exit(cli.ExitPartial)
		}
		os.Exit(cli.ExitInterrupted)
	}()
	pveDir := ""
	if local.IsPVE() {
		pveDir = pvekeys.Dir
	}
	return Run(ctx, Env{
		Args: os.Args[1:], In: os.Stdin, Out: os.Stdout, Err: os.Stderr, LookupEnv: os.LookupEnv, OwnConf: ownConf,
		PVEDir: pveDir, Name: programName(path), Activity: &now,
	})
}

// exitWhenIdle ends a command that does not notice its cancellation, such as one that waits for the reader of its
// output. It leaves the command three seconds after it was last busy.
func exitWhenIdle(isBusy func() bool) {
	for lastBusy := time.Now(); time.Since(lastBusy) < 3*time.Second; time.Sleep(100 * time.Millisecond) {
		if isBusy() {
			lastBusy = time.Now()
		}
	}
	os.Exit(cli.ExitInterrupted)
}

// errInterrupted is the cause of a context that Ctrl-C, SIGTERM or SIGHUP ended.
var errInterrupted = errors.New("interrupted")
