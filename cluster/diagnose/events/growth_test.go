package events

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// hostLog writes the lines of one host in a large cluster. The hosts are called n1, n2 and so on.
type hostLog struct {
	*strings.Builder
	id, hosts int
}

func (l hostLog) add(second int, program, format string, args ...any) {
	fmt.Fprintf(l, "2026-03-02T09:%02d:%02dZ n%d %s[7]: %s\n", second/60, second%60, l.id, program, fmt.Sprintf(format, args...))
}

// idsUpTo returns the ids from 1 to last, except for one.
func idsUpTo(last, except int) string {
	var ids strings.Builder
	for id := 1; id <= last; id++ {
		if id != except {
			fmt.Fprintf(&ids, " %d", id)
		}
	}
	return ids.String()
}

// largeClusters have no corosync.conf, so the id of each host has to be inferred.
var largeClusters = []struct {
	name  string
	write func(hostLog)
	want  Cause
}{
	{"links", func(l hostLog) {
		l.add(0, "corosync", "[KNET  ] link: host: %d link: 1 is down", l.id%l.hosts+1)
		l.add(9, "corosync", "[KNET  ] rx: host: %d link: 1 is up", l.id%l.hosts+1)
	}, LinkDown},
	{"crash", func(l hostLog) {
		l.add(0, "corosync", "[QUORUM] Members[%d]:%s", l.hosts, idsUpTo(l.hosts, 0))
		if l.id == l.hosts {
			l.add(60, "kernel", "corosync[7]: segfault at 8 ip 1")
			return
		}
		l.add(61, "corosync", "[KNET  ] link: host: %d link: 0 is down", l.hosts)
		l.add(65, "corosync", "[TOTEM ] A new membership (1.9) was formed. Members left: %d", l.hosts)
		l.add(65, "corosync", "[QUORUM] Members[%d]:%s", l.hosts-1, idsUpTo(l.hosts-1, 0))
		l.add(65, "pacemaker-controld", "notice: Node n%d state is now lost", l.hosts)
	}, Crashed},
	{"switch", func(l hostLog) {
		others := idsUpTo(l.hosts, l.id)
		l.add(0, "corosync", "[QUORUM] Members[%d]:%s", l.hosts, idsUpTo(l.hosts, 0))
		l.add(62, "corosync", "[TOTEM ] A processor failed, forming new configuration.")
		l.add(65, "corosync", "[TOTEM ] A new membership (%d.9) was formed. Members left:%s", l.id, others)
		l.add(65, "corosync", "[QUORUM] Members[1]: %d", l.id)
		l.add(90, "corosync", "[TOTEM ] A new membership (1.d) was formed. Members joined:%s", others)
		l.add(90, "corosync", "[QUORUM] Members[%d]:%s", l.hosts, idsUpTo(l.hosts, 0))
	}, Network},
	{"firewall", func(l hostLog) {
		l.add(0, "corosync", "[TOTEM ] Initializing transport (Kronosnet).")
		l.add(0, "corosync", "[TOTEM ] A new membership (%d.5) was formed. Members joined: %[1]d", l.id)
		l.add(0, "corosync", "[QUORUM] Members[1]: %d", l.id)
		l.add(300, "corosync", "[QUORUM] Members[1]: %d", l.id)
	}, Network},
}

func logOfHosts(hosts int, write func(hostLog)) string {
	var text strings.Builder
	for id := 1; id <= hosts; id++ {
		write(hostLog{&text, id, hosts})
	}
	return text.String()
}

// The work is measured in bytes allocated, which does not depend on the speed or the load of the machine.
func TestWorkGrowsNoFasterThanTheLogs(t *testing.T) {
	for _, row := range largeClusters {
		t.Run(row.name, func(t *testing.T) {
			workPerWord := func(hosts int) float64 {
				text := logOfHosts(hosts, row.write)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				h := readText(t, text)
				runtime.ReadMemStats(&after)
				if len(h.Incidents) != 1 || h.Incidents[0].Cause != row.want {
					t.Fatalf("%d hosts: got %.300q, want one incident with the cause %s", hosts, summary(h), row.want)
				}
				return float64(after.TotalAlloc-before.TotalAlloc) / float64(len(strings.Fields(text)))
			}
			if few, many := workPerWord(40), workPerWord(160); many > 1.5*few {
				t.Errorf("a word of the logs costs %.0f bytes with 40 hosts, but %.0f with 160", few, many)
			}
		})
	}
}

// BenchmarkManyHosts reports MB/s, since some logs grow with the square of the number of hosts.
func BenchmarkManyHosts(b *testing.B) {
	for _, row := range largeClusters {
		for _, hosts := range []int{100, 200, 400} {
			b.Run(fmt.Sprintf("%s/%d", row.name, hosts), func(b *testing.B) {
				text := logOfHosts(hosts, row.write)
				b.SetBytes(int64(len(text)))
				b.ReportAllocs()
				for b.Loop() {
					readText(b, text)
				}
			})
		}
	}
}
