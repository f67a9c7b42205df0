# The Ops for the files in /etc/pve.
# Needs: pve.sh

# retry_in_pve LOCK COMMAND...: repeats the command until /etc/pve accepts the change. It fails with EACCES without
# quorum, with EPERM after quorum was lost, with EBUSY soon after it is back, and with ENOENT in between.
# It waits longer while LOCK exists, because a lock that was left behind expires on its own.
retry_in_pve() {
  local lock=$1 deadline=$((SECONDS + 30)) deadline_if_locked=$((SECONDS + 130)) output status
  shift
  while :; do
    output=$("$@" 2>&1)
    status=$?
    [ "$status" != 0 ] || return 0
    [ "$status" != 77 ] || break # changed meanwhile: repeating does not help
    if [ -d "$lock" ]; then
      [ "$SECONDS" -lt "$deadline_if_locked" ] || break
      deadline=$((SECONDS + 30))
    else
      [ "$SECONDS" -lt "$deadline" ] || break
    fi
    sleep 0.3
  done
  fail "$output"
  return "$status"
}

op_publish() { # if the node has the file already, pmxcfs does not copy it, and does not reload
  if has_digest /etc/corosync/corosync.conf "$blob"; then
    path=/etc/pve/corosync.conf
    op_share
  elif [ -n "$base" ]; then # pmxcfs would put the file on all nodes, and reload
    fail "cannot copy corosync.conf to /etc/pve: this node does not have the expected version"
  fi
}

# The lock is that of the tools of Proxmox VE (Cluster.pm, cfs_lock). They change known_hosts and authorized_keys
# without one (Setup.pm).
print_lock_of() { # FILE, below /etc/pve
  case $1 in
  ha/*) echo /etc/pve/priv/lock/domain-ha ;;
  *) echo "/etc/pve/priv/lock/file-${1//[.\/]/_}" ;;
  esac
}

op_share() {
  local lock
  lock=$(print_lock_of "${path#/etc/pve/}")
  retry_in_pve "$lock" try_to_share "$lock"
}

try_to_share() { # LOCK
  local lock=$1 digest
  if ! is_pve_mounted; then
    fail "pmxcfs is not running"
    return
  fi
  read_digest digest "$path" && [ "$digest" = "$blob" ] && return
  if [ "$name" = back ] && [ "$digest" != "$base" ]; then
    return 0 # nothing to undo: this was not written, or others have changed it since
  fi
  if ! is_pve_writable; then
    fail "cannot write $path: pmxcfs has no quorum or is not running"
    return
  fi
  with_pve_lock "$lock" replace_pve_file || return
  has_digest "$path" "$blob" || fail "$path has unexpected content after being written"
}

with_pve_lock() { # LOCK COMMAND...
  local lock=$1 status
  shift
  take_pve_lock "$lock" || return
  "$@"
  status=$?
  rmdir "$lock"
  return "$status"
}

take_pve_lock() { # LOCK
  local lock=$1
  [ -d "${lock%/*}" ] || mkdir -p "${lock%/*}" || return
  mkdir "$lock" 2>/dev/null && return
  touch -c -d @0 "$lock" 2>/dev/null # this asks pmxcfs to remove the lock if it has expired
  fail "the lock $lock is held by another Proxmox VE task"
}

replace_pve_file() { # the caller holds the lock
  local digest
  read_digest digest "$path"
  check_unchanged "$path" "$digest" "$base" || return
  if [ "$digest" != absent ]; then
    cat "$path" >"$path.bak" || return
  fi
  if [ "$blob" = absent ]; then
    rm -f "$path"
  else
    cat "$ENTRY/blobs/$blob" >"$path.clusterctl" || return
    mv -f "$path.clusterctl" "$path"
  fi
}

op_purge() {
  local host_name
  host_name=$(uname -n)
  if [ "${host_name%%.*}" = "$name" ]; then
    fail "$name cannot remove its own directory from /etc/pve/nodes"
    return
  fi
  retry_in_pve '' try_to_purge "/etc/pve/nodes/$name" "$JOURNAL/purged/${ENTRY##*/}"
}

try_to_purge() { # DIRECTORY ARCHIVE: copies the directory of a node into ARCHIVE, and removes it
  local directory=$1 archive=$2 copy=$2/${1##*/}
  if ! is_pve_writable; then
    fail "cannot remove $directory: pmxcfs has no quorum or is not running"
    return
  fi
  [ -e "$directory" ] || return 0
  if compgen -G "$directory/qemu-server/*" >/dev/null || compgen -G "$directory/lxc/*" >/dev/null; then
    fail_as_changed "$directory still contains guests; move them first"
    return
  fi
  if [ ! -e "$copy" ]; then
    mkdir -p "$archive" || return
    rm -rf "$copy.tmp" || return
    cp -a "$directory" "$copy.tmp" || return
    sync_tree "$copy.tmp" || return
    mv "$copy.tmp" "$copy" || return
    sync "$archive" || return
  fi
  # Files of guests stay, even if they came meanwhile. Then rmdir fails, because the directory is not empty.
  find "$directory" ! -type d ! -path "$directory/qemu-server/*" ! -path "$directory/lxc/*" -delete || return
  find "$directory" -depth -type d -exec rmdir {} +
}
