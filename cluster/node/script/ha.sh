# The Ops for Proxmox VE's HA.
# Needs: json.sh pve.sh units.sh

# States of guests. pve-ha-lrm does not exit while it has an active one.
HA_MOVING='migrate|relocate|request_start_balance'
HA_ACTIVE="$HA_MOVING|started|request_stop|fence|recovery"

# read_ha: sets ha_node, ha_commands and ha_status, which has the lines of decode_ha_status. It fails if a file exists
# and cannot be read. A command moves from the queue into the status, so the queue is read first.
read_ha() {
  local status=0
  ha_node=$(uname -n)
  ha_node=${ha_node%%.*}
  ha_commands=$(print_ha_file /etc/pve/ha/crm_commands) || status=1
  ha_status=$(print_ha_file /etc/pve/ha/manager_status) || status=1
  [ -z "$ha_status" ] || ha_status=$(decode_ha_status <<<"$ha_status") || status=1
  return "$status"
}

print_ha_file() { # FILE: a missing file is empty
  local output
  if output=$(LC_ALL=C timeout -s KILL 5 cat "$1" 2>&1); then
    printf '%s' "$output"
  else
    [[ $output == *'No such file or directory' ]]
  fi
}

list_ha_guests() { # STATES: prints the guests in these states that are on this node, or on their way to it
  awk -v node="$ha_node" -v states="^($1)\$" '$1 == "guest" && $3 ~ states && ($4 == node || $5 == node) { print $2 }' <<<"$ha_status" |
    paste -s -d ' '
}

ha_shows() { # WORD...: reports whether a line of ha_status begins with these words
  [[ $'\n'$ha_status$'\n' == *$'\n'"$*"[[:space:]]* ]]
}

is_ha_ignoring() {
  ha_shows disarm disarming ignore || ha_shows disarm disarmed ignore
}

describe_ha_change() { # prints what HA is about to do that may move a guest from or to this node
  local guests
  if [ -n "$ha_commands" ] || ha_shows disarm disarming; then
    echo "HA has not processed its queued commands yet"
  elif ha_shows disarm disarmed; then
    return 0
  elif ha_shows maintenance "$ha_node"; then
    guests=$(list_ha_guests "$HA_ACTIVE")
    [ -z "$guests" ] || echo "the node is in maintenance mode, but HA has not moved $guests away yet"
  elif ha_shows node "$ha_node" maintenance; then
    echo "the node is still leaving maintenance mode; its guests will move back afterwards"
  fi
}

# op_settle: answers PENDING now and then, so that clusterctl can say what it waits for. The file "settle" has what
# await_ha_at_rest must remember meanwhile. After a minute it is from a run that was interrupted.
op_settle() {
  local idle_seconds=0 seen_results='' failed_guests='' status
  if [ "${phase-}" != 'do' ]; then # a rollback sends nothing again
    while_connected await_ha_at_rest 1800 || return 1
    return 0
  fi
  if [ -n "$(find "$ENTRY/settle" -mmin -1 2>/dev/null)" ]; then
    IFS=, read -r idle_seconds seen_results failed_guests <"$ENTRY/settle"
  fi
  await_ha_at_rest 5
  status=$?
  if [ "$status" = "$PENDING" ]; then
    echo "$idle_seconds,$seen_results,$failed_guests" >"$ENTRY/settle" || return 1
  else
    rm -f "$ENTRY/settle"
  fi
  return "$status"
}

# await_ha_at_rest SECONDS: answers PENDING after that time. It fails if nothing has moved for as long as HA needs to
# replace a dead master. It continues with the variables of op_settle.
await_ha_at_rest() {
  local moving change deadline=$((SECONDS + $1)) idle_since=$((SECONDS - ${idle_seconds:-0}))
  # Without quorum nothing moves, and an idle HA exits at once. One that holds the watchdog waits for quorum, and
  # would then hang on a migration that it has not begun.
  while is_pve_writable || [ -e /run/watchdog-mux.active ]; do
    change='cannot read /etc/pve/ha'
    if read_ha; then
      change=$(describe_ha_change)
    fi
    moving=$(list_ha_guests "$HA_MOVING")
    if [ -n "$moving" ]; then
      change="HA is still moving $moving"
      ! is_pve_writable || idle_since=$SECONDS
    fi
    [ -n "$change" ] || return 0
    check_migrations || return
    idle_seconds=$((SECONDS - idle_since))
    if [ "$idle_seconds" -ge 150 ]; then
      fail "timed out waiting for HA to become idle: $change (see ha-manager status)"
      return
    elif [ "$SECONDS" -ge "$deadline" ]; then
      echo "$change" >&2
      return "$PENDING"
    fi
    sleep 1
  done
  return 0
}

# check_migrations: fails when a guest has failed for the second time to leave this node. HA would try for ever. It
# updates seen_results and failed_guests. Results that are there at the first call may be old, and do not count.
check_migrations() {
  local result guest is_first=''
  [ -n "${seen_results-}" ] || is_first=yes seen_results=none
  while read -r result guest; do
    [[ " $seen_results " != *" $result "* ]] || continue
    seen_results+=" $result"
    [ -z "$is_first" ] || continue
    if [[ " ${failed_guests-} " == *" $guest "* ]]; then
      fail "HA failed twice to migrate $guest off this node; fix the cause or shut the guest down" \
        "(ha-manager set $guest --state stopped):"$'\n'"$(print_migration_error "$guest")"
      return
    fi
    failed_guests+=" $guest"
  done < <(list_failed_migrations)
}

list_failed_migrations() { # prints the id and the guest of each such result of this node's pve-ha-lrm
  print_ha_file "/etc/pve/nodes/$ha_node/lrm_status" |
    decode_lrm_results |
    awk '$3 ~ /^(migrate|relocate)$/ && $4 ~ /^[1-9]/ { print $1, $2 }'
}

# print_migration_error GUEST: the last line of a task says only "migration aborted". Some errors, such as a lock, come
# before there is a task. The fifth part of a task's name is its start time.
print_migration_error() {
  local log
  log=$(find /var/log/pve/tasks -name "UPID:*migrate:${1#*:}:*" -mmin -2 -exec grep -l '^TASK ERROR' {} + 2>/dev/null |
    sort -t : -k 5,5 | tail -n 1)
  if [ -n "$log" ]; then
    grep . "$log" | tail -n 8
  else
    journalctl -q -o cat --no-pager -n 8 -u pve-ha-lrm
  fi
}

op_vacant() { # the name lists the guests that may stay
  local guest start=''
  if is_pve_writable; then
    [ -e /etc/pve/corosync.conf ] || return 0 # pmxcfs is in no cluster
    while_connected await_ha_at_rest 1800 || return 1
  fi
  if ! read_ha; then
    [ "${phase-}" != undo ] || return 0 # the rollback replaces a pmxcfs that hangs
    fail "cannot check for HA guests on this node: /etc/pve/ha is unreadable (see systemctl status pve-cluster)"
    return
  fi
  for guest in $(list_ha_guests '[a-z_]+'); do
    if [[ " $name " != *" $guest "* ]]; then
      is_unit_up pve-ha-lrm || start='systemctl start pve-ha-lrm; '
      fail "HA guest $guest is now on this node; migrate it first: ${start}ha-manager migrate $guest NODE"
      return
    fi
  done
}

# begin_ha_stop OPTION...: the unit's stop command is a Perl program that needs a second to start, sends SIGTERM, and
# sleeps for another second. With this earlier signal the daemon exits meanwhile, and ignores a second one.
begin_ha_stop() {
  if systemctl -q is-active "$unit"; then
    systemctl kill --kill-who=main --signal=TERM "$unit" 2>/dev/null
  fi
  systemctl stop --no-block "$@" "$unit"
}

op_dismiss() { # only in older journals, which stop both daemons side by side
  begin_ha_stop --job-mode=ignore-dependencies
}

op_quiet() { # the unit is one of HA. If it is killed, it leaves the watchdog running, which then resets the node
  is_unit_up "$unit" || return 0
  read_ha
  if [[ $unit == pve-ha-lrm && -n $(list_ha_guests "$HA_ACTIVE") ]] && is_ha_ignoring; then
    return 0 # HA is disarmed: pve-ha-lrm would take the watchdog, and never exit
  fi
  begin_ha_stop
  if ! while_connected timeout 300 systemctl stop "$unit"; then
    fail "timed out after 5m waiting for $unit to stop; $(describe_stuck_ha)"
  fi
}

describe_stuck_ha() { # prints the remedy. A pve-ha-lrm that is stopping begins no migration, and the master freezes no moving guest
  local guest state
  read_ha
  guest=$(list_ha_guests "$HA_MOVING")
  guest=${guest%% *}
  if [ -z "$guest" ]; then
    echo 'to find out why, run: ha-manager status'
    return
  fi
  state=$(print_ha_file /etc/pve/ha/resources.cfg |
    awk -v id="$guest" '/^[a-z]+:/ { here = ($1 $2 == id) } here && $1 == "state" { print $2 }')
  echo "if the migration of $guest does not start, cancel it (the guest will keep running):" \
    "ha-manager set $guest --state ignored && sleep 25 && ha-manager set $guest --state ${state:-started}"
}

op_rouse() { # if the unit is still stopping, it starts after that
  local consequence='the guests on this node are not protected by HA'
  was_active "$unit" || return 0
  while_connected timeout 60 systemctl start "$unit"
  case $? in
  0) ;;
  124) fail "timed out after 60s waiting for $unit to start: $consequence (see systemctl status $unit)" ;;
  *) fail "systemctl start $unit failed: $consequence" ;;
  esac
}

op_disarmed() { # the marker disappears a moment after the last client
  local deadline=$((SECONDS + 5))
  while [ -e /run/watchdog-mux.active ]; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "the watchdog is still armed and would reset the node (see journalctl -u watchdog-mux)"
      return
    fi
    sleep 0.2
  done
}

# HA_SHUTDOWN is a Perl program that shuts one guest down with the calls that pve-ha-lrm makes when its node goes down.
# qm and pct would only queue a request for HA, which then keeps the guest off after the boot.
# HA forces a VM off after a minute. With GUEST_TIMEOUT, the guest has so many seconds, and is not forced.
# shellcheck disable=SC2016,SC2089 # Perl, not shell
HA_SHUTDOWN='
  use PVE::HA::Env::PVE2;
  PVE::INotify::inotify_init();
  my $rpc = PVE::RPCEnvironment->init("ha");
  $rpc->init_request();
  $rpc->set_user(q{root@pam});
  my $ha = PVE::HA::Env->new("PVE::HA::Env::PVE2", PVE::INotify::nodename());
  my ($type, $id) = split /:/, $ARGV[0];
  my $plugin = PVE::HA::Resources->lookup($type);
  exit unless $plugin->check_running($ha, $id);
  if (my $timeout = $ENV{GUEST_TIMEOUT}) {
    my $api = $type eq "vm" ? "PVE::API2::Qemu" : "PVE::API2::LXC::Status";
    PVE::HA::Tools::upid_wait($api->vm_shutdown({ node => $ha->nodename(), vmid => $id, timeout => $timeout, forceStop => 0 }), $ha);
  } else {
    $plugin->shutdown($ha, $id);
  }
  exit 1 if $plugin->check_running($ha, $id);
'

op_stopha() { # shuts down eight guests at a time, as pve-guests.service does at most
  local output deadline=$((SECONDS + 15))
  # The exit status 255 of Perl's die would make xargs skip the other guests.
  # shellcheck disable=SC2016 # for the shell that xargs starts
  local shut_down='perl -e "$@" || { echo "$2 is still running"; exit 1; }'
  until read_ha && [ -n "$ha_status" ]; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "cannot read /etc/pve/ha/manager_status, so no HA guests were shut down"
      return
    fi
    sleep 0.5
  done
  if ! output=$(list_ha_guests '[a-z_]+' | GUEST_TIMEOUT=${n:-0} xargs -r -n 1 -P 8 sh -c "$shut_down" sh "$HA_SHUTDOWN" 2>&1); then
    fail "some HA guests failed to shut down: $output"
  fi
}
