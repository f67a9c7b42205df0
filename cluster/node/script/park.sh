# The Ops for parked nodes.

PARKED=clusterctl-parked.conf

# op_park: gives each unit a drop-in whose condition fails. To disable a unit is not enough, because others pull it in:
# pve-cluster wants corosync. The condition names the drop-in itself, so to delete the file takes effect at once.
op_park() {
  local held drop_in
  for held in $name; do
    check_managed_unit "$held" || return
    drop_in=/etc/systemd/system/$held.service.d/$PARKED
    (
      umask 022
      mkdir -p "${drop_in%/*}" &&
        write_lines "$drop_in" '# This node is parked. "clusterctl start NODE" brings it back.' \
          '[Unit]' "ConditionPathExists=!$drop_in"
    ) || return
  done
  sync /etc/systemd/system || return
  systemctl daemon-reload
}

op_unpark() {
  local drop_in held
  for drop_in in /etc/systemd/system/*.service.d/"$PARKED"; do
    held=${drop_in#/etc/systemd/system/}
    [[ -e $drop_in && (-z $name || " $name " == *" ${held%%.*} "*) ]] || continue
    rm -f "$drop_in" || return
    sync "${drop_in%/*}" || return
    rmdir --ignore-fail-on-non-empty "${drop_in%/*}" || return
  done
  systemctl daemon-reload
}

# op_cibtype: a Pacemaker that starts anew fences each node of its CIB that it has not seen, except remote nodes without
# a resource (handle_startup_fencing in lib/pengine/unpack.c). So it must have seen a node before that is a member again.
op_cibtype() {
  local nodes deadline=$((SECONDS + 30))
  nodes=$(timeout 30 cibadmin --query --scope nodes) || return
  nodes=$(grep -E "<node( [^>]*)? id=\"$n\"" <<<"$nodes") || return 0
  if [ "$name" = member ]; then
    [[ $nodes == *'type="remote"'* ]] || return 0
    until timeout 5 cibadmin --query --xpath "//node_state[@id='$n'][@in_ccm]" >/dev/null 2>&1; do
      if [ "$SECONDS" -ge "$deadline" ]; then
        [ "${phase-}" != undo ] || break
        fail "timed out after 30s waiting for Pacemaker to see node id $n join the cluster (see crm_mon -1)"
        return
      fi
      sleep 0.2
    done
  fi
  timeout 30 cibadmin --modify --scope nodes --xml-text "<node id=\"$n\" type=\"$name\"/>"
}
