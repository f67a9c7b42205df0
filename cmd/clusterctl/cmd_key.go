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
		Short: "Generate or rotate the authkey",
		Long: `Generate or rotate the authkey, the shared secret that the nodes use to
authenticate and encrypt cluster traffic. Anyone who has the authkey can take
part in the cluster.`,
		Example: `  # replace the authkey of a running cluster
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
		Long: `Write a new random authkey to a file on this machine, with mode 0400, like
corosync-keygen. This command does not change any cluster.

An existing file is replaced only with --force, and is kept as FILE.bak. Even
--force does not replace the authkey that corosync is currently using on this
machine; use key rotate for that.`,
		Example: `  # write the key to the default location
  clusterctl key generate
  # write a 1024-byte key to a different file
  clusterctl key generate --file ./authkey --size 1024`,
		Args: args(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error { return a.keyGenerate(file, size, force) },
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringVarP(&file, "file", "k", node.KeyPath, "`FILE` to write the key to")
	f.IntVarP(&size, "size", "s", node.KeySize, fmt.Sprintf("key length in `BYTES`, from %d to %d", node.MinKeySize, node.MaxKeySize))
	f.BoolVar(&force, "force", false, "replace an existing file and keep it as FILE.bak")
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
			ID: "write", What: fmt.Sprintf("write a %d-byte key to %s", size, file),
			Class: node.ClassPrepare, Do: node.Act{Nodes: []string{here}},
		}}})
	}
	if err := cluster.WriteKey(file, key); err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, keyFileDocument{File: file, Size: size, Changed: true})
	}
	_, err = fmt.Fprintf(a.messages(), "wrote a %d-byte key to %s\n", size, file)
	return err
}

func (a *app) keyRotateCmd() *cobra.Command {
	var size int
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the authkey of a running cluster",
		Long: `Replace the authkey on all nodes with a single reload, without stopping the
cluster. The old key is no longer accepted afterwards. Each node keeps a copy of
it as ` + node.KeyPath + `.bak.

The cluster must be running corosync 3.1 with the knet transport. All nodes must
be reachable, including those on which corosync is stopped, because a node
without the new key cannot rejoin.`,
		Example: `  # check whether the key can be rotated now
  clusterctl key rotate --dry-run
  # rotate the key
  clusterctl key rotate`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.keyRotate(c.Context(), size) },
	}
	c.Flags().IntVarP(&size, "size", "s", node.KeySize,
		fmt.Sprintf("key length in `BYTES`, from %d to %d", node.MinKeySize, node.MaxKeySize))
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
	_, err = fmt.Fprintf(a.messages(), "rotated the authkey of cluster %s\n", t.Plan.Cluster)
	return err
}
