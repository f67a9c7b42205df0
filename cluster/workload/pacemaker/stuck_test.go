package pacemaker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/nodetest"
)

func TestPacemakerStopsFirstWhereThatMayHang(t *testing.T) {
	for _, tt := range []struct {
		name     string
		isCutOff bool
		edit     func(n3 *node.Facts)
		want     []string
	}{
		{"all have joined", false, func(*node.Facts) {}, []string{"stop n1,n2,n3"}},
		{"a member has not joined", false, func(f *node.Facts) { f.Pacemaker.DC, f.Pacemaker.Nodes = "", nil }, []string{"stop n3", "stop n1,n2"}},
		{"a node is cut off", true, func(*node.Facts) {}, []string{"may kill n3", "stop n1,n2"}},
		{"a node is cut off, and runs a resource", true, func(f *node.Facts) { f.Pacemaker = threeWithApp() }, []string{"stop n3", "stop n1,n2"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.WithPacemaker(t, 3, 3)
			if tt.isCutOff {
				w.Trouble = nil // n3 loses quorum on purpose
				w.Machine("n3").Side(1)
			}
			v := w.ViewWithoutQuorum()
			for _, n := range v.Nodes {
				n.Facts.Pacemaker = &crm.State{DC: "n1", Nodes: threeWithApp().Nodes}
			}
			tt.edit(v.Nodes[2].Facts)

			p, err := dryrun.Stop(planner.ServiceSpec{All: true}, v)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range p.Steps {
				for o, verb := range map[op.Op]string{op.StopUnit("pacemaker"): "stop", op.StopIdlePacemaker(): "may kill"} {
					if slices.Contains(s.Do.Ops, o) {
						got = append(got, verb+" "+strings.Join(s.Do.Nodes, ","))
					}
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// hangingUnits are units whose stop ends only when they are killed, or when the DC has been asked 40 times.
var hangingUnits = map[string]string{
	"systemctl": `case $1 in
stop) until [ -e ended ]; do sleep 0.02; done ;;
is-active) [[ " $STOPPING " == *" $2 "* && ! -e ended ]] && echo deactivating ;;
kill) touch ended killed ;;
esac`,
	"crmadmin":            `echo >>asked; [ "$(wc -l <asked)" -lt 40 ] || touch ended; echo "$DC_STATE"`,
	"cibadmin":            `exit "${CIB_STATUS:-105}"`,
	"corosync-cmapctl":    `echo "$2 (u32) = 3000"`,
	"corosync-quorumtool": `echo "Quorate:   ${QUORATE:-No}"`,
}

// Each pause of the script counts for ten seconds.
func TestAStopIsAwaitedOnlyWhileItMakesProgress(t *testing.T) {
	const fails, ends, isKilled = "status 1", "status 0", "status 0 killed"
	for _, tt := range []struct{ name, call, want string }{
		{"a resource is slow", "DC_STATE=S_TRANSITION_ENGINE stop_unit pacemaker", ends},
		{"the election does not end", "DC_STATE=S_ELECTION stop_unit pacemaker", fails},
		{"the shutdown is blocked", "DC_STATE=S_IDLE stop_unit pacemaker", fails},
		{"the node is idle", "stop_unit pacemaker idle", isKilled},
		{"the node has got quorum since", "QUORATE=Yes stop_unit pacemaker idle", fails},
		{"the node has got a resource since", "CIB_STATUS=0 stop_unit pacemaker idle", fails},
		{"the CIB does not answer", "CIB_STATUS=124 stop_unit pacemaker idle", fails},
		{"the node has a watchdog", "WATCHDOG=true stop_unit pacemaker idle", fails},
		{"a rollback finds the stop stalled", "start_when_stopped pacemaker", fails},
		{"corosync would wait for Pacemaker", "STOPPING='pacemaker corosync' stop_unit corosync", fails},
		{"corosync does not exit", "STOPPING=corosync stop_unit corosync", isKilled},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			code := fmt.Sprintf(`cd %q; ENTRY=$PWD; export STOPPING=pacemaker
sleep() { SECONDS=$((SECONDS + 10)); }; note_dependents() { :; }; rm() { :; }
is_watchdog_armed() { "${WATCHDOG:-false}"; }; kill_pacemaker() { systemctl kill; }
%s >/dev/null 2>&1; echo "status $?" $(ls killed 2>/dev/null)`, t.TempDir(), tt.call)
			got := nodetest.RunScript(t, script.Change("unit_ops.sh"), hangingUnits, "eval", code)
			if strings.TrimSpace(string(got)) != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
