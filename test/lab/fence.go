//go:build linux

package lab

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"
)

// FenceAgent is the name of the fence agent that StartFencing installs.
const FenceAgent = "fence_lab"

const fenceRequest = "/run/fence_lab"

// fenceScript writes the name of its target into a file, which the lab empties when the target is off.
const fenceScript = `#!/bin/sh
while IFS='=' read -r key value; do
	case $key in action) action=$value ;; nodename) node=$value ;; esac
done
case $action in
metadata) echo '<resource-agent name="fence_lab"><parameters><parameter name="action"><content type="string"/></parameter></parameters>
<actions><action name="off"/><action name="reboot"/><action name="monitor"/><action name="metadata"/></actions></resource-agent>' ;;
off | reboot)
	echo "$node" >` + fenceRequest + `
	while [ -s ` + fenceRequest + ` ]; do sleep 0.1; done
	;;
esac
`

// Fencing is a power switch for the nodes of a lab.
type Fencing struct {
	stop    context.CancelFunc
	watcher sync.WaitGroup

	mu     sync.Mutex
	fenced []string
}

// StartFencing installs FenceAgent on all nodes. Until Stop, the agent cuts the power of its target, which then stays off.
func (l *Lab) StartFencing(ctx context.Context) (*Fencing, error) {
	var errs []error
	for _, n := range l.Nodes() {
		errs = append(errs, n.WriteFile("/usr/sbin/"+FenceAgent, []byte(fenceScript), 0o755))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	f := &Fencing{}
	ctx, f.stop = context.WithCancel(ctx)
	f.watcher.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			for _, n := range l.Nodes() {
				f.serve(ctx, n)
			}
		}
	})
	return f, nil
}

// serve carries out the request of the agent on a node, if there is one. After a failure the request stays, and is tried again.
func (f *Fencing) serve(ctx context.Context, n *Node) {
	request, _ := n.ReadFile(fenceRequest)
	target := n.lab.Node(strings.TrimSpace(string(request)))
	if target == nil || target.Kill(ctx) != nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fenced = append(f.fenced, target.Name())
	_ = n.WriteFile(fenceRequest, nil, 0o644) // the node may have fenced itself
}

// Fenced returns the nodes that were switched off so far.
func (f *Fencing) Fenced() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.fenced)
}

// Stop leaves further requests unanswered.
func (f *Fencing) Stop() {
	f.stop()
	f.watcher.Wait()
}
