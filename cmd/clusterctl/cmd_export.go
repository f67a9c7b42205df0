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
)

func (a *app) exportCmd() *cobra.Command {
	var file, release string
	c := &cobra.Command{
		Use:   "export",
		Short: "Print the cluster as a file for apply",
		Long: `Print the cluster as a YAML file that apply takes: its nodes, links, settings
and quorum device. The file has only what differs from the defaults, and no
keys. A warning names whatever is left out, and each heuristics command, since
it may contain a password. Applied to the same cluster, it changes nothing.

With --file, it converts a plain corosync.conf, and needs no cluster. It reads
the file for the same release of corosync as conf show does.`,
		Example: `  # keep a cluster in git
  clusterctl -H n1 export >prod.yaml
  # convert a corosync.conf
  clusterctl export --file /etc/corosync/corosync.conf`,
		SuggestFor: []string{"dump"},
		Args:       args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("file") {
				return a.exportConf(c.Context(), file, release)
			}
			if release != "" {
				return usage(c, errors.New("--for is for plain files: the nodes have a release of their own"))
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
		return confProblem(problem.CodeConfErrors, "see "+proposal("conf", "check", "--file", path),
			"corosync would refuse %s, so it describes no cluster", conf.displayName())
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
