package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/backupfile"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// restoreDocument is the result of restore.
type restoreDocument struct {
	Changed bool             `json:"changed"`
	Cluster string           `json:"cluster"`
	Left    problem.Problems `json:"left"`
	Nodes   []string         `json:"nodes"`
	Schema  schemaVersion    `json:"schema"`
}

// backupListDocument is the result of restore --list.
type backupListDocument struct {
	Files    []string            `json:"files"`
	Manifest backupfile.Manifest `json:"manifest"`
	Schema   schemaVersion       `json:"schema"`
}

// restoreOptions are the flags of restore.
type restoreOptions struct {
	keys          []string
	prepare, list bool
}

func (a *app) restoreCmd() *cobra.Command {
	var o restoreOptions
	c := &cobra.Command{
		Use:   "restore FILE [NODE...]",
		Short: "Rebuild a cluster from a backup on fresh machines",
		Long: `Rebuild a cluster from a backup, on freshly installed machines that have the
original host names. The command refuses to run while any node of the old
cluster is still reachable. The restored cluster gets a new authkey, so the old
nodes cannot join it. Resources and guests are left stopped because their data
may be missing; the output explains how to start them.

By default, all nodes in the backup are restored. To restore only some of them,
or to change their addresses, specify the nodes in the same way as for
clusterctl create, for example n1,ssh=root@new1,link0=10.1.0.1. If you omit the
address for a link, the node's address in the original network is used.

To decrypt FILE, clusterctl tries the keys in ~/.ssh and those specified with -i
or --key. Keys held only by an SSH agent cannot be used.

This command asks for confirmation. Use --yes in scripts.

To restore only a previous corosync.conf, use clusterctl conf restore.`,
		Example: `  # restore onto reinstalled machines that have the original addresses
  clusterctl restore prod.age --prepare
  # restore into a different network
  clusterctl restore prod.age n1,link0=10.1.0.1 n2,link0=10.1.0.2
  # verify that a backup can be decrypted, and list its contents
  clusterctl restore prod.age --list --key key.txt`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: completeFile,
		RunE: func(c *cobra.Command, list []string) error {
			return a.restoreCluster(c.Context(), list[0], list[1:], o)
		},
	}
	c.Flags().StringArrayVar(&o.keys, "key", nil, "private key `FILE` for decrypting the backup, in SSH or age format (can be repeated)")
	c.Flags().BoolVar(&o.list, "list", false, "list the contents of the backup without restoring it")
	addPrepareFlag(c.Flags(), &o.prepare)
	return c
}

// readBackup decrypts a backup in memory, and checks it.
func (a *app) readBackup(ctx context.Context, file string, keys []string) ([]byte, *backupfile.Archive, error) {
	keyring := backupfile.Keyring{Ask: func(question string) (string, error) {
		if ask := a.userAsker(ctx); ask != nil {
			return ask(question, true)
		}
		return "", errors.New("a passphrase is required, but no terminal is available")
	}}
	for _, key := range keys {
		if strings.Contains(key, "AGE-SECRET-KEY-") {
			return nil, nil, usageText("--key requires the path to a key file, not the key itself")
		}
		if err := keyring.Add(key); err != nil {
			return nil, nil, usageText("--key: %v", err)
		}
	}
	keyring.AddSSHKeys(filepath.Join(homeDir(), ".ssh"), a.ssh.Identities...)
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	archive, err := keyring.Decrypt(f)
	var saved *backupfile.Archive
	if err == nil {
		saved, err = backupfile.Parse(archive)
	}
	if err == nil {
		return archive, saved, nil
	}
	remedy := ""
	if errors.Is(err, backupfile.ErrNoKey) {
		remedy = "Use --key to specify the private key file. An SSH agent cannot decrypt backups."
	}
	return nil, nil, problem.Problems{problem.New(problem.Error, problem.CodeBadBackup, "", remedy, "%s: %v", file, err)}
}

func (a *app) restoreCluster(ctx context.Context, file string, nodes []string, o restoreOptions) error {
	specs, ps := parseNodes(nodes)
	switch ps = append(ps, checkAddresses(specs)...); {
	case len(ps) > 0:
		return ps
	case a.host != "" || a.cluster != "":
		return &usageError{
			errors.New("--host and --cluster cannot be used with restore, because the backup defines the cluster"),
			howto.Join(howto.Step("Omit --host and --cluster"),
				howto.Or("To restore only a previous corosync.conf, use conf restore instead")),
		}
	case o.list && (len(specs) > 0 || o.prepare):
		return usageText("--list cannot be used with node arguments or --prepare")
	case !o.list && a.canAsk("restore") != nil:
		return a.canAsk("restore")
	}
	archive, saved, err := a.readBackup(ctx, file, o.keys)
	if err != nil {
		return err
	}
	if o.list {
		return a.printBackup(saved)
	}
	ctx, cancel := a.commandContext(ctx)
	defer cancel()
	conn, err := a.connector(ctx)
	if err != nil {
		return err
	}
	p := a.progress()
	client := a.client(conn, p, func(ctx context.Context, t *cluster.Task) error {
		question := fmt.Sprintf("Restore %s on %s from the backup taken at %s?", theCluster(saved.Cluster),
			problem.NamesOrCount(t.Plan.NodeNames()), saved.Created.Format(time.RFC3339))
		if err := a.checkKnownNodesGone(ctx, conn, saved.Cluster, t); err != nil {
			return err
		}
		return a.askToContinue(ctx, question)
	})
	client.PrepareFirst = o.prepare
	t, err := client.Restore(ctx, cluster.RestoreSpec{Archive: archive, Nodes: specs})
	p.Close()
	if err != nil || !t.Done {
		return err
	}
	_ = a.contacts().Keep(saved.Cluster) // this account may not know the old cluster
	a.printProblems(a.addressBook(conn).NoteCreated(saved.Cluster, t.Plan.Nodes))
	a.cluster = saved.Cluster // for the commands in what is left to do
	left := append(problem.Problems{}, t.Plan.Notes.WithCommands(a.complete)...)
	left = slices.DeleteFunc(left, func(p problem.Problem) bool { return p.Code != problem.CodeAfterRestore })
	if a.json() {
		return cli.JSON(a.env.Out, restoreDocument{Changed: true, Cluster: saved.Cluster, Nodes: t.Plan.NodeNames(), Left: left})
	}
	_, err = fmt.Fprintf(a.messages(), "restored %s on %s; the cluster is quorate\n",
		theCluster(saved.Cluster), problem.NamesOrCount(t.Plan.NodeNames()))
	for _, p := range left {
		fmt.Fprint(a.env.Out, a.streams.Paragraph("  - ", withNode(p.Node, p.Message)), a.streams.Remedy("    ", p.HowTo()))
	}
	return err
}

// printBackup prints what is in a backup.
func (a *app) printBackup(saved *backupfile.Archive) error {
	files := slices.DeleteFunc(slices.Sorted(maps.Keys(saved.Files)), func(name string) bool { return strings.HasSuffix(name, "/") })
	if a.json() {
		return cli.JSON(a.env.Out, backupListDocument{Manifest: saved.Manifest, Files: files})
	}
	fmt.Fprintf(a.env.Out, "backup of %s, taken at %s\n\n", cli.Clean(theCluster(saved.Cluster)), saved.Created.Format(time.RFC3339))
	table := cli.NewTable("NODE", "ID", "LINKS", "SYSTEM")
	for _, n := range saved.Nodes {
		var links []string
		for _, link := range slices.Sorted(maps.Keys(n.Links)) {
			links = append(links, fmt.Sprintf("%d=%s", link, n.Links[link]))
		}
		table.Row(cli.Text(n.Name), cli.Text(idText(n.ID)), cli.Text(strings.Join(links, " ")), cli.Text(orDash(n.OS)))
	}
	err := table.Render(a.streams)
	fmt.Fprintln(a.env.Out)
	for _, name := range files {
		fmt.Fprintln(a.env.Out, cli.Clean(name))
	}
	return err
}
