# The Ops that move a node's work away and back.
# Needs: ha.sh pacemaker.sh pve.sh units.sh

DRAINED=/var/lib/clusterctl/drained # has the id of the operation that has drained the node

op_drain() { # a node that is drained already is not marked, and so stays drained
  if is_pve; then
    begin_maintenance
  else
    begin_standby
  fi
}

op_markdrained() {
  if [ "$name" = on ]; then
    write_lines "$DRAINED-by-hand" "${ENTRY##*/}" || return 1
  else
    rm -f "$DRAINED-by-hand" && sync "$JOURNAL" || return 1
  fi
}

op_undrain() { # $name is a Drainer; see cluster/node/op/drain.go
  local drained_by=''
  { read -r drained_by <"$DRAINED"; } 2>/dev/null
  [[ $drained_by == "${ENTRY##*/}" || -n $drained_by && $name == any || $name == always ]] || return 0
  if is_pve; then
    set_maintenance disable online || return 1
  elif is_unit_up pacemaker; then
    if ! op_online; then
      # Pacemaker's unit outlives a corosync that was killed. A rollback has to end, so that clusterctl start can run.
      [ "${phase-}" = undo ] && ! is_unit_up corosync
      return
    fi
    standby_attribute --delete >/dev/null || return 1
    [ "$name" != always ] || standby_attribute --type status --delete >/dev/null || return 1
  else
    return 0 # the mark stays for clusterctl start
  fi
  rm -f "$DRAINED"
  sync "$JOURNAL"
}

standby_attribute() { # OPTION...
  local node
  node=$(timeout 20 crm_node --name) || return
  timeout 20 crm_attribute --type nodes --node "$node" --name standby --quiet "$@"
}

begin_standby() {
  local standby
  op_online || return 1
  standby=$(standby_attribute --query --default off) || return 1
  case ${standby,,} in
  true | on | yes | y | 1) return 0 ;;
  esac
  write_lines "$DRAINED" "${ENTRY##*/}" || return 1
  standby_attribute --update on || return 1
}

# shellcheck disable=SC2154 # read_ha sets the variables
begin_maintenance() {
  read_ha || fail "cannot read /etc/pve/ha (see systemctl status pve-cluster)" || return
  if ha_shows maintenance "$ha_node" || grep -qxF "enable-node-maintenance $ha_node" <<<"$ha_commands"; then
    while_connected await_ha_state maintenance
    return
  fi
  write_lines "$DRAINED" "${ENTRY##*/}" || return 1
  set_maintenance enable maintenance
}

set_maintenance() { # enable|disable STATE
  read_ha
  timeout 60 ha-manager crm-command node-maintenance "$1" "$ha_node" >&2 || return 1
  while_connected await_ha_state "$2"
}

await_ha_state() { # STATE: HA needs two minutes to replace a master that has died
  local deadline=$((SECONDS + 180))
  until read_ha && [ -z "$ha_commands" ] && ha_shows node "$ha_node" "$1"; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out after 3m waiting for HA to report the node state '$1' (see ha-manager status)"
      return
    fi
    sleep 1
  done
}

# check_drained: refuses if the node has work again. Somebody may have ended the drain while the run was paused.
check_drained() {
  local guests node
  if is_pve; then
    if ! read_ha; then
      fail "cannot check for HA guests on this node: /etc/pve/ha is unreadable (see systemctl status pve-cluster)"
      return
    fi
    guests=$(list_ha_guests "$HA_ACTIVE")
    [ -n "$guests" ] || return 0
    fail "the node is no longer drained: HA has placed $guests on it. Before resuming, run this and wait for the guests to move away:" \
      "ha-manager crm-command node-maintenance enable $ha_node"
  elif is_unit_up pacemaker && ! op_empty 2>/dev/null; then
    node=$(timeout 20 crm_node --name) || node=$(uname -n)
    fail "the node is no longer drained and may be running Pacemaker resources. Before resuming, run:" \
      "crm_standby --node $node --update on && crm_resource --wait"
  fi
}

op_empty() {
  local node status
  node=$(timeout 20 crm_node --name) || return 1
  status=$(timeout 20 crm_mon --output-as=xml 2>/dev/null || timeout 20 crm_mon --as-xml) || return 1
  if ! grep -F "<node name=\"$node\" " <<<"$status" | grep -q ' resources_running="0"'; then
    fail "resources are still running on the node although it is in standby"
  fi
}
