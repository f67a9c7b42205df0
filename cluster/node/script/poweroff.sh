# What a node does by itself for stop --all --poweroff --within. It needs neither clusterctl nor the node's lock, and uses
# the functions of the Ops. All times are seconds from the call of arm_poweroff.
# Needs: all_guests.sh ceph_noout.sh ceph_ops.sh ha.sh poweroff_order.sh program.sh pve.sh unit_ops.sh

POWEROFF_HOOK_SECONDS=60 # NUT's hook starts the driver anew, which can be slow, as with SNMP

# arm_poweroff TAKE-OVER SHUT-DOWN FORCE TURN MACHINE...: starts a unit that runs await_poweroff.
# TURN is the time between two ranks once they are late. Each call has its own unit, so the earliest time counts.
# It prints "armed" for the first call since the boot, and "joined" for the others.
arm_poweroff() {
  local script
  note_order "${@:5}" || return
  script=$(mktemp /run/clusterctl-deadline-XXXXXX) || return
  print_program await_poweroff >"$script" || return
  # Without the default dependencies, the unit outlasts a shutdown that hangs.
  systemd-run --quiet --collect --unit="${script##*/}" --description='clusterctl stop --all --poweroff' \
    -p DefaultDependencies=no -p SyslogIdentifier=clusterctl /bin/bash "$script" "${@:1:4}" || return
  systemctl stop clusterctl-reboot 2>/dev/null # the machine would come back without the unit
  if mkdir "$POWEROFF_STATE/armed" 2>/dev/null || [ ! -d "$POWEROFF_STATE/armed" ]; then
    echo armed
  else
    echo joined
  fi
}

await_poweroff() { # TAKE-OVER SHUT-DOWN FORCE TURN: the main process of the unit
  local take_over=$1 shut_down=$2 force=$3 turn=$4
  for_earlier_machines find_probe &
  stop_releasing_osds &
  # sbd resets a node that loses quorum while it has resources, so the others stay with it to the end.
  if is_unit_up sbd; then
    shut_down=$force
  fi
  { sleep "$take_over" && shut_down_in_order "$shut_down" "$force" "$turn"; } &
  sleep "$force"
  force_poweroff "$turn"
}

# shut_down_in_order SHUT-DOWN FORCE TURN: has the order of the plan. The workloads of all nodes have until SHUT-DOWN to stop.
shut_down_in_order() {
  local shut_down=$1 force=$2 turn=$3 stopping
  echo "stopping the workloads"
  stop_once &
  stopping=$!
  sleep 2 # the other nodes begin at about the same time
  await_workloads "$stopping" $((shut_down - NOOUT_SECONDS))
  unmount_ceph
  if [ -n "$(list_ceph_daemons)" ]; then
    prepare_ceph "$shut_down"
  fi
  if await_workloads "$stopping" "$shut_down" && is_unit_up sbd; then
    systemctl stop --no-block corosync # and with it sbd, because this node may be left alone
  fi
  end_rolling_operations # another clusterctl may have begun a power-off meanwhile

  if is_last_machine; then
    shut_down_in_turn $((force + POWEROFF_WAIT)) # if another machine hangs, force_poweroff ends this one after it
  else
    shut_down_in_turn $((shut_down + 2 * turn))
  fi
}

# stop_once: stops the workloads, unless the unit of another call has done so.
stop_once() (
  flock 7
  [ ! -e "$POWEROFF_STATE/stopped" ] || exit 0
  end_rolling_operations 7<&-
  stop_workloads 7<&-
  wait
  : >"$POWEROFF_STATE/stopped"
) 7>"$POWEROFF_STATE/stopping"

await_workloads() { # PID TIME: waits for the process and for the workloads of all nodes, and fails at that time
  while kill -0 "$1" 2>/dev/null || has_cluster_workloads || is_unit_up "$UPDATE_UNIT"; do
    [ "$SECONDS" -lt "$2" ] || return 1
    sleep 0.5
  done
}

# prepare_ceph TIME: is op_holdosds, but ends at that time. A node that cannot set the flag gives the others time to do so,
# because they may need its monitor.
prepare_ceph() {
  local deadline=$((SECONDS + NOOUT_SECONDS))
  [ "$deadline" -le "$1" ] || deadline=$1
  if run_until "$deadline" hold_osds; then
    echo "noout is set"
  else
    echo "cannot set noout from this node"
    [ "$SECONDS" -ge "$deadline" ] || sleep $((deadline - SECONDS))
  fi
}

# end_rolling_operations: ends an open upgrade, reboot or power-off. A clusterctl that still runs it does no further
# step, and start --all is not refused after the boot. These operations change no files, and start ends their drain.
end_rolling_operations() {
  local entry
  for entry in "$JOURNAL"/op/*; do
    if is_unfinished "$entry" && grep -qE '"pauses":true|"kind":"poweroff"' "$entry/op.json"; then
      ENTRY=$entry unit=pacemaker op_boot # it may be disabled until the node has joined the others again
      clear_noout_in_background "$entry"
      end "${entry##*/}" undone
      is_unit_up "$UPDATE_UNIT" || retire "${entry##*/}" # the update writes to the entry
    fi
  done
}

stop_workloads() {
  if is_pve; then
    stop_guests
  else
    stop_unit pacemaker
  fi
}

# stop_guests: has the order of the plan. Guests need quorum to shut down, so a directory among the locks of pmxcfs tells
# the other nodes to stay.
# shellcheck disable=SC2154 # read_ha sets ha_node
stop_guests() {
  local guests
  read_ha
  mkdir "/etc/pve/priv/lock/clusterctl-poweroff-$ha_node"
  op_stopall &
  guests=$!
  if unit=pve-ha-lrm op_quiet; then
    [ -z "$ha_status" ] || op_stopha
    unit=pve-ha-crm op_quiet
  fi
  wait "$guests"
  rmdir "/etc/pve/priv/lock/clusterctl-poweroff-$ha_node"
}

has_cluster_workloads() { # on any member
  if is_pve; then
    compgen -G '/etc/pve/priv/lock/clusterctl-poweroff-*' >/dev/null
  else
    timeout 5 corosync-cpgtool -n 2>/dev/null | grep -qaE '^(crmd|pacemakerd)'
  fi
}

# force_poweroff TURN: takes at most about ten seconds, and a turn for each rank. The last machine also waits for its
# shutdown hooks. All nodes begin it at the same time. Their Pacemakers are frozen first, so that none of them fences a
# node that is a moment ahead.
force_poweroff() {
  local rank
  echo "time limit reached; forcing power-off"
  trap '' TERM HUP # the first --force sends these to all processes
  if ! mkdir "$POWEROFF_STATE/forced" && [ -d "$POWEROFF_STATE/forced" ]; then
    sleep $((10 + 2 * $1)) # the unit of another call is at work
    ! is_last_machine || sleep "$POWEROFF_HOOK_SECONDS"
  fi 2>/dev/null
  # On SIGTERM sbd disarms its watchdog, which would reset the node once Pacemaker is frozen.
  timeout -s KILL 1 systemctl kill --kill-who=main --signal=TERM sbd 2>/dev/null
  timeout -s KILL 1 systemctl kill --signal=STOP pacemaker 2>/dev/null
  sleep 2
  rank=$(print_own_rank)
  [ "$rank" = 0 ] || await_turn $((SECONDS + rank * $1))
  timeout -s KILL 1 systemctl kill --signal=KILL pacemaker 2>/dev/null
  timeout -s KILL 1 systemctl poweroff --force
  sync -f / /var &
  if [ "$rank" = "$POWEROFF_LAST" ]; then
    run_shutdown_hooks
  else
    sleep 4
  fi
  poweroff --force --force --no-sync # a full sync would hang on a file server that is off already
}

# run_shutdown_hooks: does what systemd does at the very end, and poweroff --force --force skips. NUT's hook tells the UPS
# to switch off and on again. Without that the machines would stay off if the mains returned before the battery is empty.
run_shutdown_hooks() {
  local hook hooks=() directory=/usr/lib/systemd/system-shutdown
  [ -d "$directory" ] || directory=/lib/systemd/system-shutdown
  sleep 2 # the other processes exit, and with them the driver that holds the UPS
  for hook in "$directory"/*; do
    [ ! -x "$hook" ] || timeout -s KILL "$POWEROFF_HOOK_SECONDS" "$hook" poweroff &
    hooks+=($!)
  done
  sleep 2 # for the sync, as on the other machines
  wait "${hooks[@]}"
}
