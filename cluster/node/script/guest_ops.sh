# The Ops for Proxmox VE's guests outside HA, except those of guest_jobs.sh and guest_homes.sh; see cluster/node/op/guests.go.
# Needs: guest_receipts.sh guest_state.sh guests.sh ha.sh onboot.sh pve.sh updates.sh

# --- Before the guests leave ---

op_awaittasks() {
  while_connected wait_while describe_guest_task
}

# describe_guest_task: prints a task that involves one of the nodes in $name; if $n is 1, only a migration.
# shellcheck disable=SC2154 # read_nodes sets ha_node
describe_guest_task() {
  local tasks kind number target is_involved=false
  tasks=$(list_guest_tasks) || return
  [ -n "$tasks" ] || return 0
  # A host that is not found in the nodelist may be any node.
  if ! read_nodes 2>/dev/null || is_listed "$ha_node" "$name"; then
    is_involved=true
  fi
  while read -r kind number target; do
    [[ $n != 1 || $kind == *migrate* ]] || continue
    [ "$kind" != startall ] || is_pve_writable || continue # it waits for quorum
    if "$is_involved" || is_listed "$target" "$name" || [[ $kind == *migrate* && $target == - ]]; then
      echo "task $kind ${number#-} is still running" | tr -s ' '
      return
    fi
  done <<<"$tasks"
}

list_guests_outside_ha() { # those that run on this node
  local own
  own=$(list_own_guests) || return
  read_ha || fail "cannot read /etc/pve/ha (see systemctl status pve-cluster)" || return
  drop_listed "$(keep_listed "$(list_running_guests)" "$own")" "$(list_ha_guests '[a-z_]+')"
}

op_noteguests() { # for journals of release 1.0.0
  local guests
  guests=$(list_guests_outside_ha) || return 1
  guests=$(drop_listed "$guests" "$(list_paused_vms)")
  [ -n "$guests" ] || return 0
  add_lines "$ENTRY/guests" "$guests" || return 1
  guests=$(drop_listed "$guests" "$name")
  [ -z "$guests" ] || add_lines "$DISPLACED" "$guests" || return 1
}

op_adoptguests() {
  [ -z "$name" ] || write_lines "$ENTRY/visitors" "$name" || return 1
  adopt_displaced
}

op_onlyguests() {
  local guests running allowed=$name
  if is_listed for-reboot "$name" && needs_reboot; then
    allowed=''
  fi
  running=$(list_running_guests)
  guests=$(list_guests_outside_ha) || return 1
  guests=$(drop_listed "$guests" "$allowed")
  [ -z "$guests" ] || fail "guests were started on this node or moved to it after the plan was made: $(on_one_line "$guests")" || return
  running=$(keep_listed "$running" "$allowed $(list_ha_guests_here)")
  write_lines "$ENTRY/last-guests" "running: $(on_one_line "$running")" || return 1 # for check_guests_unchanged
}

op_nonewguests() { # op_vacant looks after the guests of HA
  local guests
  guests=$(list_own_guests) || return 1
  guests=$(drop_listed "$guests" "$name $(list_ha_guests_here)")
  [ -z "$guests" ] || fail "guests added to this node after the plan was made would be stranded: $(on_one_line "$guests")" || return
}

list_ha_guests_here() {
  read_ha && list_ha_guests '[a-z_]+'
}

# --- After they have arrived ---

op_runguests() {
  local down
  run_guests "$name" || return
  is_listed all "$name" || return 0
  down=$(drop_listed "$name" "all $(list_running_guests)")
  [ -z "$down" ] || fail "these guests were changed outside this operation, and are not running on this node: $(on_one_line "$down")"
}

# op_startguests: before a resume, the admin may have turned onboot off, for example because the guest runs elsewhere by now.
op_startguests() {
  local own guest onboot wanted='' down output
  op_writable && own=$(list_own_guests) || return 1
  for guest in $(keep_listed "$name" "$own"); do
    onboot=$(list_onboot_files /etc/pve/local/*/"${guest#*:}.conf") || return
    [ -z "$onboot" ] || wanted+=" $guest"
  done
  down=$(drop_listed "$wanted" "$(list_running_guests)")
  [ -n "$down" ] || return 0
  output=$(start_guests "$down")
  down=$(drop_listed "$down" "$(list_running_guests)")
  [ -z "$down" ] || fail "these guests failed to start: $(on_one_line "$down")"$'\n'"$output"
}

# op_aliveguests: a crash looks like a shutdown from inside, so the guest is not started, and the admin is told once.
op_aliveguests() {
  local guest own down dead=''
  own=$(list_own_guests) || return 1
  down=$(drop_listed "$(keep_listed "$name" "$own")" "$(list_running_guests) $(list_guests_in "$ENTRY/dead")")
  for guest in $down; do
    read_nodes && read_guest "$guest" || return 1
    [[ $receipt_state == running && $(find_change "$guest") == differs* ]] || continue
    list_tasks_since "$guest" "$receipt_since" | grep -qE 'stop|shutdown|suspend|reboot' && continue
    add_lines "$ENTRY/dead" "$guest" || return 1
    dead+=" $guest"
  done
  [ -z "$dead" ] || fail "these guests crashed or shut themselves down after migration:$dead"
}

op_reviveguests() {
  local guest guests left=''
  if is_listed any "$name"; then
    adopt_displaced || return
    guests=$(list_guests_in "$DISPLACED")
  elif [ -e "$ENTRY/guests" ]; then # of op_noteguests
    op_writable && read_nodes && adopt_guests "$ENTRY/guests" || return 1
    guests=$(list_guests_in "$ENTRY/guests")
  else
    adopt_latecomers || return 1
    guests=$(list_guests_in "$ENTRY/taken")
  fi
  [ -n "$guests" ] || return 0
  op_writable || return 1
  run_guests "$guests" || return
  read_nodes || return 1
  for guest in $guests; do
    read_guest "$guest" || return 1
    if ! is_wanted_by "$own_id"; then
      [ -z "$receipt_state" ] || warn "$guest was skipped: it now belongs to another node"
    elif leave_if_changed "$guest"; then
      continue
    elif [ "$guest_node" = "$ha_node" ]; then
      release_guest "$guest" || return 1
    else
      left+=" $guest"
    fi
  done
  [ -z "$left" ] || leave_undone "these guests were not migrated back:$left; use clusterctl undrain to bring them back"
  forget_guests "$(drop_listed "$guests" "$left")"
}

# adopt_latecomers: writes receipts for guests that were started after the last look of op_reboot, and went down with the machine.
adopt_latecomers() {
  local looked booted own guest
  looked=$(stat -c %Y "$ENTRY/boot" 2>/dev/null) || return 0
  booted=$(date +%s -d "$(TZ=UTC systemctl show --value -p UserspaceTimestamp)") || return
  [ "$booted" -ge "$looked" ] || return 0
  op_writable && own=$(list_own_guests) && read_nodes || return
  for guest in $(drop_listed "$own" "$(list_running_guests)"); do
    [[ $(list_tasks_since "$guest" $((looked - 1))) == *'start ok'* && -z $(list_tasks_since "$guest" "$booted") ]] || continue
    add_lines "$ENTRY/taken" "$guest" && read_guest "$guest" && write_receipt "$guest" "$own_id" due "$own_id" || return
    warn "$guest was started while the node was shutting down, and will be started again"
  done
}

leave_if_changed() { # GUEST: follows read_guest, and fails if the guest is as clusterctl has left it
  local change
  change=$(print_change "$1")
  [ -n "$change" ] || return 1
  warn "$1 was skipped: $change"
  drop_receipt "$1"
  return 0
}

forget_guests() { # GUESTS
  local left
  left=$(drop_listed "$(cat "$DISPLACED" 2>/dev/null)" "$1")
  if [[ $left == *:* ]]; then
    write_lines "$DISPLACED" "$left" || return 1
  else
    rm -f "$DISPLACED"
  fi
  rm -f "$ENTRY/guests" "$ENTRY/taken"
  sync "$JOURNAL" "$ENTRY"
}

list_owed_guests() { # GUESTS: prints those on this node that clusterctl has to make run
  local guest own
  own=$(list_own_guests) && read_nodes || return
  for guest in $(keep_listed "$1" "$own"); do
    read_guest "$guest" || return
    if is_owed_a_start && [ -z "$(print_change "$guest")" ]; then
      echo "$guest"
    fi
  done
}

run_guests() { # GUESTS: unlocks, resumes or starts those of them that are down because of clusterctl
  local guests guest down output=''
  [ -n "$1" ] || return 0
  op_writable || return 1
  guests=$(list_owed_guests "$1") || return 1
  [ -n "$guests" ] || return 0
  while_connected wait_while describe_start_at_boot || return
  while_connected wait_while describe_task_of "$guests" || return
  for guest in $guests; do
    clear_migration_lock "$guest" || return 1
  done
  guests=$(list_owed_guests "$guests") || return 1
  for guest in $(keep_listed "$guests" "$(list_paused_vms)"); do
    output+=$(qm resume "${guest#*:}" 2>&1 </dev/null)
  done
  down=$(drop_listed "$guests" "$(list_running_guests)")
  [ -z "$down" ] || output+=$(start_guests "$down")
  guests=$(list_owed_guests "$guests") && read_nodes || return 1
  down=''
  for guest in $guests; do
    if [ "$(print_guest_state "$guest")" = running ]; then
      note_running "$guest" || return 1
    else
      down+=" $guest"
    fi
  done
  [ -z "$down" ] || fail "these guests were running before but are not running now:$down"$'\n'"$output"
}

start_guests() { # GUESTS: Proxmox VE keeps to their order. Prints the end of its output
  pvesh --nooutput create /nodes/localhost/startall --force 1 --vms "$(cut -d : -f 2 <<<"$1" | paste -s -d ,)" 2>&1 </dev/null 8<&- 9<&- |
    tail -n 8
}

note_running() { # GUEST
  read_guest "$1" || return
  if [[ ($receipt_state == shutdown || $1 == ct:* && $receipt_places == "$own_id",*) &&
    $(list_tasks_since "$1" "$receipt_since") != *start* ]]; then
    warn "$1 is still running after a shutdown request; if it stops later, start it manually"
  fi
  write_receipt "$1" "$own_id" running "$receipt_homes"
}

describe_task_of() { # GUESTS: only tasks of those that are down are in the way
  local guest
  check_tasks_readable || return
  for guest in $(drop_listed "$1" "$(list_running_guests)"); do
    if is_guest_busy "$guest"; then
      echo "a task is still running for $guest"
      return
    fi
  done
}

describe_start_at_boot() {
  [ "$(systemctl is-active pve-guests)" != activating ] || echo "Proxmox VE is still starting the onboot guests"
}

# clear_migration_lock GUEST: for the lock that a migration leaves if its node dies. One that is about to end gets a minute.
clear_migration_lock() {
  local tasks program=qm deadline=$((SECONDS + 60))
  while [ "$(print_setting "$1" lock)" = migrate ]; do
    tasks=$(list_guest_tasks) || return
    [[ $tasks != *"migrate ${1#*:} "* ]] || return 0 # it is leaving
    if [ "$SECONDS" -ge "$deadline" ]; then
      [[ $1 == vm:* ]] || program=pct
      "$program" unlock "${1#*:}" >&2 </dev/null
      return
    fi
    sleep 1
  done
}
