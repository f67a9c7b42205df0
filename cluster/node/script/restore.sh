# The Ops of restore.
# Needs: pmxcfs_service.sh pve.sh unit_ops.sh

op_loadcib() {
  local output
  if [ "$path" != /var/lib/pacemaker/cib ]; then
    fail "$path is not the CIB directory: the plan or its journal is corrupt"
    return
  fi
  stop_unit pacemaker || return # a reboot may have started it
  rm -rf "$path.tmp" || return
  install -d -m 0750 -o hacluster -g haclient "$path.tmp" || return
  install -m 0600 -o hacluster -g haclient "$ENTRY/blobs/$blob" "$path.tmp/cib.xml" || return
  if command -v cibadmin >/dev/null && ! output=$(CIB_file=$path.tmp/cib.xml cibadmin --query 2>&1 >/dev/null); then
    fail "Pacemaker cannot read the CIB; the backup may be from a newer Pacemaker version: ${output##*$'\n'}"
    return
  fi
  sync_tree "$path.tmp" || return
  rm -rf "$path" || return # an earlier step has set aside what was there
  mv "$path.tmp" "$path" || return
  if command -v restorecon >/dev/null; then
    restorecon -R "$path"
  fi
  sync "${path%/*}"
}

op_loadpve() {
  local database=/var/lib/pve-cluster backup=/var/lib/pve-cluster/backup/clusterctl-${ENTRY##*/}
  check_pmxcfs_can_start || return
  lend_login_keys
  keep_readable_copy "$backup" || return
  stop_pmxcfs || return
  [ -e "$backup" ] || back_up_pmxcfs_database "$database" "$backup" || return
  rm -f "$database/config.db" "$database/config.db-wal" "$database/config.db-shm" || return
  in_local_mode write_pve_files "$ENTRY/blobs/$blob" || return
  sync "$database"/config.db* "$database"
}

write_pve_files() { # BLOB
  local file content
  if ! is_pve_mounted; then # the keys would be written to the disk below
    fail "pmxcfs -l did not mount /etc/pve"
    return
  fi
  while IFS= read -r -d '' file && IFS= read -r -d '' content; do
    file=/etc/pve/$file
    if [[ $file/ == */../* ]]; then
      fail "$file is outside of /etc/pve: the plan or its journal is corrupt"
      return
    fi
    [ -d "${file%/*}" ] || mkdir -p "${file%/*}" || return
    [[ $file == */ ]] || printf %s "$content" | base64 -d >"$file" || return
  done <"$1"
}
