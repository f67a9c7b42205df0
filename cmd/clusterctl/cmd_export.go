package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func (a *app) exportCmd() *cobra.Command {
	var file, release string
	c := &cobra.Command{
		Use:   "export",
		Short: "Export the cluster configuration for use with apply",
		Long: `Print the cluster's nodes, links, settings and quorum device as a YAML file for
clusterctl apply. Applying this file to the same cluster makes no changes.

Default values and secret keys are omitted. A warning is printed for anything
that cannot be exported, and for each heuristics command, because such commands
may contain passwords.

With --file, a local corosync.conf is converted instead, and no cluster is
required. The corosync version is detected in the same way as for conf show.`,
		Example: `  # save the configuration, for example to keep it in git
  clusterctl -H n1 export >prod.yaml
  # convert a local corosync.conf
  clusterctl export --file /etc/corosync/corosync.conf`,
		SuggestFor: []string{"dump"},
		Args:       args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("file") {
				return a.exportConf(c.Context(), file, release)
			}
			if release != "" {
				return usage(c, errors.New("--for requires --file; on a cluster, the corosync version is detected automatically"))
			}
			return a.exportCluster(c.Context())
		},
	}
	fileFlag(c, &file)
	releaseFlag(c, &release)
	return c
}

func (a *app) exportCluster(ctx context.Context) error {
	v, err := a.readCluster(ctx)
	if err != nil {
		return err
	}
	plain, err := a.connector(ctx)
	if err != nil {
		return err
	}
	return a.printClusterFile(v.Export(plain))
}

func (a *app) exportConf(ctx context.Context, path, release string) error {
	r, err := parseRelease(release)
	if err != nil {
		return err
	}
	conf, err := a.readConf(ctx, path)
	if err != nil {
		return err
	}
	if len(conf.errs) > 0 || conf.Root().Section("totem") == nil {
		return confProblem(problem.CodeConfErrors, howto.Step("To list the errors, run", proposal("conf", "check", "--file", path)),
			"cannot export %s: not a valid corosync configuration", conf.displayName())
	}
	if release == "" {
		r = conf.GuessRelease()
	}
	a.warnOfGuess(release, conf, conf.GuessRelease())
	if r != corosyncconf.V31 && !a.json() {
		fmt.Fprintf(a.env.Out, "# for corosync %s\n", r)
	}
	return a.printClusterFile(cluster.ExportConf(conf.File, r))
}

func (a *app) printClusterFile(f *cluster.File, warnings problem.Problems) error {
	a.printProblems(warnings)
	if a.json() {
		return cli.JSON(a.env.Out, f)
	}
	text, err := f.YAML()
	if err != nil {
		return err
	}
	return a.printText(string(text))
}
