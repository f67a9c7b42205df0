# The Op that shuts down all guests of a node that Proxmox VE's HA does not manage.
# Needs: guests.sh ha.sh

# op_stopall: does what pve-guests.service does at a shutdown. That unit refuses to be stopped by hand.
# With $n, it forces no guest off, and fails for those that take longer than so many seconds.
op_stopall() {
  local slow deadline=$((SECONDS + 10))
  # Shortly after a boot, it would go on starting guests. During startall-onboot-delay, the first signal only ends the delay.
  while [[ $(systemctl is-active pve-guests) == activating && $SECONDS -lt $deadline ]]; do
    systemctl kill pve-guests
    sleep 2 # a signal to pvesh while it exits would fail the unit
  done
  vzdump -stop >/dev/null 2>&1 </dev/null
  if [ "${n:-0}" = 0 ]; then
    run_quietly pvesh --nooutput create /nodes/localhost/stopall || return 1
    return 0
  fi

  # The call accepts two hours at most, and succeeds even if guests are left.
  run_quietly pvesh --nooutput create /nodes/localhost/stopall --force-stop 0 --timeout $((n < 7200 ? n : 7200)) || return 1
  read_ha || fail 'cannot read /etc/pve/ha (see systemctl status pve-cluster)' || return
  slow=$(list_running_guests | grep -vxFf <(list_ha_guests '[a-z_]+' | tr ' ' '\n') | xargs)
  [ -z "$slow" ] || fail "these guests did not shut down in time, and were not forced off: $slow"
}
