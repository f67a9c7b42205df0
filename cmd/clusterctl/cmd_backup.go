package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/editfile"
	"clusterctl/internal/howto"
)

// backupDocument is the result of backup.
type backupDocument struct {
	Cluster  string           `json:"cluster"`
	File     string           `json:"file"`
	Schema   schemaVersion    `json:"schema"`
	Warnings problem.Problems `json:"warnings"`
}

type backupOptions struct {
	ui         *console
	prompt     *prompter
	runner     *taskRunner
	recipients []string
}

func backupCmd(sh *shared) *cobra.Command {
	o := &backupOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	c := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the cluster's configuration and keys",
		Long: `Create an encrypted backup of everything that clusterctl restore needs to
rebuild the cluster: corosync.conf, the keys, the quorum device and sbd
settings, and the Pacemaker CIB or /etc/pve. Each node's interfaces and hosts
files are included for reference. Resource data and guest disks are not
included.

The backup is a tar archive encrypted with age. Use --recipient to encrypt it
with a public key; otherwise you are prompted for a passphrase. An existing FILE
is replaced only if the backup succeeds, and the previous version is kept as a
.bak file.

No changes are made on the nodes. If a node is unreachable or the cluster has no
quorum, the backup is still written, but the exit code is 3.`,
		Example: `  # encrypt with your SSH key; there is no prompt, so this works in cron
  clusterctl backup prod.age --recipient /root/.ssh/id_ed25519.pub
  # encrypt with a passphrase
  clusterctl backup prod.age`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFile,
		RunE:              o.run,
	}
	c.Flags().StringArrayVar(&o.recipients, "recipient", nil,
		"SSH or age public `KEY` to encrypt with, or a file of such keys (can be repeated)")
	return c
}

func (o *backupOptions) run(c *cobra.Command, list []string) error {
	ctx, file := c.Context(), list[0]
	if err := checkBackupFile(file); err != nil {
		return err
	}
	recipients, err := o.findRecipients(ctx)
	if err != nil {
		return err
	}
	if o.runner.dryRun {
		return o.ui.printWritePlan("write the backup to " + file)
	}
	var warnings problem.Problems
	archive, err := callCluster(ctx, o.runner, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (archive []byte, err error) {
		archive, warnings, err = c.Backup(ctx, seeds)
		return archive, err
	}, nil)
	if err != nil {
		return err
	}
	saved, err := backupfile.Parse(archive)
	if err != nil {
		return err
	}
	isPartial := slices.ContainsFunc(warnings, func(w problem.Problem) bool { return w.Code != problem.CodeLeftToDo })
	kept, err := recipients.Save(file, archive, saved.Tag(saved.Files[backupfile.ConfName], !isPartial))
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", file, err)
	}
	if o.ui.json() {
		warnings = append(problem.Problems{}, warnings.WithCommands(o.ui.complete)...)
		return o.ui.printJSON(backupDocument{Cluster: saved.Cluster, File: file, Warnings: warnings})
	}
	o.ui.printProblems(warnings)
	o.ui.printKept(kept)
	return o.ui.printf("backed up %s to %s\n", theCluster(saved.Cluster), cli.Clean(file))
}

// checkBackupFile refuses a file that cannot be written, or that exists and is not a backup.
func checkBackupFile(file string) error {
	if file == "" || file == "-" {
		return usageText("backup requires a file name; it cannot write to standard output")
	}
	if err := editfile.CheckWritable(file); err != nil {
		return fmt.Errorf("cannot write %s: %w", file, err)
	}
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, int64(len(backupfile.Magic))))
	if err == nil && len(head) > 0 && string(head) != backupfile.Magic {
		return usageText("%s already exists and is not a backup; choose a different file name", file)
	}
	return err
}

// findRecipients returns those who can decrypt a new backup. Without any keys it asks for a passphrase.
func (o *backupOptions) findRecipients(ctx context.Context) (all backupfile.Recipients, err error) {
	for _, key := range o.recipients {
		if err := all.Add(key); err != nil {
			return nil, usageText("--recipient: %v", err)
		}
	}
	if len(all) > 0 || o.runner.dryRun {
		return all, nil
	}
	ask := o.prompt.userAsker(ctx)
	if ask == nil {
		return nil, usageText("cannot prompt for a passphrase without a terminal; use --recipient to specify a public key")
	}
	var answers [2]string
	for i, question := range []string{"Enter a passphrase for the backup: ", "Confirm the passphrase: "} {
		if answers[i], err = ask(question, true); err != nil {
			return nil, err
		}
	}
	if answers[0] == "" || answers[0] != answers[1] {
		return nil, errors.New("the passphrases are empty or do not match")
	}
	return backupfile.ForPassphrase(answers[0])
}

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

// restoreOptions are the options of restore.
type restoreOptions struct {
	ui     *console
	prompt *prompter
	target *clusterTarget
	conns  *connections
	runner *taskRunner

	keys []string
	list bool
}

func restoreCmd(sh *shared) *cobra.Command {
	o := &restoreOptions{ui: sh.ui, prompt: sh.prompt, target: sh.target, conns: sh.conns, runner: sh.runner}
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
		RunE:              o.run,
	}
	c.Flags().StringArrayVar(&o.keys, "key", nil, "private key `FILE` for decrypting the backup, in SSH or age format (can be repeated)")
	c.Flags().BoolVar(&o.list, "list", false, "list the contents of the backup without restoring it")
	o.runner.addPrepareFlag(c.Flags())
	return c
}

func (o *restoreOptions) run(c *cobra.Command, list []string) error {
	ctx, file := c.Context(), list[0]
	specs, ps := parseNodes(list[1:])
	switch ps = append(ps, checkAddresses(specs)...); {
	case len(ps) > 0:
		return ps
	case o.target.isNamed():
		return &usageError{
			errors.New("--host and --cluster cannot be used with restore, because the backup defines the cluster"),
			howto.Join(howto.Step("Omit --host and --cluster"),
				howto.Or("To restore only a previous corosync.conf, use conf restore instead")),
		}
	case o.list && (len(specs) > 0 || o.runner.prepares):
		return usageText("--list cannot be used with node arguments or --prepare")
	case !o.list && o.prompt.canAsk("restore") != nil:
		return o.prompt.canAsk("restore")
	}
	archive, saved, err := o.readBackup(ctx, file)
	if err != nil {
		return err
	}
	if o.list {
		return printBackup(o.ui, saved)
	}
	spec := cluster.RestoreSpec{Archive: archive, Nodes: specs}
	t, err := callMachines(ctx, o.runner, (*cluster.Client).Restore, spec, func(ctx context.Context, t *cluster.Task) error {
		question := fmt.Sprintf("Restore %s on %s from the backup taken at %s?", theCluster(saved.Cluster),
			problem.NamesOrCount(t.Plan.NodeNames()), saved.Created.Format(time.RFC3339))
		if err := o.conns.checkKnownNodesGone(ctx, o.runner.conn, saved.Cluster, t); err != nil {
			return err
		}
		return o.prompt.askToContinue(ctx, question)
	})
	if err != nil || !t.Done {
		return err
	}
	_ = o.target.contacts().Keep(saved.Cluster) // this account may not know the old cluster
	o.ui.printProblems(o.conns.addressBook(o.runner.conn).NoteCreated(saved.Cluster, t.Plan.Nodes))
	o.target.cluster = saved.Cluster // for the commands in what is left to do
	left := append(problem.Problems{}, t.Plan.Notes.WithCommands(o.ui.complete)...)
	left = slices.DeleteFunc(left, func(p problem.Problem) bool { return p.Code != problem.CodeAfterRestore })
	if o.ui.json() {
		return o.ui.printJSON(restoreDocument{Changed: true, Cluster: saved.Cluster, Nodes: t.Plan.NodeNames(), Left: left})
	}
	_, err = fmt.Fprintf(o.ui.messages(), "restored %s on %s; the cluster is quorate\n",
		theCluster(saved.Cluster), problem.NamesOrCount(t.Plan.NodeNames()))
	for _, p := range left {
		fmt.Fprint(o.ui.Out, o.ui.Paragraph("  - ", withNode(p.Node, p.Message)), o.ui.Remedy("    ", p.Remedy))
	}
	return err
}

// readBackup decrypts a backup in memory, and checks it.
func (o *restoreOptions) readBackup(ctx context.Context, file string) ([]byte, *backupfile.Archive, error) {
	keyring := backupfile.Keyring{Ask: func(question string) (string, error) {
		if ask := o.prompt.userAsker(ctx); ask != nil {
			return ask(question, true)
		}
		return "", errors.New("a passphrase is required, but no terminal is available")
	}}
	for _, key := range o.keys {
		if strings.Contains(key, "AGE-SECRET-KEY-") {
			return nil, nil, usageText("--key requires the path to a key file, not the key itself")
		}
		if err := keyring.Add(key); err != nil {
			return nil, nil, usageText("--key: %v", err)
		}
	}
	keyring.AddSSHKeys(filepath.Join(homeDir(), ".ssh"), o.target.ssh.Identities...)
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
	return nil, nil, problem.Refusal(problem.CodeBadBackup, "", howto.Say(remedy), "%s: %v", file, err)
}

// printBackup prints what is in a backup.
func printBackup(ui *console, saved *backupfile.Archive) error {
	files := slices.DeleteFunc(slices.Sorted(maps.Keys(saved.Files)), func(name string) bool { return strings.HasSuffix(name, "/") })
	if ui.json() {
		return ui.printJSON(backupListDocument{Manifest: saved.Manifest, Files: files})
	}
	fmt.Fprintf(ui.Out, "backup of %s, taken at %s\n\n", cli.Clean(theCluster(saved.Cluster)), saved.Created.Format(time.RFC3339))
	table := cli.NewTable("NODE", "ID", "LINKS", "SYSTEM")
	for _, n := range saved.Nodes {
		var links []string
		for _, link := range slices.Sorted(maps.Keys(n.Links)) {
			links = append(links, fmt.Sprintf("%d=%s", link, n.Links[link]))
		}
		table.Row(cli.Text(n.Name), cli.Text(idText(n.ID)), cli.Text(strings.Join(links, " ")), cli.Text(orDash(n.OS)))
	}
	err := table.Render(ui.Streams)
	fmt.Fprintln(ui.Out)
	for _, name := range files {
		fmt.Fprintln(ui.Out, cli.Clean(name))
	}
	return err
}
