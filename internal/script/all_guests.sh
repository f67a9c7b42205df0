# The Op that shuts down all guests of a node that Proxmox VE's HA does not manage.

op_stopall() { # what pve-guests.service does at a shutdown. That unit refuses to be stopped by hand
  local deadline=$((SECONDS + 10))
  # Shortly after a boot, it would go on starting guests. During startall-onboot-delay, the first signal only ends the delay.
  while [[ $(systemctl is-active pve-guests) == activating && $SECONDS -lt $deadline ]]; do
    systemctl kill pve-guests
    sleep 2 # a signal to pvesh while it exits would fail the unit
  done
  vzdump -stop >/dev/null 2>&1 </dev/null
  run_quietly pvesh --nooutput create /nodes/localhost/stopall || return 1
}
