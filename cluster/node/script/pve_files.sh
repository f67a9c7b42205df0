# Finds and writes files in /etc/pve.

# find_guest ID: prints the path of a guest's configuration on any node, or fails.
find_guest() {
  compgen -G "/etc/pve/nodes/*/qemu-server/$1.conf" || compgen -G "/etc/pve/nodes/*/lxc/$1.conf"
}

# write_pve_file FILE: replaces a file below /etc/pve with standard input. pmxcfs refuses a guest whose id is in use.
write_pve_file() {
  local target=/etc/pve/$1
  local draft=$target.tmp.$$
  [ -d "${target%/*}" ] || mkdir -p "${target%/*}" || return
  cat >"$draft" && mv -f "$draft" "$target" && return
  rm -f "$draft"
  return 1
}

# with_config_lock GUEST COMMAND...: runs a command under the lock that Proxmox VE's tools take to create, change or start a guest.
with_config_lock() {
  local lock=/var/lock/qemu-server/lock-${1#*:}.conf
  [[ $1 == vm:* ]] || lock=/run/lock/lxc/pve-config-${1#*:}.lock
  (umask 022 && mkdir -p "${lock%/*}") || return
  {
    flock -w 60 7 || fail "timed out after 60s waiting for the lock of guest ${1#*:}" || return
    "${@:2}"
  } 7>>"$lock"
}
