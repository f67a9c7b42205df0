package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

func (a *app) keyCmd() *cobra.Command {
	c := &cobra.Command{
		Use:   "key",
		Short: "Create or change the authkey",
		Long: `The authkey is the secret with which the nodes of a cluster encrypt their
traffic. Whoever has it can take part in the cluster.`,
		Example: `  # give a running cluster a new key
  clusterctl key rotate`,
		SuggestFor: []string{"authkey"},
		Args:       args(cobra.NoArgs),
		RunE:       func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(a.keyGenerateCmd(), a.keyRotateCmd())
	return c
}

func (a *app) keyGenerateCmd() *cobra.Command {
	var file string
	var size int
	var force bool
	c := &cobra.Command{
		Use:   "generate",
		Short: "Write a new authkey to a file on this machine",
		Long: `Write a new random authkey to a file on this machine, with mode 0400, as
corosync-keygen does. No cluster is changed. An existing file is replaced only
with --force, and kept as FILE.bak.`,
		Example: `  # where corosync expects it
  clusterctl key generate
  # in another file
  clusterctl key generate --file ./authkey --size 1024`,
		Args: args(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error { return a.keyGenerate(file, size, force) },
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringVarP(&file, "file", "k", node.KeyPath, "the `file` to write")
	f.IntVarP(&size, "size", "s", node.KeySize, fmt.Sprintf("length in `bytes`, %d to %d", node.MinKeySize, node.MaxKeySize))
	f.BoolVar(&force, "force", false, "replace an existing file; it is kept as FILE.bak")
	return c
}

func (a *app) keyGenerate(file string, size int, force bool) error {
	key, err := cluster.NewKey(size)
	if err != nil {
		return err
	}
	if err := cluster.CheckKeyFile(file, force); err != nil {
		return err
	}
	if a.dryRun {
		here, _ := os.Hostname() // without one it is still this machine
		return a.printPlan(&node.Plan{Steps: []node.Step{{
			ID: "write", What: fmt.Sprintf("write a key of %d bytes to %s", size, file),
			Class: node.ClassPrepare, Do: node.Act{Nodes: []string{here}},
		}}})
	}
	if err := cluster.WriteKey(file, key); err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, keyFileDocument{File: file, Size: size, Changed: true})
	}
	_, err = fmt.Fprintf(a.messages(), "wrote a key of %d bytes to %s\n", size, file)
	return err
}

func (a *app) keyRotateCmd() *cobra.Command {
	var size int
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Give a running cluster a new authkey",
		Long: `Give every node a new authkey by one reload, while the cluster keeps running.
The old key is then worthless. Every node must answer, even if corosync does not
run on it: a node without the new key could not come back. The cluster must run
corosync 3.1 with knet. Each node keeps the old key as
` + node.KeyPath + `.bak.`,
		Example: `  # see whether it is possible now
  clusterctl key rotate --dry-run
  # do it
  clusterctl key rotate`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.keyRotate(c.Context(), size) },
	}
	c.Flags().IntVarP(&size, "size", "s", node.KeySize,
		fmt.Sprintf("length of the key in `bytes`, %d to %d", node.MinKeySize, node.MaxKeySize))
	return c
}

func (a *app) keyRotate(ctx context.Context, size int) error {
	key, err := cluster.NewKey(size)
	if err != nil {
		return err
	}
	t, err := callCluster(ctx, a, withRequest((*cluster.Client).RotateKey, key), nil)
	if err != nil || !t.Done {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: t.Plan.NodeNames(), Changed: true})
	}
	_, err = fmt.Fprintf(a.messages(), "cluster %s has a new key\n", t.Plan.Cluster)
	return err
}
