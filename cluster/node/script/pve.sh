# Asks whether the node is one of Proxmox VE, and whether /etc/pve works.

is_pve() {
  [ -x /usr/bin/pmxcfs ]
}

is_pve_mounted() {
  grep -q ' /etc/pve fuse' /proc/mounts
}

# is_pve_writable: reports whether pmxcfs runs, and has quorum or needs none. The tools of Proxmox VE test the same.
is_pve_writable() {
  local permissions
  permissions=$(timeout -s KILL 5 stat -c %a /etc/pve/local 2>/dev/null) || return
  [ $((0$permissions & 0200)) != 0 ] && is_pve_mounted
}

op_writable() { # pmxcfs looks for corosync every six seconds, and then catches up
  local deadline=$((SECONDS + 30))
  until is_pve_writable; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out after 30s waiting for /etc/pve to become writable (see systemctl status pve-cluster)"
      return
    fi
    sleep 0.2
  done
}
