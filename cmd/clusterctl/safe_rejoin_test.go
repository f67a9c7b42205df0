package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/sim"
)

// nodeWithoutSQLite counts the copies of its database, which it cannot read.
type nodeWithoutSQLite struct {
	node.Node
	copies *atomic.Int32
}

func (n nodeWithoutSQLite) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	if slices.Contains(c.Args, "print_pve") {
		return nil, errors.New("sqlite3: not found")
	}
	if slices.Contains(c.Args, "save_pmxcfs_database") {
		n.copies.Add(1)
		return nil, nil
	}
	return n.Node.RunScript(ctx, c)
}

func (n nodeWithoutSQLite) Do(ctx context.Context, id string, note node.Note, ops []op.Op, timeout time.Duration) error {
	if slices.Contains(ops, op.SavePmxcfsDatabase()) {
		n.copies.Add(1)
	}
	return n.Node.Do(ctx, id, note, ops, timeout)
}

func TestARiskyRejoinCopiesTheDatabasesOfTheMembersToo(t *testing.T) {
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
	s.expect(cli.ExitOK, "stop n3 --yes")

	var copies atomic.Int32
	s.wrap = func(_ string, n node.Node) node.Node { return nodeWithoutSQLite{n, &copies} }
	s.checkNeedsConsent("start n3", "diverged:n3")
	if copies.Load() != 3 {
		t.Errorf("%d of 3 nodes have copied their database", copies.Load())
	}
}

func TestARiskyResumeCopiesTheDatabasesToo(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
		s.expect(cli.ExitOK, "stop n3 --yes")
		s.killAt("n3", startsCorosync)
		s.run("start n3 --timeout 10m")
		s.Machine("n3").Stop("corosync")

		var copies atomic.Int32
		s.wrap = func(_ string, n node.Node) node.Node { return nodeWithoutSQLite{n, &copies} }
		s.checkNeedsConsent("op resume --yes", "diverged:n3")
		if copies.Load() != 3 {
			t.Errorf("%d of 3 nodes have copied their database", copies.Load())
		}
	})
}
