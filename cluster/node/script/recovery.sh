# The Ops that bring back what a step has taken down.
# Needs: ha.sh

# op_confinefailure: replaces the failed start by the fail count that an ordinary one leaves, which crm_resource --cleanup
# removes. A constraint keeps the resource off the node in between.
op_confinefailure() {
  local resource=${name% *} node=${name#* } status ban
  ban="<rsc_location id='clusterctl-failed-$resource' rsc='$resource' node='$node' score='-INFINITY'/>"
  timeout 20 cibadmin --modify --allow-create --scope constraints --xml-text "$ban" || return 1
  replace_failed_start "$resource" "$node"
  status=$?
  timeout 20 cibadmin --delete --scope constraints --xml-text "$ban" || return 1
  return "$status"
}

replace_failed_start() { # RESOURCE NODE
  local deadline count=(timeout 10 crm_attribute --type status --node "$2" --name "fail-count-$1#start_0")
  # --force leaves the failures of the other members of a group alone.
  timeout 30 crm_resource --cleanup --force --resource "$1" --node "$2" --operation start >/dev/null || return 1
  "${count[@]}" --update 1000000 || return 1 # not the word INFINITY, which the old count has
  deadline=$((SECONDS + 20))
  until [ "$("${count[@]}" --query --quiet 2>/dev/null)" = 1000000 ]; do
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out after 20s waiting for Pacemaker to record the fail count of $1 on $2" || return
    sleep 0.2
  done
}

# shellcheck disable=SC2154 # read_ha sets the variables
op_reclaimguest() { # HA leaves the state error only for a guest that is disabled
  local status
  read_ha || return 1
  if ha_shows guest "$name" error; then
    : >"$ENTRY/disabled-$name"
    ha-manager set "$name" --state disabled >&2 </dev/null || return 1
  fi
  [ -e "$ENTRY/disabled-$name" ] || return 0
  fetch_disabled_guest
  status=$?
  ha-manager set "$name" --state started >&2 </dev/null ||
    fail "$name is still disabled; run: ha-manager set $name --state started" || return
  rm -f "$ENTRY/disabled-$name"
  [ "$status" = 0 ] || return 1
  await_ha_guest started
}

fetch_disabled_guest() {
  await_ha_guest stopped || return
  ha_shows guest "$name" stopped "$ha_node" || ha-manager relocate "$name" "$ha_node" >&2 </dev/null || return
  await_ha_guest stopped "$ha_node"
}

await_ha_guest() { # STATE [NODE]: local disks may have to be copied
  local deadline=$((SECONDS + 540))
  until read_ha && ha_shows guest "$name" "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out after 9m waiting for HA to recover $name (see ha-manager status)" || return
    sleep 1
  done
}
