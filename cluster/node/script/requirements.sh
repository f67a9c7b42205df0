# Starts units that depend on corosync, without letting systemd start corosync.

# A corosync that has just started is alone. With two_node and without wait_for_all it has quorum all the same, and
# Pacemaker or dlm would fence the other node.

# start_beside_corosync UNIT SECONDS: starts the unit and its other dependencies. It fails unless the same corosync runs
# from beginning to end. SECONDS limits each wait for systemd; 0 is no limit.
start_beside_corosync() {
  local limit=$2 corosync_before
  local visited=' corosync.service sysinit.target system.slice ' # the last two are always active
  corosync_before=$(print_corosync_process)
  start_with_dependencies "$1"
}

print_corosync_process() {
  systemctl show -p ActiveState,MainPID corosync
}

is_same_corosync() {
  [[ $corosync_before == *ActiveState=active* && $(print_corosync_process) == "$corosync_before" ]]
}

start_with_dependencies() { # UNIT
  local state status=0
  visited+="$1 "
  is_same_corosync || return
  start_dependencies before "$1" || return
  state=$(exec systemctl is-active -- "$1")
  is_same_corosync || return
  timeout "$limit" systemctl start --job-mode=ignore-requirements -- "$1" || status=$?
  if ! is_same_corosync; then
    if [ "$state" != active ]; then # it would fail soon, and Restart=on-failure would start it again with corosync
      timeout 20 systemctl stop -- "$1"
    fi
    return 1
  fi
  [ "$status" = 0 ] || return "$status"
  start_dependencies after "$1"
  return 0
}

# start_dependencies before|after UNIT: starts those that are due before the unit, or those that are ordered after it.
# A transient unit pulls in the ones that do not lead to corosync, because sbd refuses a manual start.
start_dependencies() {
  local followers relation others other due options=()
  followers=$(print_relations Before "$2")
  while IFS='=' read -r relation others; do
    for other in $others; do
      due=before
      [[ "$followers " != *[=\ ]"$other "* ]] || due=after
      [[ $due == "$1" && $visited != *" $other "* ]] || continue
      if [ "$relation" != Requisite ] && would_start corosync "$other"; then
        start_with_dependencies "$other" </dev/null || [ "$relation" = Wants ] || return
        continue
      fi
      options+=(-p "$relation=${other//\\/\\\\}")
      [ "$relation" = Wants ] || options+=(-p "After=${other//\\/\\\\}")
    done
  done < <(print_relations Requires,Requisite,BindsTo,Wants "$2")
  [ ${#options[@]} -gt 0 ] || return 0
  timeout "$limit" systemd-run --quiet --collect --description="clusterctl starts the dependencies of $2" \
    -p Type=oneshot "${options[@]}" true
}

print_relations() { # PROPERTIES UNIT
  local lines
  lines=$(exec systemctl show -p "$1" -- "$2")
  lines=${lines//\"/} # systemctl quotes a name that has a backslash
  printf '%s\n' "${lines//\\\\/\\}"
}

# would_start SERVICE UNIT: reports whether systemd may start the service as a dependency of the unit.
would_start() {
  local needed
  needed=$(exec systemctl list-dependencies --all --plain --full --no-pager -- "$2") || return 0
  [[ $needed$'\n' == *" $1.service"$'\n'* ]]
}
