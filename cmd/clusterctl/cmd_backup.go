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
		Short: "Save the cluster's configuration and keys, encrypted",
		Long: `Save all that restore needs to build the cluster again: corosync.conf, the keys,
the settings of the quorum device and of sbd, and Pacemaker's CIB or /etc/pve.
Each node's interfaces and hosts files are saved for reference. The data of
resources and the disks of guests are not saved. Nothing is changed on a node.

FILE is a tar archive that is encrypted with age. Without --recipient you are
asked for a passphrase. FILE is replaced only on success, and kept as FILE.bak.
A node that does not answer is a warning.`,
		Example: `  # your SSH key decrypts it; asks nothing, so it suits cron
  clusterctl backup prod.age --recipient /root/.ssh/id_ed25519.pub
  # with a passphrase
  clusterctl backup prod.age`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: completeFile,
		RunE:              func(c *cobra.Command, list []string) error { return a.writeBackup(c.Context(), list[0], recipients) },
	}
	c.Flags().StringArrayVar(&recipients, "recipient", nil, "public `key` of SSH or age, or a file of them; can be repeated")
	return c
}

// checkBackupFile refuses a file that cannot be written, or that exists and is not a backup.
func checkBackupFile(file string) error {
	if file == "" || file == "-" {
		return usageText("name a file for the backup")
	}
	if err := editfile.CheckWritable(file); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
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
		return usageText("%s exists, and is not a backup: name another file", file)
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
		return nil, usageText("there is no terminal to ask for a passphrase: give a public key with --recipient")
	}
	var answers [2]string
	for i, question := range []string{"Passphrase for the backup: ", "The same again: "} {
		if answers[i], err = ask(question, true); err != nil {
			return nil, err
		}
	}
	if answers[0] == "" || answers[0] != answers[1] {
		return nil, errors.New("the passphrases are empty, or differ")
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
		return fmt.Errorf("write %s: %w", file, err)
	}
	if a.json() {
		warnings = append(problem.Problems{}, warnings.WithCommands(a.complete)...)
		return cli.JSON(a.env.Out, backupDocument{Cluster: saved.Cluster, File: file, Warnings: warnings})
	}
	a.printProblems(warnings)
	a.printKept(kept)
	_, err = fmt.Fprintf(a.messages(), "saved %s in %s\n", theCluster(saved.Cluster), cli.Clean(file))
	return err
}
