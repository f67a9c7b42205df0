# What the Ops ask about the guests of this node, and lists of guests.
# Needs: guests.sh json.sh

print_guest_file() { # GUEST: its path below the directory of its node
  case $1 in
  vm:*) echo "qemu-server/${1#*:}.conf" ;;
  *) echo "lxc/${1#*:}.conf" ;;
  esac
}

list_own_guests() { # those whose configuration is on this node
  local files
  files=$(timeout -s KILL 10 find /etc/pve/local/ -name '[0-9]*.conf') || fail "cannot read /etc/pve (see systemctl status pve-cluster)" ||
    return
  sed -n 's|.*/qemu-server/\([0-9]*\)\.conf$|vm:\1|p; s|.*/lxc/\([0-9]*\)\.conf$|ct:\1|p' <<<"$files"
}

list_paused_vms() { # [NUMBER]: qm list calls them running. A VM that does not answer counts as running
  ask_vm_states "$@" | decode_vm_states | awk '$2 ~ /^(paused|postmigrate|prelaunch)$/ { print $1 }'
}

print_guest_state() { # GUEST: running, paused or stopped
  if ! is_listed "$1" "$(list_running_guests)"; then
    echo stopped
  elif [[ $1 == vm:* && -n $(list_paused_vms "${1#*:}") ]]; then
    echo paused
  else
    echo running
  fi
}

print_setting() { # GUEST KEY: the sections of snapshots do not count
  timeout -s KILL 10 sed -n "/^\[/q; s/^$2: *//p" "/etc/pve/local/$(print_guest_file "$1")" 2>/dev/null
}

print_guest_timeout() { # GUEST: in seconds; its own down= counts if that is longer. Journals of release 1.0.0 have none
  {
    grep -oP '(^| )timeout:\K\d+' <<<"$name" || echo 600
    print_setting "$1" startup | grep -oP '\bdown=\K\d+'
  } | sort -n | tail -n 1
}

# is_guest_busy says no if the tasks cannot be read, so that nothing waits for ever. Call this before a guest is touched.
check_tasks_readable() {
  list_guest_tasks >/dev/null
}

is_guest_busy() { # GUEST: the backup of several guests names none
  local tasks
  tasks=$(list_guest_tasks)
  [[ $tasks == *" ${1#*:} "* ]] || [[ $tasks == *vzdump* && -n $(print_setting "$1" lock) ]]
}

# list_tasks_since GUEST TIME: prints the kind of each task that has begun for the guest on this node, and "ok" if it has succeeded.
list_tasks_since() {
  local task started kind
  grep -shoE "^UPID:([^:]*:){5}${1#*:}:[^ ]*" /var/log/pve/tasks/{index.1,index,active} | sort -u | while read -r task; do
    IFS=: read -r _ _ _ _ started kind _ <<<"$task"
    [[ $started =~ ^[0-9A-F]+$ && $((16#$started)) -ge $2 ]] || continue
    if grep -sqE '^TASK (OK|WARNINGS)' "/var/log/pve/tasks/${started: -1}/$task"; then
      kind+=' ok'
    fi
    echo "$kind"
  done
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
      fail "timed out after 30m waiting for guest tasks: $now; retry the rollback later"
      return
    fi
    sleep 0.5
    now=$("$@") || return 1
  done
}
