package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/internal/cli"
)

func pveCmd(sh *shared) *cobra.Command {
	c := &cobra.Command{
		Use:   "pve",
		Short: "Manage Proxmox VE settings",
		Example: `  # show the guest migration settings
  clusterctl pve migration show`,
	}
	m := &cobra.Command{
		Use:   "migration",
		Short: "Show or change the guest migration settings",
		Example: `  # use a dedicated network for migrations
  clusterctl pve migration set --network 10.1.2.0/24`,
	}
	return withSubcommands(c, withSubcommands(m, migrationShowCmd(sh), migrationSetCmd(sh)))
}

func migrationShowCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:   "show",
		Short: "Show the migration settings and each node's address",
		Example: `  # show the settings and each node's address in the migration network
  clusterctl pve migration show`,
		Args: args(cobra.NoArgs),
		RunE: o.runMigrationShow,
	}
}

func (o *queryOptions) runMigrationShow(c *cobra.Command, _ []string) error {
	v, err := o.runner.readCluster(c.Context())
	if err != nil {
		return err
	}
	m, problems, err := migration.Current(v)
	if err != nil {
		return err
	}
	addrs, wrong := migration.Addrs(v, m.Network)
	found := problem.Findings{Problems: problems}
	found.Report(problem.Warning, wrong...) // guests of other nodes can still move
	problems = found.Problems
	rows := []nodeAddressesJSON{}
	for _, n := range v.Nodes {
		if found, known := addrs[n.Name]; known {
			r := nodeAddressesJSON{n.Name, []string{}}
			for _, addr := range found {
				r.Addresses = append(r.Addresses, addr.String())
			}
			rows = append(rows, r)
		}
	}
	if o.ui.json() {
		return o.ui.printJSON(migrationDocument{
			Cluster: v.Conf.Config().Totem.ClusterName, Type: m.Type, Network: m.Network, Migration: m.Text, MigrationUnsecure: m.Legacy,
			Nodes: rows, Problems: append(problem.Problems{}, problems.WithCommands(o.ui.complete)...),
		})
	}
	o.ui.printProblems(problems)
	fmt.Fprintln(o.ui.messages(), "Migration traffic is "+m.String())
	if len(rows) == 0 {
		return nil
	}
	table := cli.NewTable("NODE", "ADDRESS")
	for _, r := range rows {
		table.Row(cli.Text(r.Name), cli.Text(strings.Join(r.Addresses, " ")))
	}
	return table.Render(o.ui.Streams)
}

type migrationSetOptions struct {
	ui     *console
	runner *taskRunner
	spec   migration.Spec
}

func migrationSetCmd(sh *shared) *cobra.Command {
	o := &migrationSetOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "set",
		Short: "Set the migration type and network",
		Long: `Set the migration type and network in ` + node.PVEDatacenterPath + `. Settings that you
do not specify are left unchanged, and the previous file is kept as
datacenter.cfg.bak.

Each node must have exactly one address in the migration network.`,
		Example: `  # use encrypted migration over a dedicated network
  clusterctl pve migration set --type secure --network 10.1.2.0/24
  # preview a change
  clusterctl pve migration set --type insecure --dry-run`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&o.spec.Type, "type", "",
		"migration `TYPE`: secure (encrypted with SSH) or insecure (guest memory is readable on the network)")
	f.StringVar(&o.spec.Network, "network", "", "network to use for migrations, in `CIDR` notation")
	completeValues(c, "type", "secure", "insecure")
	return c
}

func (o *migrationSetOptions) run(c *cobra.Command, _ []string) error {
	if err := o.spec.Check(); err != nil {
		return err
	}

	var now migration.Settings
	t, err := callCluster(c.Context(), o.runner, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (t *cluster.Task, err error) {
		t, now, err = c.SetMigration(ctx, seeds, o.spec)
		return t, err
	}, nil)
	if err != nil || o.runner.dryRun {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(migrationSetDocument{Cluster: t.Plan.Cluster, Type: now.Type, Network: now.Network, Changed: t.Done})
	}
	text := "migration traffic is now " + now.String()
	if !t.Done {
		text = "nothing to change: migration traffic is already " + now.String()
	}
	return o.ui.println(text)
}

// nodeAddressesJSON has the addresses of a node in the migration network.
type nodeAddressesJSON struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"`
}
