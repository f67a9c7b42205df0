# What a node does by itself for stop --all --poweroff. It needs neither clusterctl nor the node's lock, and uses the
# functions of the Ops. All times are seconds from the call of arm_poweroff.
# Needs: ceph_ops.sh ha.sh power.sh pve.sh units.sh

# arm_poweroff TAKE-OVER SHUT-DOWN FORCE: starts a unit that runs await_poweroff. FORCE is "never" without a time limit.
# Each call has its own unit, so the earliest time counts.
arm_poweroff() {
  local script
  script=$(mktemp /run/clusterctl-deadline-XXXXXX) || return
  {
    # shellcheck disable=SC2090 # HA_SHUTDOWN is only copied
    declare -p JOURNAL UPDATE_UNIT HA_MOVING HA_ACTIVE HA_SHUTDOWN
    declare -f
    echo 'await_poweroff "$@"'
  } >"$script" || return
  # Without the default dependencies, the unit outlasts a shutdown that hangs.
  systemd-run --quiet --collect --unit="${script##*/}" --description='clusterctl stop --all --poweroff' \
    -p DefaultDependencies=no /bin/bash "$script" "$@" || return
  systemctl stop clusterctl-reboot 2>/dev/null # the machine would come back without the unit
  echo armed
}

await_poweroff() { # TAKE-OVER SHUT-DOWN FORCE: the main process of the unit
  local take_over=$1 shut_down=$2 force=$3
  export LC_ALL=C
  # sbd resets a node that loses quorum while it has resources, so the others stay with it to the end.
  if [ "$force" != never ] && is_unit_up sbd; then
    shut_down=$force
  fi
  { sleep "$take_over" && shut_down_in_order $((shut_down - take_over)); } &
  if [ "$force" = never ]; then
    wait
  else
    sleep "$force"
    force_poweroff
  fi
}

shut_down_in_order() { # SECONDS: how long the workloads of all nodes have to stop
  local deadline=$((SECONDS + $1))
  echo "stopping the workloads"
  end_rolling_operations
  stop_workloads &
  sleep 2 # the other nodes begin at about the same time
  while [ -n "$(jobs -pr)" ] || has_cluster_workloads || is_unit_up "$UPDATE_UNIT"; do
    [ "$SECONDS" -lt "$deadline" ] || break
    sleep 0.5
  done
  echo "shutting down"
  systemctl poweroff --ignore-inhibitors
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

# force_poweroff: takes at most about ten seconds. All nodes begin it at the same time. Their Pacemakers are frozen
# first, so that none of them fences a node that is a moment ahead.
force_poweroff() {
  echo "time limit reached; forcing power-off"
  trap '' TERM HUP # the first --force sends these to all processes
  # On SIGTERM sbd disarms its watchdog, which would reset the node once Pacemaker is frozen.
  timeout -s KILL 1 systemctl kill --kill-who=main --signal=TERM sbd 2>/dev/null
  timeout -s KILL 1 systemctl kill --signal=STOP pacemaker 2>/dev/null
  sleep 2
  timeout -s KILL 1 systemctl kill --signal=KILL pacemaker 2>/dev/null
  timeout -s KILL 1 systemctl poweroff --force
  sync -f / /var &
  sleep 4
  poweroff --force --force --no-sync # a full sync would hang on a file server that is off already
}
