# Tries a new network on a node that it may disconnect.
# A keeper does that: a unit of its own, which no session of clusterctl can end. It returns
# to the old configuration unless clusterctl confirms the new one in time. The file that the
# next boot reads stays the old one until then. $E/trial has the state of the trial:
# starting, trying, waiting, returning, kept or returned, and why.
# keeper_network.sh changes the network, and keeper_checks.sh checks it.
# $path is the file, $blob and $base are its new and old content, and $n is --confirm in seconds.
# $name has the interfaces to set up; for op_confirm it has what must be there.
note_trial() { printf '%s\n' "$*" >"$E/trial.tmp" && sync "$E/trial.tmp" && mv -f "$E/trial.tmp" "$E/trial" && sync "$E"; }
read_trial() { state= reason=; { read -r state reason; } 2>/dev/null <"$E/trial"; }
keeper_runs() { case $(systemctl is-active "clusterctl-net-${E##*/}") in active | activating | deactivating) ;; *) return 1 ;; esac; }

# start_keeper FUNCTION: runs it in the unit. All functions go into a file of the entry.
start_keeper() {
  local unit=clusterctl-net-${E##*/}
  await_trial || return # the keeper of an earlier trial may be about to end
  { declare -f; printf '%s=%q\n' E "$E" J "$J" path "$path" blob "$blob" base "$base" name "$name" n "$n"
    printf 'export LC_ALL=C PATH=%q\numask 022\n"$@"\n' "$PATH:/usr/sbin:/sbin"; } >"$E/keeper" && sync "$E/keeper" || return
  rm -f "$E/answer" && mkfifo "$E/answer" && note_trial starting || return
  systemd-run -q --collect --unit="$unit" -p KillMode=process -p TimeoutStopSec=300 -p ExecStopPost="/bin/bash $E/keeper end_trial" /bin/bash "$E/keeper" "$1"
}
# await_trial STATE...: waits until the trial is in one of the states, or its keeper has ended.
# Sets state and reason.
await_trial() {
  local end=$((SECONDS + 280)) asked=-1
  while read_trial; [[ -z $state || " $* " != *" $state "* ]]; do
    [ "$asked" = "$SECONDS" ] || { asked=$SECONDS; keeper_runs; } || { read_trial; return 0; }
    [ "$SECONDS" -lt "$end" ] || { fail "the unit that tries the new network does not answer; its state is '$state'"; return; }
    sleep 0.1
  done
}
answer_keeper() { local fd; exec {fd}<>"$E/answer" && echo "$1" >&"$fd" && await_trial kept returned; } # does not block without a reader
has_other_changes() { [ -e "$path.new" ] && ! is "$path.new" "$blob"; }
fail_for_return() { fail "the node has returned to its old network: ${reason:-it was restarted}"; }

begin_trial() { # FUNCTION
  is "$path" "$blob" && return
  unchanged "$path" "$base" || return
  ! has_other_changes || { fail "other changes wait in $path.new"; return 77; }
  read_trial
  case $state in starting | trying | waiting) keeper_runs && return ;; esac
  start_keeper "$1"
}
op_try() { begin_trial try_network && op_await; }
op_launch() { begin_trial try_after_logout; }
op_await() {
  is "$path" "$blob" && return
  await_trial waiting returned || return
  [ "$state" = waiting ] && keeper_runs || fail_for_return
}
op_confirm() { # refused if the node lacks something in $name
  is "$path" "$blob" && { drop_pending; return; }
  op_await && has_planned && answer_keeper keep || return
  [ "$state" = kept ] || fail_for_return
}
op_return() { # the node may have returned by itself, or by a restart
  ! keeper_runs || answer_keeper back || return
  is "$path" "$blob" || return 0
  start_keeper return_file && await_trial returned || return
  ! is "$path" "$blob" || fail "the old $path cannot be put back"
}

# What follows runs in the unit.
try_after_logout() { # a shell whose address goes away would hold the lock for half a minute
  flock -s -w 10 "$J/lock" true
  try_network
}
try_network() {
  local word= why fd
  save_network || { note_trial returned "its state cannot be saved, so nothing was tried"; return; }
  note_trial trying
  why=$({ start_network && check_network; } 2>&1)
  case $? in
  0) ;;
  89) note_trial returned "another ifreload runs, so nothing was tried"; return ;;
  *) return_network "${why//$'\n'/ }"; return ;;
  esac
  exec {fd}<>"$E/answer"
  note_trial waiting
  read -r -t "$n" -u "$fd" word
  case $word in
  keep) why=$(keep_network 2>&1) || return_file "${why//$'\n'/ }" ;;
  back) return_network "the change was undone" ;;
  *) return_network "nobody has confirmed the new one within $n s" ;;
  esac
}
keep_network() {
  local lock=${path%/*}/.pve-interfaces.lock # Proxmox VE's GUI writes under it
  [ ! -e "$lock" ] || { exec 8<"$lock" && flock -w 10 8; } || { fail "someone holds $lock"; return; }
  ! has_other_changes || { fail "someone has written $path.new meanwhile"; return; }
  digest "$path" && unchanged "$path" "$base" && keep "$path" && install_file "$E/blobs/$blob" "$path" 0644 && drop_pending && note_trial kept
}
drop_pending() { ! is "$path.new" "$blob" || { rm -f "$path.new" && sync "${path%/*}"; }; } # it is in use now
return_file() { # [REASON]: the old file comes back first, if the new one is in place
  local files=("$path" "$path.bak")
  [ -e "$path.new" ] || files+=("$path.new") # else someone has written it since
  ! is "$path" "$blob" || restore_each "${files[@]}" || return
  return_network "${1:-the change was undone}"
}
end_trial() { # also when the keeper was killed
  read_trial
  case $state in kept | returned) return ;; esac
  if is "$path" "$blob"; then note_trial kept; else return_network "${reason:-the unit that tried the new one was killed}"; fi
}
# return_network REASON: sets the network up from the old file, which is in place. Then it
# restores what the file does not say.
return_network() {
  local wait=$((n < 60 ? n : 60)) fault
  note_trial returning "$1"
  adopt_outside_changes
  "return_$(network_program)" >/dev/null 2>&1 </dev/null
  restore_network
  fault=$(await_links $((SECONDS + wait)) 2>&1) # the next node returns as soon as this one has
  note_trial returned "$1${fault:+; and with the old network, $fault}"
}
