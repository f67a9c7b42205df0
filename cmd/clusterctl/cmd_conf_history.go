package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) confHistoryCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "history",
		Short: "List previous versions of corosync.conf",
		Long: `List the versions of corosync.conf that are saved on the nodes. clusterctl saves
the previous version whenever it changes the file, and keeps those from the last
50 changes.

If no command is shown for a version, either another program wrote it, or the
record of that change is no longer available.`,
		Example: `  # list the versions, with the author and time of each change
  clusterctl conf history`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.confHistory(c.Context()) },
	}
}

func (a *app) confHistory(ctx context.Context) error {
	all, err := callCluster(ctx, a, (*cluster.Client).History, nil)
	if err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, historyDocument{Versions: historyJSON(all)})
	}
	table := cli.NewTable("VERSION", "WRITTEN", "BY", "COMMAND")
	for _, c := range all {
		written, by := "", ""
		if !c.Written.IsZero() {
			written, by = c.Written.Local().Format("2006-01-02 15:04:05"), c.User+"@"+c.Host
		}
		label := c.Label(all)
		if c.Current {
			label += " (current)"
		}
		table.Row(cli.Text(label), cli.Text(written), cli.Text(by), cli.Text(strings.TrimPrefix(c.Command, "clusterctl ")))
	}
	return table.Render(a.streams)
}

type versionJSON struct {
	Version   uint64   `json:"version"`
	Label     string   `json:"label"`
	SHA256    string   `json:"sha256"`
	Current   bool     `json:"current"`
	Written   string   `json:"written"` // RFC 3339; empty when not known
	User      string   `json:"user"`
	Host      string   `json:"host"`
	Command   string   `json:"command"`
	Operation string   `json:"operation"`
	Nodes     []string `json:"nodes"`
}

func historyJSON(all []cluster.ConfVersion) []versionJSON {
	out := []versionJSON{}
	for _, c := range all {
		written := ""
		if !c.Written.IsZero() {
			written = c.Written.Format(time.RFC3339)
		}
		out = append(out, versionJSON{c.Version, c.Label(all), c.Hash, c.Current, written, c.User, c.Host, c.Command, c.Operation, c.Nodes})
	}
	return out
}
