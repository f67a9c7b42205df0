package main

import (
	"context"
	"fmt"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// addressBook returns what keeps the files of known clusters right. conn has carried out the task.
// It may be nil if no nodes came or left.
func (a *app) addressBook(conn *cluster.Connector) cluster.AddressBook {
	open := func(ctx context.Context, sshConfig string) (*cluster.Connector, error) {
		return a.connector(ctx, sshConfig)
	}
	return cluster.AddressBook{Contacts: a.contacts(), Connector: conn, Open: open}
}

// rememberMembers writes down how the nodes of a cluster are reached after some came or left.
func (a *app) rememberMembers(conn *cluster.Connector, v *cluster.View, came []node.PlanNode, left []string) {
	// The change is done, so this is not worth a longer wait.
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.connect)
	defer cancel()
	a.printProblems(a.addressBook(conn).NoteMembers(ctx, v, came, left))
}

// checkNewName refuses to create a cluster if this account knows another one by the same name.
// On a terminal it asks instead.
func (a *app) checkNewName(ctx context.Context, conn *cluster.Connector, name string, t *cluster.Task) error {
	why := a.addressBook(conn).Conflict(ctx, name, t)
	if why == "" {
		return nil
	}
	path := a.contacts().Path(name)
	if !a.yes && (a.dryRun || !a.streams.InTTY || !a.streams.ErrTTY) {
		return problem.Problems{problem.Problem{Severity: problem.Error, Code: problem.CodeNameTaken,
			Message: fmt.Sprintf("you already have a saved cluster named %s (%s)", name, why)}.With(howto.Join(howto.Step("Choose a different name"),
			howto.Or(fmt.Sprintf("Alternatively, use --yes to replace the saved connection settings. The old file is kept as %s.bak", path))))}
	}
	question := fmt.Sprintf(
		"You already have a saved cluster named %s (%s). Create the new cluster and replace the saved connection settings?", name, why)
	if err := a.askToContinue(ctx, question); err != nil {
		return err
	}
	if a.dryRun {
		return nil
	}
	return a.contacts().Keep(name)
}

// checkKnownNodesGone refuses to restore a cluster while one of its saved nodes answers. It may have joined after the backup.
func (a *app) checkKnownNodesGone(ctx context.Context, conn *cluster.Connector, name string, t *cluster.Task) error {
	var ps problem.Problems
	for _, survivor := range a.addressBook(conn).Survivors(ctx, name, t) {
		remedy := howto.Join(howto.Step("Power off the node"),
			howto.OrIf(fmt.Sprintf("If the node belongs to a different cluster with the same name, rename the file %s instead",
				a.contacts().Path(name))))
		ps.AddWith(problem.CodeExists, survivor, remedy, "the node is reachable and still belongs to cluster %s", name)
	}
	return ps.Err()
}
