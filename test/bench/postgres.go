//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"clusterctl/test/lab"
	"clusterctl/test/postgres"
)

// standbyLoop is what a careful admin writes: the primary goes last, and pcs waits for Pacemaker before and after each node.
const standbyLoop = `set -e
id=/proc/sys/kernel/random/boot_id
for node; do
  ssh -n $node "pcs node standby $node --wait=300"
  boot=$(ssh -n $node "apt-get -q update >&2 && apt-get -q -y upgrade >&2 && cat $id && systemctl reboot")
  until ssh -n $node "[ \$(cat $id) != '$boot' ] && crm_mon --output-as=xml |
      grep -q '<node name=\"$node\".* online=\"true\".* pending=\"false\"'"; do
    sleep 0.5
  done
  ssh -n $node "pcs node unstandby $node --wait=300"
done`

// databaseRun is one upgrade of a new PostgreSQL cluster.
type databaseRun struct {
	members int
	isSlow  bool // the first standby needs a minute to catch up
	by      side
}

// measureDatabases prints what a client of PostgreSQL sees during each upgrade.
func measureDatabases(ctx context.Context, o options) error {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "STANDBY\tBY\tCONFIRMED\tLOST\tWITHOUT WRITES\tSWITCHES\tFENCED\tTOOK")
	sides := []side{clusterctl, pcs}
	for range o.repetitions {
		for _, isSlow := range []bool{false, true} {
			for _, s := range sides {
				row, err := databaseRun{o.postgres, isSlow, s}.measure(ctx, o)
				if err != nil {
					return errors.Join(err, w.Flush())
				}
				logf("%s", row)
				fmt.Fprintln(w, row)
			}
		}
		slices.Reverse(sides)
	}
	return w.Flush()
}

// measure returns a row of the table. An upgrade that fails, or that leaves no primary, is a result too.
func (r databaseRun) measure(ctx context.Context, o options) (row string, err error) {
	with := postgres.Options(r.members)
	with.Name, with.Log = fmt.Sprintf("bench-%d", os.Getpid()), logf
	l, err := lab.Up(ctx, with)
	if err != nil {
		return "", fmt.Errorf("start a lab: %w", err)
	}
	defer func() { err = errors.Join(err, l.Down(context.WithoutCancel(ctx))) }()
	b := &bench{Lab: l, options: o, report: newReport()}
	db, err := postgres.Start(ctx, l, func(args ...string) error { return b.runCommand(ctx, args...) })
	if err != nil {
		return "", err
	}
	defer db.Stop()
	standby, err := "healthy", db.OfferUpdate(ctx)
	if r.isSlow && err == nil {
		standby, err = "slow", db.SlowDownStandby(ctx)
	}
	if err != nil {
		return "", err
	}
	var upgradeErr error
	began := time.Now()
	seen, err := db.WriteDuring(ctx, func() { upgradeErr = b.upgradeDatabase(ctx, r.by, db) })
	row = fmt.Sprintf("%s\t%s\t%d\t%d\t%.1f s\t%d\t%d\t%.0f s", standby, r.by, seen.Confirmed, seen.Lost, seen.Outage.Seconds(),
		seen.Switches, len(db.Fenced()), time.Since(began).Seconds())
	if failure := errors.Join(upgradeErr, err); failure != nil {
		logf("%v", failure)
		text, _, _ := strings.Cut(failure.Error(), "\n")
		row += "\t" + text
	}
	return row, ctx.Err()
}

func (b *bench) upgradeDatabase(ctx context.Context, s side, db *postgres.Cluster) error {
	if s == clusterctl {
		return b.runCommand(ctx, "upgrade", "--yes")
	}
	order := nodeNames(slices.Concat(db.Members[1:], db.Members[:1]))
	_, err := b.runTool(ctx, "timeout", append([]string{"400", "/bin/sh", "-c", standbyLoop, "sh"}, order...)...)
	return err
}
