package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/backupfile"
	"clusterctl/internal/cli"
	"clusterctl/internal/editfile"
)

// backupDocument is the result of backup.
type backupDocument struct {
	Cluster  string           `json:"cluster"`
	File     string           `json:"file"`
	Schema   schemaVersion    `json:"schema"`
	Warnings problem.Problems `json:"warnings"`
}

func (a *app) backupCmd() *cobra.Command {
	var recipients []string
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

No changes are made on the nodes. Unreachable nodes are skipped with a warning.`,
		Example: `  # encrypt with your SSH key; there is no prompt, so this works in cron
  clusterctl backup prod.age --recipient /root/.ssh/id_ed25519.pub
  # encrypt with a passphrase
  clusterctl backup prod.age`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFile,
		RunE:              func(c *cobra.Command, list []string) error { return a.writeBackup(c.Context(), list[0], recipients) },
	}
	c.Flags().StringArrayVar(&recipients, "recipient", nil,
		"SSH or age public `KEY` to encrypt with, or a file of such keys (can be repeated)")
	return c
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
func (a *app) findRecipients(ctx context.Context, keys []string) (all backupfile.Recipients, err error) {
	for _, key := range keys {
		if err := all.Add(key); err != nil {
			return nil, usageText("--recipient: %v", err)
		}
	}
	if len(all) > 0 || a.dryRun {
		return all, nil
	}
	ask := a.userAsker(ctx)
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

func (a *app) writeBackup(ctx context.Context, file string, keys []string) error {
	if err := checkBackupFile(file); err != nil {
		return err
	}
	recipients, err := a.findRecipients(ctx, keys)
	if err != nil {
		return err
	}
	if a.dryRun {
		here, _ := os.Hostname() // without one it is still this machine
		return a.printPlan(&node.Plan{Steps: []node.Step{{
			ID: "write", What: "write the backup to " + file, Class: node.ClassPrepare, Do: node.Act{Nodes: []string{here}},
		}}})
	}
	var warnings problem.Problems
	archive, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (archive []byte, err error) {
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
	if a.json() {
		warnings = append(problem.Problems{}, warnings.WithCommands(a.complete)...)
		return cli.JSON(a.env.Out, backupDocument{Cluster: saved.Cluster, File: file, Warnings: warnings})
	}
	a.printProblems(warnings)
	a.printKept(kept)
	_, err = fmt.Fprintf(a.messages(), "backed up %s to %s\n", theCluster(saved.Cluster), cli.Clean(file))
	return err
}
