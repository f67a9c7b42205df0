# The Ops that reboot a node, or switch it off.
# Needs: ceph_ops.sh dependents.sh drain.sh guests.sh poweroff_order.sh units.sh updates.sh

op_reboot() { # succeeds only in another boot than the one that it has noted, or if no reboot is needed
  local boot_id reason noted_id=''
  read -r boot_id </proc/sys/kernel/random/boot_id || return 1
  { read -r noted_id <"$ENTRY/boot"; } 2>/dev/null
  if [ -z "$noted_id" ]; then
    [ "$name" != auto ] || needs_reboot || return 0
  elif [ "$noted_id" != "$boot_id" ]; then
    while_connected await_boot
    return 0 # the next steps wait for what the cluster needs
  fi
  if ! is_unit_up clusterctl-reboot && [[ -z $noted_id || $(systemctl is-system-running) != stopping ]]; then
    # What was checked before may be days old. adopt_latecomers takes the time of this look from the file.
    check_drained || return 1
    if ! reason=$(can_ceph_spare_node); then
      fail "stopping this node now may not be safe for Ceph (see ceph health detail): $reason"
      return
    fi
    ! is_unit_up corosync || note_dependents corosync # on Proxmox VE no step has stopped it
    check_guests_unchanged || return 1
    write_lines "$ENTRY/boot" "$boot_id" || return 1
    after_disconnect reboot || return 1
  fi
  echo "the node has not shut down yet (see journalctl -u clusterctl-reboot)" >&2
  return "$PENDING"
}

await_boot() { # systemd 239, as in RHEL 8, does not wait in is-system-running --wait
  local deadline=$((SECONDS + 90))
  while [[ $(systemctl is-system-running 2>/dev/null) =~ ^(initializing|starting|)$ && $SECONDS -lt $deadline ]]; do
    sleep 0.3
  done
}

op_staysup() {
  if is_unit_up clusterctl-reboot || [ "$(systemctl is-system-running)" = stopping ]; then
    fail "the node is about to reboot; try again when it is back online"
  fi
}

# op_poweroff: only in the boot that it has noted: a node that has been switched on again stays on. For the whole cluster,
# the name has the order.
op_poweroff() {
  local boot_id noted_id=''
  read -r boot_id </proc/sys/kernel/random/boot_id || return 1
  { read -r noted_id <"$ENTRY/boot"; } 2>/dev/null
  [[ -z $noted_id || $noted_id == "$boot_id" ]] || return 0
  if ! is_unit_up clusterctl-poweroff; then
    # Only a drained node of Proxmox VE has this file. As long as it is a member, HA can give it guests again.
    if [ -e "$ENTRY/last-guests" ] && is_unit_up corosync; then
      check_drained || return 1
    fi
    check_guests_unchanged || return 1
  fi
  write_lines "$ENTRY/boot" "$boot_id" || return 1
  if [ -z "$name" ]; then
    after_disconnect poweroff || return 1
  else
    # shellcheck disable=SC2086 # a list of words
    power_off_in_order $name || return 1
  fi
}

# after_disconnect VERB: runs systemctl VERB when clusterctl has released the lock. By then the journal is written.
after_disconnect() {
  is_unit_up "clusterctl-$1" && return
  systemd-run --quiet --collect --unit="clusterctl-$1" flock "$JOURNAL/lock" sh -c "sleep 0.5; systemctl $1"
}

# check_guests_unchanged: refuses if a guest or a task has begun since op_onlyguests.
check_guests_unchanged() {
  local allowed guest task
  allowed=$(cat "$ENTRY/last-guests" 2>/dev/null) || return 0
  task=$(list_guest_tasks) || return # first, or a start that ends in between would be missed
  for guest in $(list_running_guests); do
    [[ "$allowed " == *" $guest "* ]] ||
      fail "$guest is now running on this node; migrate it or shut it down before resuming" || return
  done
  [ -z "$task" ] || fail "task ${task%% *} is running on this node; resume when it has finished"
}
