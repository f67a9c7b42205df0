//go:build linux && node

package breakages

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// This file breaks clusters without a list of faults: it picks a running unit of the stack, and harms it or one of its files.

var (
	blindCount = flag.Int("blind-faults", 6, "how many blind faults are drawn for each kind of cluster")
	firstBlind = flag.Int("first-blind-fault", 1, "the seed of the first of them")
)

// listUnits prints the units of the stack that are active. pve-guests has no process, and refuses to be stopped.
const listUnits = `systemctl list-units --plain --no-legend --state=active --type=service |
grep -oE '^(corosync|pacemaker|pve|qmeventd|lxc-mon)[^ ]*' | grep -v pve-guests`

// listFiles prints the program of the unit in $unit, its settings, and the files that it keeps open. The lab's stubs run sleep.
const listFiles = `pid=$(systemctl show -P MainPID $unit)
{ systemctl show -P ExecStart -P EnvironmentFiles $unit | grep -oE '/[^ ]+'; readlink /proc/$pid/fd/*
[ $unit != corosync.service ] || find /etc/corosync /var/lib/corosync -maxdepth 1; } | sort -u |
grep -vE '^/(dev|proc|sys|run|etc/pve)/|/sleep$' | while read -r file; do [ ! -f "$file" ] || echo "$file"; done`

// blindFault is one harm to one node.
type blindFault struct {
	node, unit   string
	harm, repair string // scripts
	rebooted     []string
}

func (c *drawnCase) drawBlindFault(rng *rand.Rand) blindFault {
	f := blindFault{node: site.OneOf(rng, c.founders())}
	f.unit = site.OneOf(rng, strings.Fields(c.On(f.node, listUnits)))
	harms := []string{"systemctl stop --no-block $unit", "systemctl mask --now --no-block $unit", "systemctl kill -s KILL $unit", "systemctl kill -s STOP $unit"}
	prefix := "unit=" + f.unit + "; "
	f.repair = prefix + "systemctl unmask $unit; systemctl kill -s CONT $unit; "

	if files := strings.Fields(c.On(f.node, prefix+listFiles)); len(files) > 0 && rng.IntN(2) == 0 {
		prefix += "file=" + site.OneOf(rng, files) + "; "
		const save = "mv $file /root/saved; "
		const replace = save + "cp -a --attributes-only /root/saved $file; "
		harms = []string{save + "true", replace + "true", replace + "head -c 300 /dev/urandom >$file"}
		f.repair += prefix + "mv /root/saved $file; "
	}
	f.harm = prefix + site.OneOf(rng, harms)
	f.rebooted = [][]string{nil, {f.node}, c.founders()}[rng.IntN(3)]
	return f
}

// mayFail returns the checks that can be the lowest to fail after the fault.
func (f blindFault) mayFail() []string {
	switch f.unit {
	case "corosync.service":
		return []string{"disks", "files", "key", "sync", "corosync"}
	case "corosync-qdevice.service":
		return []string{"device", "services"}
	case "pve-cluster.service":
		return []string{"pmxcfs"}
	}
	return []string{"services"}
}

// blindTally counts the outcomes of the faults that broke something.
type blindTally struct{ Broken, Named, Repaired int }

// The units of a good boot and a client judge doctor. A fault that --fix cannot repair is only counted, because a file that
// is gone needs a person.
//
//suite:containers 300s
func TestNodeDoctorOnBlindFaults(t *testing.T) {
	tryBlindFaults(t, drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 3})
}

//suite:pve 300s
func TestNodePVEDoctorOnBlindFaults(t *testing.T) {
	tryBlindFaults(t, drawnCluster{workload: pveWorkload, suite: "trixie", size: 3})
}

// tryBlindFaults gives each batch of seeds a cluster of its own, so that -parallel can shorten a long draw.
func tryBlindFaults(t *testing.T, cluster drawnCluster) {
	t.Helper()
	t.Parallel()
	const batch = 10
	end := *firstBlind + *blindCount
	for first := *firstBlind; first < end; first += batch {
		t.Run(fmt.Sprint("from seed ", first), func(t *testing.T) {
			t.Parallel()
			tryBlindSeeds(t, cluster, first, min(first+batch, end))
		})
	}
}

func tryBlindSeeds(t *testing.T, cluster drawnCluster, first, end int) {
	t.Helper()
	c := &drawnCase{drawnCluster: cluster, victim: "n1"}
	c.build(t)
	goodBoot := c.On("n1", listUnits)
	isSound := func() bool {
		differs := func(name string) bool {
			return !c.succeeds(name, fmt.Sprintf(`test "$(%s)" = '%s' && ! ps -eo state | grep -q T`, listUnits, strings.TrimSpace(goodBoot)))
		}
		return !slices.ContainsFunc(c.founders(), differs) && c.isWhole()
	}

	var tally blindTally
	for seed := first; seed < end; seed++ {
		f := c.drawBlindFault(rand.New(rand.NewPCG(uint64(seed), 0xb11d)))
		t.Logf("seed %d: %s: %s; reboot %v", seed, f.node, f.harm, f.rebooted)
		c.On(f.node, f.harm)
		c.reboot(f.rebooted)
		if c.becomes(5*time.Second, func() bool { return !isSound() }) && !c.becomes(30*time.Second, isSound) {
			c.judgeDoctor(f, isSound, &tally)
		}

		c.succeeds(f.node, f.repair+"true")
		if !isSound() {
			c.reboot(c.founders())
			c.Await("the cluster is sound again", isSound)
		}
		t.Logf("so far: %+v", tally)
	}
	if tally.Broken == 0 {
		t.Error("no fault broke anything")
	}
}

func (c *drawnCase) judgeDoctor(f blindFault, isSound func() bool, tally *blindTally) {
	tally.Broken++
	if r := c.Ctl("status"); r.Code == cli.ExitOK && !isSound() {
		c.T.Errorf("false yes:\n%s", r.Out)
	}

	var d struct{ Causes []doctor.Cause }
	c.Try(json.Unmarshal([]byte(c.Ctl("doctor", "-o", "json").Out), &d))
	if len(d.Causes) > 0 && d.Causes[0].Node == f.node && slices.Contains(f.mayFail(), d.Causes[0].Check) {
		tally.Named++
	} else {
		c.T.Errorf("the first cause is not on %s, or not of the checks %v", f.node, f.mayFail())
	}
	c.T.Log(c.Ctl("doctor").Out)

	wasServed := c.isServed()
	r := c.Ctl("doctor", "--fix", "--yes", "--accept", "masked")
	if c.becomes(15*time.Second, isSound) {
		tally.Repaired++
		return
	}
	c.T.Logf("not repaired: %v", r)
	if wasServed && !c.isServed() {
		c.T.Error("harm: the client is no longer served")
	}
}
