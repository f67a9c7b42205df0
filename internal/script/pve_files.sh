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
