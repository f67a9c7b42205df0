# The Ops that make a Proxmox VE machine standalone and free of HA, before it brings its guests into a cluster.
# Needs: pmxcfs_service.sh transfer.sh

# The files are moved to a directory beside the backups of the database. The database itself is not replaced, so whatever
# happens to the guests between op_dissolve and op_refound is kept.
DISSOLVED_FILES=(corosync.conf ha/resources.cfg ha/manager_status ha/crm_commands)

op_dissolve() {
  local copy=/var/lib/pve-cluster/backup/clusterctl-${ENTRY##*/}.dissolved
  check_corosync_stopped || return
  [ -e "$copy" ] || copy_dissolved_files || return
  edit_own_database remove_dissolved_files
}

op_refound() {
  local copy=/var/lib/pve-cluster/backup/clusterctl-${ENTRY##*/}.dissolved
  [ -e "$copy" ] || return 0
  check_corosync_stopped || return
  edit_own_database return_dissolved_files || return
  [ "$name" = stopped ] || op_writable
}

check_corosync_stopped() { # the name "stopped" is for a node of a larger cluster, whose database must not meet the others
  if [ "$name" = stopped ] && is_unit_up corosync; then
    fail "corosync has been started on the node; stop it and try again"
  fi
}

copy_dissolved_files() {
  local file
  is_pve_mounted || fail "pmxcfs is not running" || return
  if [[ $name != stopped && -e /etc/pve/corosync.conf ]] && [ "$(grep -cE '^\s*nodeid\s*:' /etc/pve/corosync.conf)" -gt 1 ]; then
    fail_as_changed "another node has joined this node's cluster after the plan was made"
    return
  fi
  check_source ha/resources.cfg "$base" && check_pmxcfs_can_start || return

  rm -rf "$copy.tmp" || return
  install -d -m 0700 "${copy%/*}" "$copy.tmp" "$copy.tmp/ha" || return
  for file in "${DISSOLVED_FILES[@]}"; do
    [ ! -e "/etc/pve/$file" ] || cat "/etc/pve/$file" >"$copy.tmp/$file" || return
  done
  sync_tree "$copy.tmp" && mv "$copy.tmp" "$copy" && sync "${copy%/*}"
}

remove_dissolved_files() {
  touch "$copy/removed" && sync "$copy" || return
  rm -f "${DISSOLVED_FILES[@]/#//etc/pve/}"
}

return_dissolved_files() { # a file that someone has written since stays
  local file
  for file in "${DISSOLVED_FILES[@]}"; do
    if [[ -e $copy/$file && ! -s /etc/pve/$file ]]; then
      write_pve_file "$file" <"$copy/$file" || return
    fi
  done

  # Only once: a resource that is missing after that was removed by the admin.
  if [[ -e $copy/removed && -s $copy/ha/resources.cfg ]]; then
    filter_pve_file with_saved_sections ha/resources.cfg || return
  fi
  rm -f "$copy/removed"
}

with_saved_sections() { # FILE: a filter that appends the sections that only the copy has
  awk '
    !is_copy {
      if (/^[^ \t#]+:/) known[$2] = 1
      print
      next
    }
    /^[^ \t#]+:/ {
      is_missing = !($2 in known)
      if (is_missing) print ""
    }
    is_missing && NF > 0' - is_copy=1 "$copy/$1"
}

# edit_own_database COMMAND...: pmxcfs decides when it starts whether it belongs to a cluster, so a change of corosync.conf
# needs a restart.
edit_own_database() {
  if [ ! -e "$copy/corosync.conf" ]; then
    while_writable "$@"
    return
  fi
  lend_login_keys
  stop_pmxcfs && in_local_mode "$@" && start_pmxcfs || return
  take_login_keys_back
}
