# The Ops for Proxmox VE's guests outside HA; internal/op/guests.go says what they do.
# Needs: guests.sh ha.sh json.sh pmxcfs.sh units.sh

MIGRATION_UNIT=clusterctl-migrate
MIGRATIONS=/run/clusterctl-migrate      # the state of that unit
DISPLACED=/var/lib/clusterctl/displaced # the guests that ran here before a drain, and have not been brought back

print_guest_file() { # GUEST: its path below the directory of its node
  case $1 in
  vm:*) echo "qemu-server/${1#*:}.conf" ;;
  *) echo "lxc/${1#*:}.conf" ;;
  esac
}

list_own_guests() { # those whose configuration is on this node
  local files
  files=$(timeout -s KILL 10 find /etc/pve/local/ -name '[0-9]*.conf') || fail "/etc/pve cannot be read (systemctl status pve-cluster)" ||
    return
  sed -n 's|.*/qemu-server/\([0-9]*\)\.conf$|vm:\1|p; s|.*/lxc/\([0-9]*\)\.conf$|ct:\1|p' <<<"$files"
}

list_paused_vms() { # qm list calls them running. A VM that does not answer counts as running
  ask_vm_states | decode_vm_states | awk '$2 ~ /^(paused|postmigrate|prelaunch)$/ { print $1 }'
}

print_lock() { # GUEST: the sections of snapshots do not count
  timeout -s KILL 10 sed -n '/^\[/q; s/^lock: *//p' "/etc/pve/local/$(print_guest_file "$1")"
}

is_listed() { # WORD LIST
  [[ " ${2//$'\n'/ } " == *" $1 "* ]]
}

keep_listed() { # WORDS LIST: prints the words that the list has
  local word
  for word in $1; do
    ! is_listed "$word" "$2" || echo "$word"
  done
}

drop_listed() { # WORDS LIST: prints the other words
  local word
  for word in $1; do
    is_listed "$word" "$2" || echo "$word"
  done
}

on_one_line() { # WORDS
  echo "${1//$'\n'/ }"
}

# wait_while COMMAND...: waits while the command prints what is going on. A step answers PENDING when that changes, and
# every few seconds. A rollback sends nothing again, so it keeps waiting.
wait_while() {
  local first now deadline=$((SECONDS + 5))
  [ "$phase" = 'do' ] || deadline=$((SECONDS + 1800))
  first=$("$@") || return 1
  now=$first
  while [ -n "$now" ]; do
    if [[ $phase == 'do' && ($now != "$first" || $SECONDS -ge $deadline) ]]; then
      echo "$now" >&2
      return "$PENDING"
    elif [ "$SECONDS" -ge "$deadline" ]; then
      fail "$now, after half an hour; undo again later"
      return
    fi
    sleep 0.5
    now=$("$@") || return 1
  done
}

# --- Before the guests leave ---

op_awaittasks() {
  while_connected wait_while describe_guest_task
}

# shellcheck disable=SC2154 # read_ha sets ha_node
describe_guest_task() { # prints a task that involves one of the nodes in $name
  local kind number target
  read_ha
  while read -r kind number target; do
    if is_listed "$ha_node" "$name" || is_listed "$target" "$name" || [[ $kind == *migrate && $target == - ]]; then
      echo "the task $kind ${number#-} is still running" | tr -s ' '
      return
    fi
  done < <(list_guest_tasks)
}

list_guests_outside_ha() { # those that run on this node
  local own
  own=$(list_own_guests) || return
  read_ha || fail "/etc/pve/ha cannot be read (systemctl status pve-cluster)" || return
  drop_listed "$(keep_listed "$(list_running_guests)" "$own")" "$(list_ha_guests '[a-z_]+')"
}

op_noteguests() {
  local guests
  guests=$(list_guests_outside_ha) || return 1
  guests=$(drop_listed "$guests" "$(list_paused_vms)")
  [ -n "$guests" ] || return 0
  add_lines "$ENTRY/guests" "$guests" || return 1
  guests=$(drop_listed "$guests" "$name")
  [ -z "$guests" ] || add_lines "$DISPLACED" "$guests" || return 1
}

add_lines() { # FILE LINES
  write_lines "$1" "$(sort -u - <(cat "$1" 2>/dev/null) <<<"$2")"
}

op_onlyguests() {
  local guests
  guests=$(list_guests_outside_ha) || return 1
  guests=$(drop_listed "$guests" "$name")
  [ -z "$guests" ] || fail "the plan did not say that this is shut down, and it runs there now: $(on_one_line "$guests")" || return
  write_lines "$ENTRY/last-guests" "running: $(on_one_line "$(list_running_guests)")" || return 1 # for check_guests_unchanged
}

op_stopguests() {
  local guests output
  guests=$(keep_listed "$name" "$(list_running_guests)")
  [ -n "$guests" ] || return 0
  output=$(run_on_guests stopall "$guests")
  guests=$(keep_listed "$name" "$(list_running_guests)")
  [ -z "$guests" ] || fail "this has not shut down: $(on_one_line "$guests")"$'\n'"$output"
}

run_on_guests() { # startall|stopall GUESTS OPTION...: Proxmox VE keeps to their order. Prints the end of its output
  pvesh --nooutput create "/nodes/localhost/$1" --vms "$(cut -d : -f 2 <<<"$2" | paste -s -d ,)" "${@:3}" 2>&1 </dev/null 8<&- 9<&- |
    tail -n 8
}

# --- Migrations ---

# op_migrate: starts the unit, and reads its result when it has ended. The file "step" says for whom the unit works.
op_migrate() {
  local moves own_step="${ENTRY##*/} $phase $step"
  if [ "$(cat "$MIGRATIONS/step" 2>/dev/null)" != "$own_step" ]; then
    if is_unit_up "$MIGRATION_UNIT"; then
      : >"$MIGRATIONS/stop"
      while_connected wait_while describe_migrations || return
    fi
    moves=$(list_due_moves) || return 1
    [ -n "$moves" ] || return 0
    start_migrations "$moves" || return 1
    echo "$own_step" >"$MIGRATIONS/step"
  fi
  while_connected wait_while describe_migrations || return
  rm -f "$MIGRATIONS/step" # the next attempt begins anew
  report_migrations
}

list_due_moves() { # prints the words GUEST=NODE of $name whose guest is still here
  local move own running
  [[ $name == *=* ]] || return 0
  own=$(list_own_guests) || return
  is_listed stopped "$name" || own=$(keep_listed "$own" "$(list_running_guests)")
  running=$(timeout -s KILL 10 cat /etc/pve/.members | decode_pve_members | awk '$2 == 1 { print $1 }')
  for move in $name; do
    # A rollback goes on without a node that is down. That node remembers its guests.
    [[ $phase == 'do' ]] || is_listed "${move#*=}" "$running" || continue
    ! is_listed "${move%=*}" "$own" || echo "$move"
  done
}

start_migrations() { # MOVES
  rm -rf "$MIGRATIONS" && mkdir "$MIGRATIONS" || return
  {
    declare -p MIGRATIONS name n phase
    declare -f
    echo 'run_migrations "$@"'
  } >"$MIGRATIONS/run.sh" || return
  echo "$1" >"$MIGRATIONS/moves" || return
  systemd-run --quiet --collect --unit="$MIGRATION_UNIT" --description='clusterctl migrates guests' -p KillMode=process \
    /bin/bash "$MIGRATIONS/run.sh" "$1"
}

run_migrations() { # MOVES: the main process of the unit. A failure ends a step, but a rollback moves all that it can
  local move
  for move in $1; do
    while [ "$(jobs -pr | wc -l)" -ge "$n" ]; do
      wait -n
    done
    [ ! -e "$MIGRATIONS/stop" ] || break
    echo "$move" >>"$MIGRATIONS/begun"
    migrate_guest "${move%=*}" "${move#*=}" &
  done
  wait
}

migrate_guest() { # GUEST NODE
  local command=(qm migrate "${1#*:}" "$2" --online) running
  while [[ -n $(print_lock "$1") && $(list_guest_tasks) == *vzdump* && ! -e $MIGRATIONS/stop ]]; do
    sleep 2
  done
  if [[ $1 == ct:* ]]; then
    command=(pct migrate "${1#*:}" "$2" --restart)
  elif is_listed disks "$name"; then
    command+=(--with-local-disks)
  fi
  running=$(list_running_guests)
  "${command[@]}" >"$MIGRATIONS/$1.log" 2>&1 </dev/null || : >"$MIGRATIONS/$1.troubled"
  if is_listed "$1" "$(list_own_guests)"; then
    [ "$phase" != 'do' ] || : >"$MIGRATIONS/stop"
    # A migration that fails early has shut its container down, and does not start it again.
    if [[ $1 == ct:* ]] && is_listed "$1" "$running" && ! is_listed "$1" "$(list_running_guests)"; then
      pct start "${1#*:}" >>"$MIGRATIONS/$1.log" 2>&1 </dev/null
    fi
  fi
  : >"$MIGRATIONS/$1.ended"
}

describe_migrations() { # prints the latest one that is under way, as long as the unit runs
  local move number=0 text='the migrations begin'
  is_unit_up "$MIGRATION_UNIT" || return 0
  if [ -e "$MIGRATIONS/begun" ]; then
    text='the migrations end'
    while read -r move; do
      number=$((number + 1))
      [ -e "$MIGRATIONS/${move%=*}.ended" ] || text="${move%=*} migrates to ${move#*=} ($number of $(wc -l <"$MIGRATIONS/moves"))"
    done <"$MIGRATIONS/begun"
  fi
  echo "$text"
}

report_migrations() { # goes by where each guest is. The next step checks that it runs there
  local move guest own status=0 left=''
  own=$(list_own_guests) || return 1
  while read -r move; do
    guest=${move%=*}
    if ! is_listed "$guest" "$own"; then
      [ ! -e "$MIGRATIONS/$guest.troubled" ] || warn "$guest has moved to ${move#*=}, with problems:"$'\n'"$(print_reason "$guest")"
    elif [ -e "$MIGRATIONS/$guest.log" ]; then
      fail "$guest has not migrated to ${move#*=}:"$'\n'"$(print_reason "$guest")" || status=1
    else
      left+=" $guest"
    fi
  done <"$MIGRATIONS/moves"
  [[ $status != 0 || -z $left ]] || fail "the migrations were stopped before:$left" || status=1
  return "$status"
}

print_reason() { # GUEST: the last line of the log says only "migration aborted"
  local log=$MIGRATIONS/$1.log
  { grep -E "ERROR|can't|cannot| \[[^]]+\] " "$log" || grep . "$log"; } | sed -E 's/^[0-9-]{10} [0-9:]{8} //' | tail -n 8
}

# --- After they have arrived ---

op_runguests() {
  run_guests "$name"
}

op_reviveguests() {
  local record=$ENTRY/guests guests own left
  ! is_listed any "$name" || record=$DISPLACED
  guests=$(cat "$record" 2>/dev/null)
  [ -n "$guests" ] || return 0
  run_guests "$guests" || return
  own=$(list_own_guests) || return 1
  left=$(drop_listed "$guests" "$own")
  [ "$record" != "$DISPLACED" ] || left=$(keep_listed "$left" "$name")
  [ -z "$left" ] || warn "this has not returned: $(on_one_line "$left"); clusterctl undrain brings it back"
  guests=$(drop_listed "$guests" "$left")
  left=$(drop_listed "$(cat "$DISPLACED" 2>/dev/null)" "$guests")
  if [ -n "$left" ]; then
    write_lines "$DISPLACED" "$left" || return 1
  else
    rm -f "$DISPLACED"
  fi
  rm -f "$ENTRY/guests"
  sync "$JOURNAL" "$ENTRY"
}

run_guests() { # GUESTS: makes those of them run that are on this node
  local guests own guest down output=''
  own=$(list_own_guests) || return 1
  guests=$(keep_listed "$1" "$own")
  [ -n "$guests" ] || return 0
  op_writable || return 1
  while_connected wait_while describe_start_at_boot || return
  for guest in $guests; do
    clear_migration_lock "$guest" || return 1
  done
  for guest in $(keep_listed "$guests" "$(list_paused_vms)"); do
    output+=$(qm resume "${guest#*:}" 2>&1 </dev/null)
  done
  down=$(drop_listed "$guests" "$(list_running_guests)")
  [ -z "$down" ] || output+=$(run_on_guests startall "$down" --force 1)
  down=$(drop_listed "$guests" "$(drop_listed "$(list_running_guests)" "$(list_paused_vms)")")
  [ -z "$down" ] || fail "this ran before, and does not run now: $(on_one_line "$down")"$'\n'"$output"
}

describe_start_at_boot() {
  [ "$(systemctl is-active pve-guests)" != activating ] || echo "Proxmox VE is still starting the guests that have onboot"
}

# clear_migration_lock GUEST: for the lock that a migration leaves if its node dies. One that is about to end gets a minute.
clear_migration_lock() {
  local program=qm deadline=$((SECONDS + 60))
  while [ "$(print_lock "$1")" = migrate ]; do
    [[ $(list_guest_tasks) != *"migrate ${1#*:} "* ]] || return 0 # it is leaving
    if [ "$SECONDS" -ge "$deadline" ]; then
      [[ $1 == vm:* ]] || program=pct
      "$program" unlock "${1#*:}" >&2 </dev/null
      return
    fi
    sleep 1
  done
}
