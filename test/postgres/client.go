//go:build linux

package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Result is what the client has seen.
type Result struct {
	Confirmed int           // the transactions that the primary has confirmed
	Lost      int           // those of them that the database does not have in the end
	Outage    time.Duration // the sum of all times of more than longestPause in which none was confirmed
	Switches  int           // how often another instance was promoted
}

func (r Result) String() string {
	return fmt.Sprintf("%d of %d confirmed transactions lost, %.1f s without writes, %d switches", r.Lost, r.Confirmed, r.Outage.Seconds(), r.Switches)
}

// longestPause is the longest time between two confirmations that a busy machine explains.
const longestPause = 500 * time.Millisecond

// writeLoop begins a transaction every 100 ms, on a new connection. It logs the id and the time of those that are confirmed.
const writeLoop = `exec 3<> <(:)
for ((id = 1; ; id++)); do
	{ ` + psql + ` -c "insert into writes values ($id)" && echo "$id $EPOCHREALTIME"; } >>/run/confirmed 2>/dev/null &
	read -t 0.1 -u 3
done`

// WriteDuring calls work while the client writes ten times a second. It fails if no primary answers afterwards.
func (c *Cluster) WriteDuring(ctx context.Context, work func()) (Result, error) {
	first, err := c.timeline(ctx)
	if err == nil {
		_, err = c.query(ctx, "truncate writes")
	}
	if err == nil {
		err = c.client.WriteFile("/run/confirmed", nil, 0o644)
	}
	if err == nil {
		err = c.client.WriteFile("/run/write-loop", []byte(writeLoop), 0o644)
	}
	if err == nil {
		_, err = c.client.Run(ctx, "systemd-run -q --collect --unit writer bash /run/write-loop")
	}
	if err != nil {
		return Result{}, err
	}
	began := time.Now()
	work()
	ended := time.Now()
	log, logErr := c.client.Run(ctx, "systemctl stop writer && cat /run/confirmed")
	stored, queryErr := c.query(ctx, "select id from writes")
	last, err := c.timeline(ctx)
	r := judge(log, strings.Fields(stored), began, ended)
	r.Switches = last - first
	return r, errors.Join(logErr, queryErr, err)
}

// timeline returns the number that PostgreSQL raises with each promotion.
func (c *Cluster) timeline(ctx context.Context) (int, error) {
	hex, err := c.query(ctx, "select left(pg_walfile_name(pg_current_wal_lsn()), 8)")
	if err != nil {
		return 0, err
	}
	number, err := strconv.ParseInt(hex, 16, 32)
	return int(number), err
}

// judge compares the client's log with the ids that are stored. The nodes have the clock of this machine.
func judge(log string, stored []string, began, ended time.Time) Result {
	var r Result
	times := []time.Time{began, ended}
	for line := range strings.Lines(log) {
		id, at, _ := strings.Cut(strings.TrimSpace(line), " ")
		seconds, _ := strconv.ParseFloat(at, 64)
		times = append(times, time.UnixMilli(int64(seconds*1000)))
		if r.Confirmed++; !slices.Contains(stored, id) {
			r.Lost++
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	for i := range times[1:] {
		if pause := times[i+1].Sub(times[i]); pause > longestPause {
			r.Outage += pause
		}
	}
	return r
}
