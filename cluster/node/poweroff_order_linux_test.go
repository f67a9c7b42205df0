package node_test

import (
	"strings"
	"testing"
)

// onMachine2 makes the shell that of 10.0.0.2. A machine answers as many pings as its file has lines, and no other probe.
const onMachine2 = `ip() { echo '2: eth0 inet 10.0.0.2/24 scope global'; }
ping() { [ -s "${*: -1}" ] && sed -i 1d "${*: -1}"; }
answers_tcp() { false; }
systemctl() { [ "$1" = is-active ] || echo "systemctl $*"; }
`

func TestAMachineWaitsOnlyForThoseThatGoDownBeforeIt(t *testing.T) {
	const list = `note() { echo "$2"; }; for_earlier_machines note | sort | xargs`
	for name, tt := range map[string]struct{ calls, want string }{
		"it is first":             {"note_order 0,10.0.0.2 0,10.0.0.20 2,10.0.0.1", ""},
		"it has a monitor":        {"note_order 0,10.0.0.3 1,10.0.0.2 1,10.0.0.4 2,10.0.0.1", "10.0.0.3"},
		"it is last":              {"note_order 0,10.0.0.20 1,10.0.0.3 2,10.0.0.2", "10.0.0.20 10.0.0.3"},
		"two calls disagree":      {"note_order 0,10.0.0.2 0,10.0.0.3 2,10.0.0.1; note_order 0,10.0.0.1 0,10.0.0.3 2,10.0.0.2", "10.0.0.3"},
		"it is the caller":        {"note_order 0,10.0.0.2 1,10.0.0.3 3,10.0.0.2", "10.0.0.3"},
		"a name beats the caller": {"note_order 0,10.0.0.2 0,10.0.0.3 3,10.0.0.2; note_order 2,10.0.0.1", ""},
		"a call reached less":     {"note_order 0,10.0.0.3 2,10.0.0.2; note_order 0,10.0.0.2", "10.0.0.3"},
	} {
		if got := strings.TrimSpace(runPowerOff(t, t.TempDir(), onMachine2+tt.calls+"\n"+list)); got != tt.want {
			t.Errorf("%s: it waits for %q, want %q", name, got, tt.want)
		}
	}
}

func TestTheWaitForAnotherMachineEnds(t *testing.T) {
	for name, tt := range map[string]struct{ setup, want string }{
		"when it is off":               {"seq 2 >10.0.0.3; limit=60", "0"},
		"at the deadline, if it hangs": {"seq 1000 >10.0.0.3; limit=1", "hangs"},
	} {
		code := onMachine2 + tt.setup + `
note_order 0,10.0.0.3 2,10.0.0.2
shut_down_in_turn $((SECONDS + limit)) | tail -n 1; if [ -s 10.0.0.3 ]; then echo hangs; else echo 0; fi`
		if got := runPowerOff(t, t.TempDir(), code); got != "systemctl poweroff --ignore-inhibitors\n"+tt.want+"\n" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestAMachineBehindAFirewallIsNotTakenForOff(t *testing.T) {
	code := onMachine2 + `note_order 0,10.0.0.3 2,10.0.0.2; sleep() { echo "$1" >slept; }; for_earlier_machines await_machine_off >/dev/null; cat slept`
	if got := runPowerOff(t, t.TempDir(), code); got != "60\n" {
		t.Errorf("it has slept for %q", got)
	}
}

func TestTheLastMachineWaitsUntilNUTHasSetItsFlag(t *testing.T) {
	code := onMachine2 + `note_order 2,10.0.0.2; is_unit_up() { true; }
timeout() { echo "${*:2}" >>asked; [ "$(wc -l <asked)" = 2 ]; }
shut_down_in_turn 60 >/dev/null; cat asked`
	if got := runPowerOff(t, t.TempDir(), code); got != "upsmon -K\nupsmon -K\n" {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTheLastMachineRunsTheShutdownHooksWhenItIsForcedOff(t *testing.T) {
	for rank, want := range map[string]string{"1": "off\n", "2": "hook poweroff\noff\n"} {
		code := onMachine2 + "note_order " + rank + `,10.0.0.2
mkdir system-shutdown; printf '#!/bin/sh\necho "hook $1"\n' >system-shutdown/nut; chmod +x system-shutdown/nut
sleep() { :; }; await_turn() { :; }; poweroff() { echo off; }; force_poweroff 0 | tail -n +2`
		if got := runPowerOff(t, t.TempDir(), code); got != want {
			t.Errorf("rank %s: got %q, want %q", rank, got, want)
		}
	}
}

// fakeCeph answers from the files "flags", "osds" and "keys", and logs the commands that change something.
const fakeCeph = `list_ceph_fsids() { echo 1234; }; systemctl() { :; }; mkdir -p "$NOOUT_STATE"; touch log keys
NOOUT_PROGRAM=$PWD/program
timeout() {
  case "${*:3}" in
  'osd dump'*) echo "{\"fsid\":\"1234\",\"flags\":\"noout\",\"osds\":[$osds],\"crush_node_flags\":{$flags},\"device_class_flags\":{}}" ;;
  'osd tree') printf '%s\n' 'ID  CLASS  WEIGHT  TYPE NAME     STATUS' '-5            0  root ssd' '-1            1  root default' \
    '-3            1      host n1' ' 1    hdd     1          osd.1   up' ;;
  'config-key dump'*) echo "{$keys}" ;;
  'tell osd.2 status') echo "{ \"state\": \"${state:-active}\" }" ;;
  tell*) echo '{"state":"active"}' ;;
  *) echo "${*:3:3}" "${6%%set by*}" | xargs >>log ;;
  esac
}
osd() { echo "{\"osd\":$1,\"uuid\":\"a\",\"up\":$2,\"in\":$3}"; }
`

func TestAPowerOffOwnsOnlyTheFlagsThatItSets(t *testing.T) {
	code := fakeCeph + `flags='"n1":["noout"],"ssd":["noin","noout"]'; hold_osds; cat log; ls units/*.wants`
	want := "config-key set clusterctl/noout/default\nosd set-group noout default\nclusterctl-noout.service\n"
	if got := runPowerOff(t, t.TempDir(), code); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheFlagIsClearedWhenAllOSDsAreBack(t *testing.T) {
	const forgets = "config-key rm clusterctl/noout/default\n"
	const clears = "osd unset-group noout default\n" + forgets
	for name, tt := range map[string]struct{ state, want string }{
		"all are up":                      {`osds=$(osd 2 1 1)`, clears},
		"one is down":                     {`osds=$(osd 2 0 1)`, "osd.2"},
		"one is down, and marked out":     {`osds=$(osd 2 0 0)`, clears},
		"one is up only in the map":       {`osds=$(osd 2 1 1) state=booting`, "osd.2"},
		"the admin has cleared the flag":  {`osds=$(osd 2 0 1) flags=`, forgets},
		"the flag belongs to the admin":   {`osds=$(osd 2 1 1) keys=`, ""},
		"only a host has the flag by now": {`osds=$(osd 2 1 1) flags='"default":["noin"],"n1":["noout"]'`, forgets},
	} {
		code := fakeCeph + `flags='"default":["noout"]' keys='"clusterctl/noout/default": "x"'; ` + tt.state + `
osds=$(osd 1 1 1),$osds; try_to_release_osds || cat "$NOOUT_STATE/down"; cat log`
		if got := runPowerOff(t, t.TempDir(), code); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestACephThatHangsDoesNotHoldUpAPowerOff(t *testing.T) {
	code := `NOOUT_SECONDS=1; hold_osds() { sleep 60; }; op_holdosds 2>/dev/null; echo "$? $((SECONDS < 30))"`
	if got := runPowerOff(t, t.TempDir(), code); got != "1 1\n" {
		t.Errorf("the status, and whether it was in time: %q", got)
	}
}

func TestCephFSIsUnmountedOnlyWhereItIsMounted(t *testing.T) {
	for mounts, want := range map[string]bool{"10.0.0.1:/ /mnt/pve/cephfs ceph rw 0 0": true, "/dev/ceph /ceph ext4 rw 0 0": false} {
		got := runPowerOff(t, t.TempDir(), `timeout() { echo "$*"; }; echo '`+mounts+`' >mounts; unmount_ceph`)
		if strings.Contains(got, "umount -a -t ceph") != want {
			t.Errorf("%s: got %q", mounts, got)
		}
	}
}

func TestASlowUPSDriverHasAMinuteToSwitchTheUPSOff(t *testing.T) {
	const code = `mkdir system-shutdown; touch system-shutdown/nut; chmod +x system-shutdown/nut
sleep() { :; }; timeout() { echo "$3"; }; run_shutdown_hooks`
	if got := runPowerOff(t, t.TempDir(), code); got != "60\n" {
		t.Errorf("the hook has %q seconds", got)
	}
}
