# The Ops on the running corosync: reloads, votes and the key.

cmap_value() { # OPTION... of corosync-cmapctl
  local output
  output=$(exec corosync-cmapctl "$@" 2>/dev/null)
  echo "${output##* }"
}

# read_corosync_state: fails if corosync does not answer. It sets these variables, which the caller declares:
#   running_version  its config_version
#   own_id           its node id
#   reload_error     why its last reload failed
#   member_count     how many members it sees
#   extra_seconds    how much longer than usual a change may take, as Runtime.MoreTime
read_corosync_state() {
  local output key value token=0 consensus=0
  running_version='' own_id='' reload_error='' member_count=0
  output=$(exec corosync-cmapctl config.reload_error_message totem.config_version \
    runtime.config.totem.{token,consensus} runtime.members. runtime.votequorum.this_node_id 2>/dev/null)
  while read -r key _ _ value; do
    case $key in
    totem.config_version) running_version=$value ;;
    config.reload_error_message) reload_error=$value ;;
    runtime.votequorum.this_node_id) own_id=$value ;;
    runtime.members.*.status) [ "$value" != joined ] || member_count=$((member_count + 1)) ;;
    runtime.config.totem.token) token=$value ;;
    runtime.config.totem.consensus) consensus=$value ;;
    esac
  done <<<"$output"
  extra_seconds=$(((3 * token + 2 * consensus) / 1000 - 20))
  [ "$extra_seconds" -gt 0 ] || extra_seconds=0
  [ -n "$own_id" ]
}

op_reload() {
  local running_version own_id reload_error member_count extra_seconds
  local output deadline=''
  while :; do
    output=$(exec corosync-cfgtool -R 2>&1)
    case $output in
    *TRY_AGAIN* | *"rror 6"*) ;; # a membership is forming
    *"Could not"* | *"Errors in app"* | *ERROR*) break ;;
    *) return 0 ;;
    esac
    if [ -z "$deadline" ]; then
      read_corosync_state
      deadline=$((SECONDS + 10 + extra_seconds))
    fi
    [ "$SECONDS" -lt "$deadline" ] || break
    sleep 0.5
  done
  fail "corosync-cfgtool -R: $output"
}

op_expect() {
  local output
  if ! output=$(corosync-quorumtool -e "$n" 2>&1); then
    [ "$name" = try ] || fail "corosync-quorumtool -e $n: $output"
    return
  fi
  # With wait_for_all, the partition would continue to wait for nodes that it no longer expects.
  if [ "$(cmap_value -g runtime.votequorum.wait_for_all_status)" = 1 ]; then
    corosync-cmapctl -s quorum.cancel_wait_for_all u8 1 || fail "failed to cancel wait_for_all; corosync is still waiting for all nodes"
  fi
}

op_votes() {
  corosync-quorumtool -n "$n" -v "$name" >/dev/null 2>&1
  return 0
}

# The corosync that runs must have this function of knet, or the reload fails (totemknet.c). The installed one does not
# count.
op_rekey() {
  local pid
  pid=$(systemctl show -p MainPID --value corosync)
  [ "${pid:-0}" != 0 ] || return 0
  if ! grep -qa knet_handle_crypto_use_config "/proc/$pid/exe"; then
    fail "this build of corosync does not support changing the key at runtime"
  fi
}

op_hasten() {
  local output
  output=$(exec corosync-cmapctl -s totem.miss_count_const u32 1 2>&1) && return
  if systemctl -q is-active corosync; then
    fail "corosync-cmapctl -s totem.miss_count_const: $output"
  fi
}

op_reread() { # $n is the node that asks for the reload; $name is the round: first, again, or empty for both in one
  local running_version own_id reload_error member_count extra_seconds
  local members_before tokens_before=''
  read_corosync_state || systemctl -q is-active corosync || return 0
  members_before=$member_count
  if [ "$name" = again ]; then # counts from before the reload, whose message makes the token come round at once
    { read -r tokens_before <"$ENTRY/tokens"; } 2>/dev/null
  fi
  await_reload || return
  if ! has_digest "$path" "$blob"; then
    fail_as_changed "$path was modified outside this operation"
    return
  fi
  [ "$members_before" != 1 ] || return 0
  if [ "$name" = first ]; then
    count_tokens >"$ENTRY/tokens"
    return 0
  fi
  [ -n "$tokens_before" ] || tokens_before=$(count_tokens)
  await_two_tokens "$tokens_before" $((SECONDS + 30 + extra_seconds))
}

# await_reload: waits until corosync runs its corosync.conf. It uses and updates the variables of read_corosync_state.
await_reload() {
  local overdue=$((SECONDS + 8)) deadline=$((SECONDS + 60 + extra_seconds))
  local file_version='' has_reloaded='' key value
  while read -r key value; do
    [ "$key" != config_version: ] || file_version=$value
  done </etc/corosync/corosync.conf
  while needs_reload "$file_version" "$has_reloaded"; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out waiting for corosync to load config_version $file_version; it is still running version $running_version"
      return
    fi
    # In a partition of its own, or after a reload that failed, the node asks for a reload itself.
    if [ "$own_id" = "$n" ] || [ "$SECONDS" -ge "$overdue" ]; then
      [ -n "$name" ] || await_mtu_discovery
      op_reload || return
      has_reloaded=yes
    else
      sleep 0.03
    fi
    read_corosync_state
  done
  return 0
}

needs_reload() { # FILE-VERSION HAS-RELOADED
  local file_version=$1 has_reloaded=$2
  [ "$running_version" = "$file_version" ] || return 0
  [ -z "$reload_error" ] || return 0
  # A corosync that was started between the two swaps has the new version, but the old key. So the first round always
  # has a reload.
  [[ $name == first && $own_id == "$n" && -z $has_reloaded ]]
}

# await_mtu_discovery: knet looks for the MTU after each reload. If the key changes meanwhile, it may stall for 10 s.
await_mtu_discovery() {
  local deadline=$((SECONDS + 6))
  while [ "$SECONDS" -lt "$deadline" ] && was_just_reloaded; do
    sleep 0.3
  done
}

was_just_reloaded() {
  journalctl -q -o cat --since -3s _SYSTEMD_UNIT=corosync.service + _COMM=corosync 2>/dev/null |
    grep -q 'Config reload requested'
}

# await_two_tokens COUNT DEADLINE: waits until the token has come round twice since count_tokens printed COUNT.
# Members that do not hear each other lose the token at once. It comes round again when those that hear each other have
# formed a membership. Until then everything looks as before.
await_two_tokens() {
  local before=$1 deadline=$2 count
  until count=$(count_tokens) && ((count - before >= 2)); do
    ((${count:-before} >= before)) || before=0 # corosync was restarted
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out waiting for the token after the key change: at least one member is using a different key"
      return
    fi
    sleep 0.1
  done
}

count_tokens() {
  cmap_value -m stats -g stats.srp.orf_token_rx
}
