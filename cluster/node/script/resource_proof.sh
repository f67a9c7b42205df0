# The Ops with which renumber and rename prove that Pacemaker's resources still work. The words in $name are resources, or fence:ID for fence devices.

op_noteresources() {
  local word status
  [ ! -e "$ENTRY/resources" ] || return 0
  status=$(read_cib_status) || return
  {
    list_failures <<<"$status"
    for word in $name; do
      has_left "$word" || ! run_monitor "$word" || echo "passes $word"
    done
  } >"$ENTRY/resources.tmp" || return
  sync "$ENTRY/resources.tmp" && mv "$ENTRY/resources.tmp" "$ENTRY/resources"
}

# op_monitorresources: some agents work only if Pacemaker calls them, so only those count that have passed before.
op_monitorresources() {
  local word
  for word in $name; do
    grep -qxF "passes $word" "$ENTRY/resources" || continue
    run_monitor "$word" || has_left "$word" || fail "the monitor operation for ${word#fence:} failed after the change" || return
  done
}

# op_watchresources: the 6 seconds are for the monitor itself, and for an attribute that it sets with the usual delay.
op_watchresources() {
  local status deadline node resource action
  status=$(read_cib_status) || return
  deadline=$((SECONDS + $(longest_interval <<<"$status") + 6))
  while [ "$SECONDS" -le "$deadline" ]; do
    status=$(read_cib_status) || return
    if read -r node resource action < <(list_new_failures <<<"$status"); then
      fail "the $action operation for $resource failed on $node after the change"
      return
    fi
    sleep 1
  done
}

# op_retryresources: a failed stop stays, because that resource may still run.
op_retryresources() {
  local status failures here node resource action
  [ -e "$ENTRY/resources" ] && systemctl -q is-active pacemaker || return 0
  here=$(timeout 20 crm_node --name) && status=$(read_cib_status) || return
  failures=$(list_new_failures <<<"$status")
  while read -r node resource action; do
    [[ $node == "$here" && " $name " == *" $resource "* && $failures != *" $resource stop"* ]] || continue
    [[ $failures == *"$node $resource start"* || -z $(locate_resource "$resource") ]] || continue
    # --force leaves the failures of the other members of a group alone.
    timeout 90 crm_resource --cleanup --force --resource "$resource" --node "$node" >/dev/null </dev/null || return
  done < <(sort -u -k1,2 <<<"$failures")
}

# run_monitor WORD: Pacemaker does not learn the result, so it stops nothing.
run_monitor() {
  case $1 in
  fence:*) timeout -k 2 30 stonith_admin --query "${1#fence:}" ;;
  *) timeout -k 2 30 crm_resource --force-check --resource "$1" ;;
  esac >/dev/null 2>&1 </dev/null
}

has_left() { # WORD: reports whether a resource runs, but only on other nodes
  local nodes
  nodes=$(locate_resource "${1#fence:}")
  [ -n "$nodes" ] && ! grep -qxF "$(timeout 20 crm_node --name)" <<<"$nodes"
}

locate_resource() {
  timeout 20 crm_resource --locate --quiet --resource "$1" 2>/dev/null </dev/null
}

read_cib_status() {
  timeout 30 cibadmin --query --scope status
}

# list_failures: reads the status, and prints the node, the resource and the action of each fail count.
list_failures() {
  sed -nE '/<node_state /{s/.* uname="([^"]*)".*/\1/;h}
    / value="0"/d
    / name="fail-count-/{G;s/.* name="fail-count-([^"#]*)#([a-z_]*)_[0-9]*".*\n(.*)/\3 \1 \2/p}'
}

# list_new_failures: leaves out the actions that had failed on that node before the operation, and resources whose stop had.
list_new_failures() {
  list_failures | awk 'FILENAME == ARGV[1] { known[$1, $2, $3] = 1; next }
    !known[$1, $2, $3] && !known[$1, $2, "stop"]' "$ENTRY/resources" -
}

# longest_interval: reads the status, and prints the longest interval of a monitor that is at most 30 seconds.
longest_interval() {
  grep -oE ' interval="[0-9]+' | awk -F'"' '$2 <= 30000 && $2 > most { most = $2 } END { print int(most / 1000) }'
}
