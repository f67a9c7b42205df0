# Stops Pacemaker and corosync, without waiting for a stop that cannot finish. Both need messages from the cluster to stop.
# It is a part of unit_ops.sh.

STALLED=124 # the status of stop_unless_stalled

# stop_pacemaker [idle]: waits for as long as the DC is carrying out actions. With "idle", it kills a Pacemaker whose stop stalls.
# The resources may take half an hour, and systemd goes on without this script.
stop_pacemaker() {
  local patience status=0
  if ! command -v crmadmin >/dev/null; then
    while_connected systemctl stop pacemaker
    return
  fi

  patience=$((25 + $(print_membership_time)))
  if [ "$1" = idle ] && can_kill_pacemaker; then
    patience=5
  fi
  while_connected stop_unless_stalled pacemaker "$patience" is_dc_at_work || status=$?
  [ "$status" = "$STALLED" ] || return "$status"

  if [ "$1" = idle ] && can_kill_pacemaker; then
    kill_pacemaker 2>/dev/null
    finish_killed_stop pacemaker
    return
  fi
  [ -z "${ENTRY-}" ] || : >"$ENTRY/stalled"
  fail_stalled_stop
}

fail_stalled_stop() {
  fail "Pacemaker cannot finish stopping: no DC is carrying out its shutdown. To find the cause, run clusterctl doctor"
}

# finish_pacemaker_stop: systemd would make a start of Pacemaker, or a stop of corosync, wait for a stop that is under way.
# An operation gives up on it only once.
finish_pacemaker_stop() {
  [ "$(systemctl is-active pacemaker)" = deactivating ] || return 0
  if [[ -e ${ENTRY-}/stalled ]] && ! is_dc_at_work; then
    fail_stalled_stop
  else
    stop_pacemaker ''
  fi
}

# stop_corosync: kills a corosync that does not exit, as systemd would after 90 seconds.
stop_corosync() {
  local status=0
  stop_unless_stalled corosync $((5 + $(print_membership_time))) is_corosync_needed || status=$?
  [ "$status" = "$STALLED" ] || return "$status"
  systemctl kill -s KILL corosync 2>/dev/null
  finish_killed_stop corosync
}

finish_killed_stop() { # UNIT
  systemctl stop "$1" || return
  systemctl reset-failed "$1" 2>/dev/null
  warn "$1 could not finish stopping, and was killed"
}

# stop_unless_stalled UNIT SECONDS CHECK: stops a unit. It returns $STALLED if the unit has been stopping for so many seconds
# in which the check has never succeeded. systemd goes on with the stop.
stop_unless_stalled() {
  local stopping watching status=0
  systemctl stop "$1" &
  stopping=$!
  { await_stall "$stopping" "$@" && kill "$stopping"; } >/dev/null 2>&1 </dev/null 8<&- 9<&- &
  watching=$!
  {
    wait "$stopping" || status=$?
    kill -KILL "$watching"
    wait "$watching"
  } 2>/dev/null
  [ "$status" != 143 ] || return "$STALLED"
  return "$status"
}

await_stall() { # PID UNIT SECONDS CHECK: fails when the process has ended
  local since=$SECONDS
  while sleep 1 && kill -0 "$1"; do
    if [ "$(systemctl is-active "$2")" != deactivating ] || "$4"; then # the units that depend on it stop first
      since=$SECONDS
    elif [ $((SECONDS - since)) -ge "$3" ]; then
      return 0
    fi
  done
  return 1
}

# print_membership_time: the seconds that corosync takes to form a membership after a node has failed.
print_membership_time() {
  local key value total=0
  for key in token consensus; do
    value=$(timeout 2 corosync-cmapctl -g "runtime.config.totem.$key")
    value=${value##* }
    [[ $value =~ ^[0-9]+$ ]] || value=5000
    total=$((total + value))
  done
  echo $((total / 1000))
} 2>/dev/null </dev/null

# is_dc_at_work: the DC stays in a transition while a resource stops, however long that takes.
is_dc_at_work() {
  local dc
  dc=$(timeout 5 crmadmin --dc_lookup) || return
  [[ $(timeout 5 crmadmin --status="${dc##* }" 2>&1) =~ S_TRANSITION_ENGINE|S_POLICY_ENGINE ]]
} 2>/dev/null </dev/null

is_corosync_needed() { # its sudden end would get the node reset
  is_watchdog_armed || is_unit_up dlm
}

# can_kill_pacemaker: checks again what the plan has seen. The node has no quorum, and no resource runs there.
can_kill_pacemaker() {
  local id active="contains(@id, '_last_0') and @operation != 'stop' and @rc-code != '7'"
  id=$(timeout 2 corosync-cmapctl -g runtime.votequorum.this_node_id) || return
  [[ $(timeout 2 corosync-quorumtool -s) =~ Quorate:\ +No ]] || return
  ! is_corosync_needed || return
  timeout 2 cibadmin -Q --xpath "//node_state[@id='${id##* }']//lrm_rsc_op[$active]" >/dev/null
  [[ $? =~ ^(105|6)$ ]] # "no such object", since and before Pacemaker 2; a failure proves nothing
} 2>/dev/null </dev/null

is_watchdog_armed() {
  local pid
  pid=$(systemctl show -p MainPID corosync)
  is_unit_up sbd || [ -e /run/watchdog-mux.active ] || [[ $(readlink "/proc/${pid#*=}"/fd/*) == */dev/watchdog* ]]
}

# kill_pacemaker spares the other processes in the unit's control group. They are resources that an earlier Pacemaker
# has left running, and that this one has not probed yet. The short names are those of Pacemaker 1.1.
kill_pacemaker() {
  local process program
  systemctl kill --kill-who=main -s KILL pacemaker # first, so that it restarts nothing
  for process in /proc/[0-9]*; do
    read -r program <"$process/comm" || continue
    case $program in
    pacemaker-* | cib | stonithd | lrmd | attrd | pengine | crmd)
      ! grep -q '/pacemaker\.service$' "$process/cgroup" || kill -s KILL "${process#/proc/}"
      ;;
    esac
  done
}
