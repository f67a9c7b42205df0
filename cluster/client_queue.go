package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/internal/access/queue"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
)

// attempt plans a change for the cluster in t, and carries it out. Its caller closes the nodes.
type attempt func(t *Task, nodes map[string]node.Node) error

func (c *Client) newPlace() *queue.Place {
	return &queue.Place{Deadline: time.Now().Add(c.LockTimeout), Look: c.Connector.inner().Look, Close: CloseAll, Tell: c.reporter().Warn}
}

// repeat calls try with a new task until it ends for another reason than another run: see LockTimeout.
func repeat(ctx context.Context, place *queue.Place, try func(*Task) error) (*Task, error) {
	stood := "" // what earlier attempts have left
	for {
		t := &Task{place: place}
		err := try(t)
		_, isOpen := errors.AsType[*operation.UnfinishedOpError](err)
		if err != nil && !t.Done && !t.Committed && !isOpen && place.MayTryAgain(ctx, t.attempt, err) {
			if left := operation.Stood(err); left != "" {
				stood = left
			}
			continue
		}
		place.Leave()
		err = t.rootCauses(err)
		if err != nil && stood != "" {
			err = withStood(err, cmp.Or(operation.Stood(err), stood))
		}
		return t, err
	}
}

// withStood returns err with another text for what stays.
func withStood(err error, stood string) error {
	if open, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		open.Stood = stood
		return err
	}
	if undone, ok := errors.AsType[*operation.UndoneError](err); ok {
		err = undone.Cause
	}
	return &operation.UndoneError{Cause: err, Stood: stood}
}

// whenFree makes a change when no other one is running.
func (c *Client) whenFree(ctx context.Context, seeds []node.PlanNode, change attempt) (*Task, error) {
	return c.tryInTurn(ctx, c.newPlace(), seeds, change)
}

func (c *Client) tryInTurn(ctx context.Context, place *queue.Place, seeds []node.PlanNode, change attempt) (*Task, error) {
	return repeat(ctx, place, func(t *Task) error {
		nodes, err := c.readInto(t, func() (*view.View, map[string]node.Node, error) { return place.AwaitTurn(ctx, seeds) })
		defer CloseAll(nodes)
		if err != nil {
			return err
		}
		return change(t, nodes)
	})
}

// whenMachinesAreFree is afterOthers for machines that need not be in a cluster.
func (c *Client) whenMachinesAreFree(ctx context.Context, targets []node.PlanNode, try func(*Task) error) (*Task, error) {
	place := c.newPlace()
	place.Look = c.lookAtEach
	return afterOthers(ctx, place, targets, try)
}

// lookAtEach reads machines for the queue. The view has nothing but their facts.
func (c *Client) lookAtEach(ctx context.Context, targets []node.PlanNode) (*view.View, map[string]node.Node, error) {
	nodes, err := c.Connector.All(ctx, targets)
	if err != nil {
		return nil, nodes, err
	}
	var names []string
	for _, target := range targets {
		names = append(names, target.Name)
	}
	facts, err := AllFacts(ctx, nodes, names, nil)
	if err != nil {
		return nil, nodes, err
	}
	v := &view.View{}
	for i, target := range targets {
		v.Nodes = append(v.Nodes, view.Node{Name: target.Name, Reach: target, Facts: facts[i]})
	}
	return v, nodes, nil
}

// whenFreeByName is whenMachinesAreFree for the nodes of a request. OwnNames renames them, so each attempt gets the typed names back.
func (c *Client) whenFreeByName(ctx context.Context, specs []NodeSpec, try func(*Task) error) (*Task, error) {
	c.Connector.inner().NameLocalMachine(specs)
	typed := slices.Clone(specs)
	return c.whenMachinesAreFree(ctx, machine.Targets(typed), func(t *Task) error {
		copy(specs, typed)
		return try(t)
	})
}

// afterOthers is tryInTurn for tasks that read the nodes in a way of their own. They also report what keeps them from being read.
func afterOthers(ctx context.Context, place *queue.Place, seeds []node.PlanNode, try func(*Task) error) (*Task, error) {
	return repeat(ctx, place, func(t *Task) error {
		if err := place.AwaitOthers(ctx, seeds); err != nil {
			return err
		}
		return try(t)
	})
}
