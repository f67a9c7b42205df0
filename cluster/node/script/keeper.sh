# Tries a new network on a node that it may disconnect.
#
# A keeper does that: a unit of its own, which no session of clusterctl can end. It returns to the old configuration
# unless clusterctl confirms the new one in time. The file that the next boot reads stays the old one until then.
# $ENTRY/trial has the state of the trial (starting, trying, waiting, returning, kept or returned), and the reason.
# keeper_network.sh changes the network, and keeper_checks.sh checks it.
#
# $path is the file, $blob and $base are its new and old content, and $n is --confirm in seconds.
# $name has the interfaces to set up, or the words of keeper_addresses.sh; for op_confirm it has what must be there.
# Needs: install.sh keeper_addresses.sh keeper_checks.sh keeper_network.sh

note_trial() { # STATE [REASON]
  write_lines "$ENTRY/trial" "$*"
}

# read_trial: sets trial_state and trial_reason, which the caller declares. Both are empty if there is no trial.
read_trial() {
  trial_state='' trial_reason=''
  read -r trial_state trial_reason 2>/dev/null <"$ENTRY/trial"
}

is_keeper_running() {
  case $(systemctl is-active "clusterctl-net-${ENTRY##*/}") in
  active | activating | deactivating) return 0 ;;
  *) return 1 ;;
  esac
}

has_other_changes() {
  [ -e "$path.new" ] && ! has_digest "$path.new" "$blob"
}

# drop_pending_file: removes $path.new if it has what is in use now.
drop_pending_file() {
  has_digest "$path.new" "$blob" || return 0
  rm -f "$path.new" || return
  sync "${path%/*}"
}

# --- What runs in the session of clusterctl ---

op_try() {
  begin_trial try_network || return
  op_await
}

op_launch() {
  begin_trial try_after_logout
}

op_await() {
  local trial_state trial_reason
  has_digest "$path" "$blob" && return
  await_trial waiting returned || return
  [ "$trial_state" = waiting ] && is_keeper_running && return
  fail_as_returned "$trial_reason"
}

op_confirm() { # refused if the node lacks something in $name
  local trial_state trial_reason
  if has_digest "$path" "$blob"; then
    drop_pending_file
    return
  fi
  op_await || return
  has_planned || return
  answer_keeper keep || return
  [ "$trial_state" = kept ] || fail_as_returned "$trial_reason"
}

op_return() { # the node may have returned by itself, or by a restart
  local trial_state trial_reason
  if is_keeper_running; then
    answer_keeper back || return
  fi
  check_known "$path" || return
  has_digest "$path" "$blob" || return 0
  start_keeper return_file || return
  await_trial returned || return
  if has_digest "$path" "$blob"; then
    fail "failed to restore the original $path"
  fi
}

fail_as_returned() { # REASON
  fail "the node reverted to its old network configuration: ${1:-it was rebooted}"
}

begin_trial() { # FUNCTION
  local digest trial_state trial_reason
  read_digest digest "$path" && [ "$digest" = "$blob" ] && return
  check_unchanged "$path" "$digest" "$base" || return
  if has_other_changes; then
    fail_as_changed "$path.new contains other pending changes"
    return
  fi
  read_trial
  case $trial_state in
  starting | trying | waiting) is_keeper_running && return ;;
  esac
  probe_addresses || return
  start_keeper "$1"
}

# start_keeper FUNCTION: runs the function in the unit.
start_keeper() {
  local script=$ENTRY/keeper trial_state trial_reason
  await_trial || return # the keeper of an earlier trial may be about to end
  print_keeper_script >"$script" || return
  sync "$script" || return
  rm -f "$ENTRY/answer" || return
  mkfifo "$ENTRY/answer" || return
  note_trial starting || return
  systemd-run -q --collect --unit="clusterctl-net-${ENTRY##*/}" -p KillMode=process -p TimeoutStopSec=300 \
    -p ExecStopPost="/bin/bash $script end_trial" /bin/bash "$script" "$1"
}

# print_keeper_script: prints a script that calls the function in its arguments. It has all functions, but only the
# variables that are listed here.
print_keeper_script() {
  declare -f
  printf '%s=%q\n' ENTRY "$ENTRY" JOURNAL "$JOURNAL" path "$path" blob "$blob" base "$base" name "$name" n "$n"
  printf 'export LC_ALL=C PATH=%q\numask 022\n"$@"\n' "$PATH:/usr/sbin:/sbin"
}

# await_trial STATE...: waits until the trial is in one of the states, or its keeper has ended. It sets the variables
# of read_trial.
await_trial() {
  local deadline=$((SECONDS + 280)) last_asked=-1
  while :; do
    read_trial
    if [[ -n $trial_state && " $* " == *" $trial_state "* ]]; then
      return 0
    fi
    if [ "$last_asked" != "$SECONDS" ]; then # systemd is asked once a second
      last_asked=$SECONDS
      if ! is_keeper_running; then
        read_trial
        return 0
      fi
    fi
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out after 280s waiting for the unit that tests the new network configuration (state '$trial_state')"
      return
    fi
    sleep 0.1
  done
}

# answer_keeper keep|back: also waits for the end of the trial, as await_trial.
answer_keeper() {
  local fifo
  exec {fifo}<>"$ENTRY/answer" || return # opened for reading too, it does not block without a reader
  echo "$1" >&"$fifo" || return
  await_trial kept returned
}

# --- What runs in the unit ---

try_after_logout() { # a shell whose address goes away would hold the lock for half a minute
  flock -s -w 10 "$JOURNAL/lock" true
  try_network
}

try_network() {
  local errors
  if ! save_network; then
    note_trial returned "the current network state could not be saved, so nothing was changed"
    return
  fi
  note_trial trying
  errors=$({ start_network && check_network; } 2>&1)
  case $? in
  0) obey_answer ;;
  89) note_trial returned "another ifreload was running, so nothing was changed" ;;
  *) return_network "${errors//$'\n'/ }" ;;
  esac
}

# obey_answer: waits for answer_keeper, and keeps the new network or returns to the old one.
obey_answer() {
  local fifo answer='' errors
  exec {fifo}<>"$ENTRY/answer"
  note_trial waiting
  read -r -t "$n" -u "$fifo" answer
  case $answer in
  keep) errors=$(keep_network 2>&1) || return_file "${errors//$'\n'/ }" ;;
  back) return_network "the change was rolled back" ;;
  *) return_network "the change was not confirmed within ${n}s" ;;
  esac
}

keep_network() {
  local lock=${path%/*}/.pve-interfaces.lock digest # Proxmox VE's GUI writes under this lock
  if [ -e "$lock" ] && ! { exec 8<"$lock" && flock -w 10 8; }; then
    fail "timed out after 10s waiting for the lock $lock"
    return
  fi
  if has_other_changes; then
    fail "$path.new was modified outside this operation"
    return
  fi
  read_digest digest "$path" || return
  check_unchanged "$path" "$digest" "$base" || return
  make_backup "$path" || return
  install_blob "$blob" "$path" 0644 || return
  drop_pending_file || return
  note_trial kept
}

# return_file [REASON]: is return_network, but first restores the old file if the new one is in place.
return_file() {
  local files=("$path" "$path.bak")
  # $path.new comes back, unless someone has written it since, or the operation has set it aside.
  [ -e "$path.new" ] || has_digest "$path.unapplied" "$blob" || files+=("$path.new")
  if has_digest "$path" "$blob"; then
    if [ -e "$ENTRY/blobs/$base" ]; then # an earlier trial of this operation has made the old file
      install_blob "$base" "$path" 0644
    else
      restore_files "${files[@]}"
    fi || return
  fi
  return_network "${1:-the change was rolled back}"
}

end_trial() { # systemd runs this when the keeper has ended, also if it was killed
  local trial_state trial_reason
  read_trial
  case $trial_state in
  kept | returned) return ;;
  esac
  if has_digest "$path" "$blob"; then
    note_trial kept
  else
    return_network "${trial_reason:-the unit testing the new configuration was killed}"
  fi
}

# return_network REASON: sets the network up from the old file, which is in place. Then it restores what the file does
# not say.
return_network() {
  local reason=$1 limit=$((n < 60 ? n : 60)) fault
  note_trial returning "$reason"
  adopt_outside_changes
  "return_$(network_program)" >/dev/null 2>&1 </dev/null
  # In a renumbering, the saved lists may be those of a later trial.
  is_address_trial || restore_network
  fault=$(await_links $((SECONDS + limit)) 2>&1) # the next node returns as soon as this one has
  note_trial returned "$reason${fault:+; after reverting, $fault}"
}
