//go:build linux

package probe

import (
	"context"
	"net"
	"time"
)

const (
	connectCount = 10
	connectPause = 100 * time.Millisecond
	connectLimit = 5 * time.Second
)

// connectTo measures how long connections to an address take. The first one finds out
// whether the port is reached at all, and its time does not count: the name may have to be resolved.
func connectTo(ctx context.Context, address string) *Connects {
	c := &Connects{}
	var times []time.Duration
	for c.Tried < connectCount && (c.Tried == 0 || c.Made > 0 && sleepFor(ctx, connectPause)) {
		began := time.Now()
		conn, err := (&net.Dialer{Timeout: connectLimit}).DialContext(ctx, "tcp", address)
		if c.Tried++; err != nil {
			c.Err = err.Error()
			continue
		}
		if c.Made++; c.Tried > 1 {
			times = append(times, time.Since(began))
		}
		address = conn.RemoteAddr().String()
		_ = conn.Close()
	}
	c.RTT = summarize(times)
	return c
}
