# Starts and stops systemd units. unit_ops.sh has the Ops, and the stop of Pacemaker and corosync.
# Needs: dependents.sh pmxcfs_database.sh requirements.sh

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
  if [ "$unit" = corosync ] && ! is_unit_up corosync && ! save_pmxcfs_database "${ENTRY##*/}"; then
    [ "${phase-}" != 'do' ] || return 1 # a rollback has to try in any case
  fi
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

# save_pmxcfs_database ID: once corosync runs, the database of another node may replace this one. The last ten copies are kept.
# They lie beside the other copies, in which a node that leaves deletes the cluster's secrets.
save_pmxcfs_database() {
  local directory=/var/lib/pve-cluster/backup error
  local prefix=$directory/clusterctl-before-start-
  local copy=$prefix$1
  if [[ ! -s /var/lib/pve-cluster/config.db || -e $copy ]]; then
    return 0
  fi
  rm -rf "$prefix"*.tmp
  if ! error=$({ install -d -m 0700 "$directory" "$copy.tmp" && snapshot_pmxcfs_database "$copy.tmp"; } 2>&1); then
    rm -rf "$copy.tmp"
    fail "cannot copy the pmxcfs database to $directory: ${error##*$'\n'}"
    return
  fi
  sync "$copy.tmp"/* "$copy.tmp" && mv "$copy.tmp" "$copy" && sync "$directory" || return
  printf '%s\0' "$prefix"* | head -z -n -10 | xargs -0 rm -rf # the ids of operations begin with their time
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

stop_plain_unit() { # UNIT
  is_unit_up "$1" || return 0
  note_dependents "$1"
  systemctl stop "$1"
}
