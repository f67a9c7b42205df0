# The Ops that migrate guests or shut them down. A unit does the work, with one job for each guest: GUEST=NODE, or GUEST for a shutdown.
# Needs: guest_receipts.sh guest_state.sh guests.sh json.sh units.sh updates.sh

MIGRATION_UNIT=clusterctl-migrate
MIGRATIONS=/run/clusterctl-migrate # the state of that unit

op_migrate() {
  follow_jobs list_due_moves
}

op_stopguests() {
  n=8 follow_jobs list_due_shutdowns # as many at a time as pve-guests.service takes at most
}

# follow_jobs LISTER: starts the unit, and reads its result when it has ended. The file "step" says for whom the unit works.
follow_jobs() {
  local due own_step="${ENTRY##*/} $phase $step"
  if [ "$(cat "$MIGRATIONS/step" 2>/dev/null)" != "$own_step" ]; then
    if is_unit_up "$MIGRATION_UNIT"; then
      : >"$MIGRATIONS/stop"
      while_connected wait_while describe_jobs || return
    fi
    due=$("$1") || return 1
    [ -n "$due" ] || return 0
    remember_guests "$due" || return 1
    start_jobs "$due" || return 1
    echo "$own_step" >"$MIGRATIONS/step"
  fi
  while_connected wait_while describe_jobs || return
  rm -f "$MIGRATIONS/step" # the next attempt begins anew
  report_jobs
}

list_due_moves() { # prints the words GUEST=NODE of $name whose guest is still here. Stopped guests return first
  local move own running healthy='' last=''
  [[ $name == *=* ]] || return 0
  own=$(list_own_guests) || return
  running=$(timeout -s KILL 10 cat /etc/pve/.members | decode_pve_members | awk '$2 == 1 { print $1 }')
  ! is_listed back "$name" || healthy=$(list_running_guests)
  for move in $name; do
    # A rollback goes on without a node that is down. That node remembers its guests.
    [[ $phase == 'do' ]] || is_listed "${move#*=}" "$running" || continue
    is_listed "${move%=*}" "$own" || continue
    if is_listed "${move%=*}" "$healthy"; then
      last+=$move$'\n'
    else
      echo "$move"
    fi
  done
  printf %s "$last"
}

list_due_shutdowns() { # in the reverse order of their start
  local guest
  ! is_listed for-reboot "$name" || needs_reboot || return 0
  reclaim_slow_guests || return
  for guest in $(keep_listed "$name" "$(list_running_guests)"); do
    echo "$(print_start_order "$guest") $guest"
  done | sort -rn | cut -d ' ' -f 2
}

# reclaim_slow_guests: whoever has stopped a guest for which the run has paused has done so for clusterctl.
reclaim_slow_guests() {
  local guest
  for guest in $(list_guests_in "$ENTRY/slow"); do
    read_nodes && read_guest "$guest" || return
    if [[ $receipt_state == shutdown && $(find_change "$guest") == 'halted stopped' ]]; then
      write_receipt "$guest" "$own_id" due "$receipt_homes" || return
    fi
  done
  rm -f "$ENTRY/slow"
}

print_start_order() { # GUEST: one without an order starts last
  print_setting "$1" startup | grep -oP '(^|,)(order=)?\K\d+' || echo 9999999999
}

# remember_guests JOBS: lists the guests that may get a receipt. One that is passed on for another node is remembered only until
# the operation ends.
remember_guests() {
  local job visitors guests=receipts
  [[ $1 != *=* ]] || is_listed away "$name" || return 0
  visitors=$(cat "$ENTRY/visitors" 2>/dev/null)
  [ -z "$visitors" ] || read_nodes || return
  for job in $1; do
    if is_listed "${job%=*}" "$visitors"; then
      read_guest "${job%=*}" || return
      claim_guest "${job%=*}"
      [ "${receipt_homes%%,*}" = "$own_id" ] || continue
    fi
    guests+=$'\n'${job%=*}
  done
  [ ! -e "$ENTRY/guests" ] || return 0 # op_noteguests has listed them
  add_lines "$ENTRY/taken" "$(cut -d = -f 1 <<<"$1")" || return
  [ "$guests" = receipts ] || add_lines "$DISPLACED" "$guests"
}

start_jobs() { # JOBS
  local planned_at
  planned_at=$(stat -c %Y "$ENTRY/op.json") || return
  rm -rf "$MIGRATIONS" && mkdir "$MIGRATIONS" || return
  {
    declare -p LC_ALL MIGRATIONS RECEIPTS name n phase planned_at
    declare -f
    echo 'run_jobs "$@"'
  } >"$MIGRATIONS/run.sh" || return
  echo "$1" >"$MIGRATIONS/moves" || return
  systemd-run --quiet --collect --unit="$MIGRATION_UNIT" --description='clusterctl migrates or shuts down guests' -p KillMode=process \
    /bin/bash "$MIGRATIONS/run.sh" "$1"
}

run_jobs() { # JOBS: the main process of the unit. A failure ends a drain, but all guests return that can
  local job order last_order=''
  for job in $1; do
    if [[ $job != *=* ]]; then
      order=$(print_start_order "$job")
      [ "$order" = "$last_order" ] || wait
      last_order=$order
    fi
    while [ "$(jobs -pr | wc -l)" -ge "$n" ]; do
      wait -n
    done
    [ ! -e "$MIGRATIONS/stop" ] || break
    echo "$job" >>"$MIGRATIONS/begun"
    run_job "$job" &
  done
  wait
}

# run_job JOB: the guest's owner goes first. If one of the owner's tasks gets in the way, the job begins anew.
run_job() {
  local guest=${1%=*} work=shut_down_guest began
  [[ $1 != *=* ]] || work=migrate_guest
  for _ in 1 2 3 4 5; do
    while is_guest_busy "$guest" && [ ! -e "$MIGRATIONS/stop" ]; do
      sleep 1
    done
    [ ! -e "$MIGRATIONS/stop" ] || break
    began=$(date +%s)
    if { check_tasks_readable && read_nodes && read_guest "$guest" &&
      "$work" "$guest" "${1#*=}"; } >"$MIGRATIONS/$guest.log" 2>&1 </dev/null; then
      : >"$MIGRATIONS/$guest.done"
      break
    fi
    was_disturbed "$guest" "$began" || break
  done
  [[ -e $MIGRATIONS/$guest.done || $phase != 'do' ]] || is_listed back "$name" || : >"$MIGRATIONS/stop"
  : >"$MIGRATIONS/$guest.ended"
}

was_disturbed() { # GUEST SINCE
  is_guest_busy "$1" || ! is_listed "$1" "$(list_own_guests)" || list_tasks_since "$1" "$2" | grep -qE '(stop|shutdown|reboot) ok'
}

leave_guest() { # GUEST REASON
  echo "$1 was skipped: $2" >"$MIGRATIONS/$1.note"
}

leave_stopped_guest() { # GUEST
  local reason='it is no longer running'
  [ "$(print_setting "$1" onboot)" != 1 ] || reason+='; onboot is set, so Proxmox VE will start it when the node boots'
  leave_guest "$1" "$reason"
}

# shellcheck disable=SC2154 # read_ha sets ha_node
is_ours_to_handle() { # GUEST
  if [ "$guest_node" != "$ha_node" ]; then
    leave_guest "$1" 'it was moved or destroyed outside this operation'
  elif ha_shows guest "$1"; then
    leave_guest "$1" 'it is now managed by HA'
  elif ! is_listed back "$name" && is_newer_than_plan "$1"; then
    leave_guest "$1" 'its ID now belongs to another guest'
  else
    return 0
  fi
  return 1
}

is_newer_than_plan() { # GUEST
  list_tasks_since "$1" $((planned_at + 1)) | grep -qE '(destroy|create|restore) ok' ||
    [[ $(print_setting "$1" meta | grep -oP '\bctime=\K[1-9]\d*') -gt $planned_at ]]
}

shut_down_guest() { # GUEST
  local program=qm
  is_ours_to_handle "$1" || return 0
  case $(print_guest_state "$1") in
  stopped)
    leave_stopped_guest "$1"
    return
    ;;
  paused) fail 'the guest is paused' || return ;;
  esac
  claim_guest "$1"
  write_receipt "$1" "$own_id" shutdown "$receipt_homes" || return
  [[ $1 == vm:* ]] || program=pct
  "$program" shutdown "${1#*:}" --forceStop 0 --timeout "$(print_guest_timeout "$1")" && return
  read_guest "$1" || return
  # Without a task of ours, the next one would be taken for it.
  [[ $(list_tasks_since "$1" "$receipt_since") == *shutdown* ]] || write_receipt "$1" "$own_id" running "$receipt_homes"
  [ "$(print_guest_state "$1")" = stopped ]
}

migrate_guest() { # GUEST NODE
  local change state
  is_ours_to_handle "$1" || return 0
  check_no_newer_data "$1" "$2" || return
  state=$(print_guest_state "$1")
  if is_listed back "$name"; then
    is_wanted_by "$(print_node_id "$2")" || return 0
    change=$(print_change "$1")
    [ -n "$change" ] || change=$(print_missing_replica "$1" "$2") || fail 'cannot read /etc/pve/replication.cfg' || return
    if [ -n "$change" ]; then
      leave_guest "$1" "$change"
      drop_receipt "$1"
      return
    fi
  else
    claim_guest "$1"
    if [ "$state" = stopped ] && ! is_owed_a_start && ! is_listed stopped "$name"; then
      leave_stopped_guest "$1"
      return
    elif ! is_listed away "$name"; then # a journal of release 1.0.0
      call_migrate "$1" "$2"
      return
    fi
    change=$(print_missing_replica "$1" "$2") || fail 'cannot read /etc/pve/replication.cfg' || return
    [ -z "$change" ] || fail "$change" || return # the job is newer than the plan
  fi
  migrate_with_receipt "$1" "$2" "$state"
}

check_no_newer_data() { # GUEST NODE: a migration runs even a disabled replication job, which overwrites the node's disks
  local record
  record=$(list_records_with_datasets "$(print_node_id "$2")" "$1") || return
  [ -z "$record" ] || fail "the migration would overwrite the data that $1 left on $2 when that node failed; run clusterctl undrain $2 first"
}

# shellcheck disable=SC2016 # awk, not shell
print_missing_replica() { # GUEST NODE: says so if the guest has replication jobs, and none of them involves the node
  timeout -s KILL 10 find /etc/pve/ -maxdepth 1 -name replication.cfg -exec awk -v job="^${1#*:}-" -v node="$2" '
    /^[a-z]+:/ { is_own = $2 ~ job; jobs += is_own }
    is_own && $1 == "remove_job" { jobs-- }
    is_own && ($1 == "target" || $1 == "source") && $2 == node { found = 1 }
    END { if (jobs && !found) print "the guest is replicated, but not to " node }' {} +
}

migrate_with_receipt() { # GUEST NODE STATE
  local meanwhile=$3 after=$3 homes=$receipt_homes
  if [ "$3" = running ]; then
    meanwhile=due
  elif is_owed_a_start; then
    meanwhile=due after=due
  fi
  write_receipt "$1" "$own_id,$(print_node_id "$2")" "$meanwhile" "$homes" || return
  if call_migrate "$1" "$2"; then
    write_receipt "$1" "$(print_node_id "$2")" "$after" "$homes"
  elif ! grep -qE 'starting migration of|shutdown CT' "$MIGRATIONS/$1.log"; then # it has not touched the guest
    write_receipt "$1" "$own_id" "$after" "$homes"
    return 1
  else
    settle_failed_migration "$1" "$2" "$after"
  fi
}

settle_failed_migration() { # GUEST NODE STATE: succeeds if the guest has moved all the same. The next step checks that it runs there
  read_guest "$1" || return
  if [ "$guest_node" = "$2" ]; then
    echo "$1 was migrated to $2 with errors:"$'\n'"$(print_reason "$1")" >"$MIGRATIONS/$1.note"
    return
  fi
  if [[ $1 == vm:* ]]; then
    [ "$(print_guest_state "$1")" = paused ] || write_receipt "$1" "$own_id" "$3" "$receipt_homes"
  elif [[ $3 == running && $(print_guest_state "$1") == stopped && -z $(print_change "$1") ]]; then
    # A migration that fails early has shut its container down, and does not start it again.
    pct start "${1#*:}" && write_receipt "$1" "$own_id" running "$receipt_homes"
  fi
  return 1
}

call_migrate() { # GUEST NODE
  local options=(--online)
  if [[ $1 == ct:* ]]; then
    pct migrate "${1#*:}" "$2" --restart --timeout "$(print_guest_timeout "$1")"
    return
  fi
  ! is_listed disks "$name" || options+=(--with-local-disks)
  ! can_move_connections "$2" || options+=(--with-conntrack-state)
  qm migrate "${1#*:}" "$2" "${options[@]}"
}

# can_move_connections NODE: both nodes need the helper of qemu-server 9.0.10. It moves the connections that the firewall
# has marked, so without the firewall the other node is not asked, which takes seconds.
# shellcheck disable=SC2016 # Perl, not shell
can_move_connections() {
  [ -f /usr/libexec/qemu-server/dbus-vmstate ] || return
  grep -sqiE '^\s*enable:\s*[1-9]' /etc/pve/firewall/cluster.fw || return
  [ ! -e "$MIGRATIONS/$1.conntrack" ] || return 0
  timeout 60 pvesh get "/nodes/$1/capabilities/qemu/migration" --output-format json 2>/dev/null |
    json_rows '[$_->{"has-dbus-vmstate"}]' | grep -qx 1 || return
  : >"$MIGRATIONS/$1.conntrack"
}

describe_jobs() { # prints the latest one that is under way, as long as the unit runs
  local job action number=0 text='starting'
  is_unit_up "$MIGRATION_UNIT" || return 0
  if [ -e "$MIGRATIONS/begun" ]; then
    text='finishing'
    while read -r job; do
      number=$((number + 1)) action='is shutting down'
      [[ $job != *=* ]] || action="is migrating to ${job#*=}"
      [ -e "$MIGRATIONS/${job%=*}.ended" ] || text="${job%=*} $action ($number of $(wc -l <"$MIGRATIONS/moves"))"
    done <"$MIGRATIONS/begun"
  fi
  echo "$text"
}

report_jobs() {
  local job guest own status=0 left=''
  own=$(list_own_guests) || return 1
  while read -r job; do
    guest=${job%=*}
    if [ -e "$MIGRATIONS/$guest.done" ] || ! is_listed "$guest" "$own"; then
      [ ! -e "$MIGRATIONS/$guest.note" ] || warn "$(<"$MIGRATIONS/$guest.note")"
    elif [ ! -e "$MIGRATIONS/$guest.log" ]; then
      left+=" $guest"
    elif [[ $job == *=* ]]; then
      fail "failed to migrate $guest to ${job#*=}:"$'\n'"$(print_reason "$guest")" || status=1
    else
      add_lines "$ENTRY/slow" "$guest"
      fail "$guest did not shut down (timeout $(print_guest_timeout "$guest")s) and was not forced off:"$'\n'"$(print_reason "$guest")" ||
        status=1
    fi
  done <"$MIGRATIONS/moves"
  [[ $status != 0 || -z $left ]] || fail "stopped before these guests were processed:$left" || status=1
  return "$status"
}

# print_reason GUEST: the last line of the log says only "migration aborted". If the copy of a disk has failed, the errors
# only name the command. What the target has answered comes before them, without a mark.
print_reason() {
  local log=$MIGRATIONS/$1.log errors="ERROR|can't|cannot| \[[^]]+\] "
  {
    grep -vE 'records (in|out)$|bytes .*copied' "$log" | grep -m 1 -B 6 'ERROR: storage migration' | grep -vE "$errors"
    { grep -E "$errors" "$log" || grep . "$log"; } | tail -n 8
  } | sed -E 's/^[0-9-]{10} [0-9:]{8} //'
}
