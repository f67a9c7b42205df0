# The Ops on systemd units.
# Needs: dependents.sh requirements.sh

UPDATE_UNIT=clusterctl-upgrade # in which packages are updated

# was_active UNIT: reports whether it ran when the operation began.
was_active() {
  grep -q "^$1 active " "$ENTRY/units"
}

is_unit_up() { # UNIT
  case $(systemctl is-active "$1") in
  active | activating | reloading | deactivating) return 0 ;;
  *) return 1 ;;
  esac
}

requires_corosync() { # UNIT
  [[ $1 == pacemaker || $1 == corosync-qdevice || $1 == dlm ]]
}

lacks_corosync() { # UNIT
  requires_corosync "$1" && ! systemctl -q is-active corosync
}

start_unit() { # UNIT OPTION...
  local unit=$1
  shift
  [ "$unit" != pacemaker ] || rm -f /run/clusterctl-no-resources # of hold_units, if the upgrade was ended without this node
  systemctl reset-failed "$unit" 2>/dev/null
  if requires_corosync "$unit"; then
    start_beside_corosync "$unit.service" 0 2>/dev/null
  else
    systemctl start "$@" "$unit" 2>/dev/null
  fi || fail_start "$unit" || return
  if [ "$unit" = corosync ]; then
    revive_qdevice
  fi
  start_dependents "$unit"
  return 0 # even if corosync-qdevice has not started
}

fail_start() { # UNIT
  local log
  if lacks_corosync "$1"; then
    fail "cannot start $1 because corosync is not running"
    return
  fi
  log=$(journalctl -q -o cat --no-pager -n 12 _SYSTEMD_UNIT="$1.service" + UNIT="$1.service" + _COMM="$1")
  fail "systemctl start $1 failed; last log lines:"$'\n'"$log"
}

# revive_qdevice: systemd stops corosync-qdevice with corosync, but does not start it with corosync.
revive_qdevice() {
  command -v corosync-qdevice >/dev/null || return 0
  if { systemctl -q is-enabled corosync-qdevice || was_active corosync-qdevice; } 2>/dev/null; then
    systemctl -q is-active corosync-qdevice || start_unit corosync-qdevice
  fi
}

# await_sbd: sbd stops with corosync, but systemctl does not wait for that.
await_sbd() {
  command -v sbd >/dev/null || return 0
  while [ "$(systemctl is-active sbd)" = deactivating ]; do
    sleep 0.1
  done
}

stop_unit() { # UNIT
  if is_unit_up "$1"; then
    note_dependents "$1"
    if [ "$1" = pacemaker ]; then # its resources may take half an hour, and systemd goes on without this script
      while_connected systemctl stop "$1"
      return
    fi
    systemctl stop "$1" || return
    [ "$1" != corosync ] || await_sbd
  elif [ "$1" = corosync ] && command -v corosync-qdevice >/dev/null; then
    # corosync-qdevice would start corosync again, and may just have done so.
    stop_unit corosync-qdevice || return
    is_unit_up corosync || return 0
    systemctl stop corosync
  fi
}

op_start() { # the name "member" is in older journals, in which a later step starts the unit too
  [ "$name" = member ] || start_unit "$unit"
}

# await_first_probes: the DC probes the resources on a node soon after it has joined. If the node is shutting down by then,
# it may leave without an answer, and the DC restarts those resources on the other nodes when the probes time out.
# It does not wait for an election, after which Pacemaker could start resources or fence.
await_first_probes() {
  local id dc began=$SECONDS
  id=$(corosync-cmapctl -g runtime.votequorum.this_node_id) || return 0
  while [ $((SECONDS - began)) -lt 20 ]; do
    ! timeout 2 cibadmin -Q --xpath "//node_state[@id='${id##* }']//lrm_rsc_op" >/dev/null || return 0
    if dc=$(timeout 2 crmadmin --dc_lookup); then
      [[ $(timeout 2 crmadmin --status="${dc##* }" 2>&1) != *S_IDLE* ]] || return 0
    elif [ $((SECONDS - began)) -ge 3 ]; then
      return 0
    fi
    sleep 0.2
  done
} 2>/dev/null </dev/null

op_stop() {
  local words
  if [ "$unit" = pacemaker ] && command -v crmadmin >/dev/null && systemctl -q is-active pacemaker; then
    while_connected await_first_probes || return
  fi
  read -r -a words <<<"$name"
  case ${words[0]-} in
  off | leave) stop_and_disable "$unit" "${words[@]:1}" ;; # older journals have "leave"
  kill) kill_corosync ;;
  *) stop_unit "$unit" ;;
  esac
}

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

kill_corosync() {
  if is_watchdog_armed || is_unit_up dlm; then
    fail 'cannot kill corosync, because a watchdog or dlm depends on it; power the node off instead'
    return
  fi

  note_dependents corosync
  systemctl stop --no-block corosync # first, so that systemd restarts nothing
  kill_pacemaker 2>/dev/null
  systemctl kill -s KILL corosync-qdevice 2>/dev/null
  systemctl kill -s KILL corosync 2>/dev/null
  systemctl stop corosync || return
  systemctl reset-failed pacemaker corosync-qdevice corosync 2>/dev/null
  return 0
}

stop_and_disable() { # UNIT OTHER-UNIT...: stops the first one, and disables all
  local disabling_pid
  disable_units "$@" & # at the same time, because that takes a while too
  disabling_pid=$!
  stop_unit "$1" || return
  wait "$disabling_pid"
}

# change_boot VERB UNIT...: enables or disables units, and has systemd read all units again, but only once. On Debian,
# update-rc.d asks for that twice more for each unit. SYSTEMD_OFFLINE makes systemctl skip those requests, and the log
# level hides its note about each.
change_boot() {
  (
    umask 022 # systemctl makes the directories itself
    SYSTEMD_OFFLINE=1 SYSTEMD_LOG_LEVEL=warning exec systemctl -q --no-reload "$@"
  ) || return
  systemctl daemon-reload
}

op_enable() { # asks first, because enabling takes a while
  systemctl -q is-enabled "$unit" 2>/dev/null || change_boot enable "$unit"
}

op_disable() {
  disable_units "$unit"
}

disable_units() { # UNIT...
  local unit enabled=()
  for unit; do
    check_managed_unit "$unit" || return
    if [[ $(systemctl is-enabled "$unit" 2>/dev/null) == enabled* ]]; then
      enabled+=("$unit")
    fi
  done
  [ ${#enabled[@]} = 0 ] || change_boot disable "${enabled[@]}"
}

op_reset() {
  op_boot || return
  grep -q "^$unit " "$ENTRY/units" || return 0
  if was_active "$unit"; then
    ensure_running "$unit"
  else
    stop_unit "$unit"
  fi
}

op_boot() {
  local old_state verb
  old_state=$(sed -n "s/^$unit [^ ]* //p" "$ENTRY/units")
  case $old_state in
  enabled) verb=enable ;;
  disabled) verb=disable ;;
  *) return 0 ;;
  esac
  [ "$(systemctl is-enabled "$unit")" = "$old_state" ] || change_boot "$verb" "$unit"
}

op_again() { # the name is a step; pacemaker stops before corosync, and the executor starts it when the node has joined
  if [ -n "$name" ]; then
    grep -q " do $name$" "$ENTRY/log" || return 0
  fi
  stop_unit pacemaker || return
  stop_unit "$unit" || return
  start_unit "$unit"
}

op_revive() {
  was_active "$unit" || return 0
  ensure_running "$unit"
}

# ensure_running UNIT: does nothing without corosync, as on a node that was fenced. The end of the rollback reports that.
ensure_running() {
  if lacks_corosync "$1"; then
    return 0
  elif systemctl -q is-active "$1"; then
    start_dependents "$1" "${ENTRY##*/}" # a reboot may have started it without them
  else
    start_unit "$1"
  fi
}
