package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/node"
)

func keyCmd(sh *shared) *cobra.Command {
	c := &cobra.Command{
		Use:   "key",
		Short: "Generate or rotate the authkey",
		Long: `Generate or rotate the authkey, the shared secret that the nodes use to
authenticate and encrypt cluster traffic. Anyone who has the authkey can take
part in the cluster.`,
		Example: `  # replace the authkey of a running cluster
  clusterctl key rotate`,
		SuggestFor: []string{"authkey"},
	}
	return withSubcommands(c, keyGenerateCmd(sh), keyRotateCmd(sh))
}

type keyGenerateOptions struct {
	ui     *console
	runner *taskRunner
	file   string
	size   int
	force  bool
}

func keyGenerateCmd(sh *shared) *cobra.Command {
	o := &keyGenerateOptions{ui: sh.ui, runner: sh.runner}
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
		RunE: o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringVarP(&o.file, "file", "k", node.KeyPath, "`FILE` to write the key to")
	f.IntVarP(&o.size, "size", "s", node.KeySize, fmt.Sprintf("key length in `BYTES`, from %d to %d", node.MinKeySize, node.MaxKeySize))
	f.BoolVar(&o.force, "force", false, "replace an existing file and keep it as FILE.bak")
	return c
}

func (o *keyGenerateOptions) run(*cobra.Command, []string) error {
	key, err := local.NewKey(o.size)
	if err != nil {
		return err
	}
	if err := local.CheckKeyFile(o.file, o.force); err != nil {
		return err
	}
	if o.runner.dryRun {
		return o.ui.printWritePlan(fmt.Sprintf("write a %d-byte key to %s", o.size, o.file))
	}
	if err := local.WriteKey(o.file, key); err != nil {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(keyFileDocument{File: o.file, Size: o.size, Changed: true})
	}
	return o.ui.printf("wrote a %d-byte key to %s\n", o.size, o.file)
}

type keyRotateOptions struct {
	ui     *console
	runner *taskRunner
	size   int
}

func keyRotateCmd(sh *shared) *cobra.Command {
	o := &keyRotateOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the authkey of a running cluster",
		Long: `Replace the authkey on all nodes with a single reload, without stopping the
cluster. The old key is no longer accepted afterwards. Each node keeps a copy of
it as ` + node.KeyPath + `.bak.

The cluster must be running corosync 3.1 with the knet transport. A node that is
offline is locked out until clusterctl start gives it the new key. That needs
consent, because a quorum that somebody forces on such a node never ends.`,
		Example: `  # check whether the key can be rotated now
  clusterctl key rotate --dry-run
  # rotate the key
  clusterctl key rotate`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	c.Flags().IntVarP(&o.size, "size", "s", node.KeySize,
		fmt.Sprintf("key length in `BYTES`, from %d to %d", node.MinKeySize, node.MaxKeySize))
	return c
}

func (o *keyRotateOptions) run(c *cobra.Command, _ []string) error {
	key, err := local.NewKey(o.size)
	if err != nil {
		return err
	}
	t, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).RotateKey, key), nil)
	if err != nil || !t.Done {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: t.Plan.NodeNames(), Changed: true})
	}
	return o.ui.printf("rotated the authkey of cluster %s\n", t.Plan.Cluster)
}
