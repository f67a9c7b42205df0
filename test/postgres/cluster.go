//go:build linux

// Package postgres runs Debian's PostgreSQL under Pacemaker on lab nodes, with a client that keeps writing. The
// resources are those of the quick start of PostgreSQL Automatic Failover (PAF), with maxlag.
package postgres

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/ssh"
	"clusterctl/test/lab"
)

// Options returns the lab for a cluster of so many nodes. It has one more node, for the client.
func Options(members int) lab.Options {
	return lab.Options{
		Nodes: members + 1, Links: 2,
		Packages: []string{"pacemaker", "pacemaker-cli-utils", "pcs", "postgresql", "resource-agents-paf"},
	}
}

//go:embed cib.xml
var cib string

// The address of the primary, the data directory and the programs, as in cib.xml.
const (
	address = "10.99.10.100"
	dataDir = "/var/lib/postgresql/data"
	binDir  = "/usr/lib/postgresql-bin" // a link, because the version depends on the Debian release
)

// psql asks the primary.
const psql = "PGCONNECT_TIMEOUT=2 " + binDir + "/psql -XqAt -h " + address + " -U postgres"

// Cluster is a database whose primary is at first on n1.
type Cluster struct {
	*lab.Fencing
	Members []*lab.Node
	client  *lab.Node
	version int // of the package that was offered last
}

// Start makes a cluster of a lab with Options, and returns when all standbys can be promoted. clusterctl runs that
// program. The caller ends with Stop.
func Start(ctx context.Context, l *lab.Lab, clusterctl func(args ...string) error) (*Cluster, error) {
	nodes := l.Nodes()
	c := &Cluster{Members: nodes[:len(nodes)-1], client: nodes[len(nodes)-1]}
	create := []string{"create", "prod", "--no-start", "--link", l.Net(0).String(), "--link", l.Net(1).String()}
	for _, n := range c.Members {
		create = append(create, n.Name())
	}
	err := runOnEach(ctx, nodes, wipe)
	if err == nil {
		err = errors.Join(clusterctl(create...), c.createDatabase(ctx), c.OfferUpdate(ctx))
	}
	if err == nil {
		c.Fencing, err = l.StartFencing(ctx)
	}
	if err != nil {
		return nil, err
	}
	if err = clusterctl("start", "--all"); err == nil {
		err = c.AwaitStandbys(ctx)
	}
	if err != nil {
		c.Stop()
		return nil, err
	}
	return c, nil
}

// wipe stops what Debian has started. pcsd would take most of each boot.
const wipe = `systemctl -q mask pcsd pcsd-ruby postgresql
systemctl stop --no-block pcsd pcsd-ruby pacemaker
systemctl kill -s KILL pcsd pcsd-ruby pacemaker
set -e
systemctl stop pcsd pcsd-ruby pacemaker corosync postgresql 'postgresql@*'
systemctl reset-failed
ln -sfT /usr/lib/postgresql/*/bin ` + binDir + `
rm -f /var/lib/pacemaker/cib/*`

// initPrimary lowers wal_sender_timeout. If a standby connects to the demoted primary just before the address leaves it,
// that instance takes so long to stop.
const initPrimary = `set -e
initdb -N -A trust --wal-segsize=1 --no-locale
cat >>$PGDATA/postgresql.conf <<END
listen_addresses = '*'
unix_socket_directories = '/tmp'
log_destination = syslog
shared_buffers = 8MB
wal_keep_size = 24MB
min_wal_size = 2MB
wal_sender_timeout = 5s
END
echo 'host all,replication all samenet trust' >$PGDATA/pg_hba.conf
echo 'local all all trust' >>$PGDATA/pg_hba.conf
pg_ctl -l /tmp/postgresql.log start
psql -h /tmp -c 'create table writes (id int primary key)'`

// becomeStandby keeps an instance from replicating with itself, as PAF requires.
const becomeStandby = `set -e
echo "primary_conninfo = 'host=` + address + ` application_name=$(uname -n)'" >>$PGDATA/postgresql.conf
sed -i -e '1i host replication all ` + address + `/32 reject' -e "1i host replication all $1/32 reject" $PGDATA/pg_hba.conf`

func (c *Cluster) createDatabase(ctx context.Context) error {
	primary, standbys := c.Members[0], c.Members[1:]
	copyData := "pg_basebackup -N -c fast -h " + primary.Addr(0).String() + " -D $PGDATA && touch $PGDATA/standby.signal"
	if _, err := primary.Run(ctx, asPostgres(initPrimary)); err != nil {
		return err
	}
	errs := []error{runOnEach(ctx, standbys, asPostgres(copyData)), runOnEach(ctx, c.Members[:1], asPostgres("pg_ctl stop"))}
	for _, n := range c.Members {
		errs = append(errs, n.WriteFile("/var/lib/pacemaker/cib/cib.xml", []byte(lab.ListInCIB(c.Members, cib)), 0o600))
		_, err := n.Run(ctx, "chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml && "+asPostgres(becomeStandby, n.Addr(0).String()))
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func asPostgres(script string, args ...string) string {
	words := []string{"runuser", "-u", "postgres", "--", "env", "-C", "/", "PGDATA=" + dataDir, "PATH=" + binDir + ":/usr/bin", "sh", "-c", script, "sh"}
	return ssh.Quote(append(words, args...)...)
}

func runOnEach(ctx context.Context, nodes []*lab.Node, script string) error {
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { _, errs[i] = n.Run(ctx, script) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// AwaitStandbys waits until the primary answers, and all other members replicate and can be promoted.
func (c *Cluster) AwaitStandbys(ctx context.Context) error {
	streaming := strconv.Itoa(len(c.Members) - 1)
	return c.await(ctx, "all standbys can be promoted", func(s *crm.State) bool {
		count, err := c.query(ctx, "select count(*) from pg_stat_replication where state = 'streaming'")
		promotable := 0
		for _, candidate := range s.Candidates {
			if candidate.IsPromotable() {
				promotable++
			}
		}
		return err == nil && count == streaming && promotable == len(c.Members)-1 && s.Activity() == ""
	})
}

func (c *Cluster) await(ctx context.Context, what string, holds func(*crm.State) bool) error {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		xml, _ := c.Members[0].Run(ctx, "crm_mon --output-as=xml --inactive")
		if s, err := crm.Parse([]byte(xml)); err == nil && holds(s) {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(deadline) || len(c.Fenced()) > 0 {
			return fmt.Errorf("waited in vain until %s; fenced: %v\n%s", what, c.Fenced(), xml)
		}
	}
}

func (c *Cluster) query(ctx context.Context, sql string) (string, error) {
	out, err := c.client.Run(ctx, psql+" -c "+ssh.Quote(sql))
	return strings.TrimSpace(out), err
}

const needsReboot = "touch /run/reboot-required"

// OfferUpdate gives each member an update that asks for a reboot.
func (c *Cluster) OfferUpdate(ctx context.Context) error {
	c.version++
	var errs []error
	for _, n := range c.Members {
		errs = append(errs, n.OfferPackage(ctx, c.version, needsReboot))
	}
	return errors.Join(errs...)
}

// SlowDownStandby makes n2 need a minute to catch up after the update that was offered last. While it is updated, the primary
// on n1 writes 12 MB, and until n1 reboots it sends no more than 200 kB a second to n2.
func (c *Cluster) SlowDownStandby(ctx context.Context) error {
	const write = psql + ` -c "select pg_logical_emit_message(true, 'bulk', repeat('x', 12000000))"`
	standby := c.Members[1]
	_, err := c.Members[0].Run(ctx, `ip link set link0 gso_max_segs 1 && nft -f - <<END
table inet slow { chain output { type filter hook output priority 0;
	ip daddr `+standby.Addr(0).String()+` tcp sport 5432 limit rate over 200 kbytes/second drop; }; }
END`)
	return errors.Join(err, standby.OfferPackage(ctx, c.version, write+"\n"+needsReboot))
}

// BreakReplication makes the primary on n1 turn all standbys away, and waits until Pacemaker knows that. They keep running.
func (c *Cluster) BreakReplication(ctx context.Context) error {
	const turnAway = `sed -i '1i host replication all all reject' $PGDATA/pg_hba.conf && pg_ctl reload &&
psql -h /tmp -c 'select pg_terminate_backend(pid) from pg_stat_replication'`
	if _, err := c.Members[0].Run(ctx, asPostgres(turnAway)); err != nil {
		return err
	}
	return c.await(ctx, "no standby can be promoted", func(s *crm.State) bool { return len(s.Baseline().Promotable["db"]) == 1 })
}

// RepairReplication undoes BreakReplication.
func (c *Cluster) RepairReplication(ctx context.Context) error {
	if _, err := c.Members[0].Run(ctx, asPostgres("sed -i 1d $PGDATA/pg_hba.conf && pg_ctl reload")); err != nil {
		return err
	}
	return c.AwaitStandbys(ctx)
}
