# The operations for the services beside corosync. They use the functions of change.sh. A node gets this file only for a
# step that has one of them, because bash needs time to read it.

# The daemon of a quorum device.
op_certify() { # the blob has a line for each node: the SHA-256 of its request, and the certificate in base64
  local new=$J/request request=qdevice-net-node.crq line out
  digest "$path/$request"
  if ! grep -q "^$sum " "$E/blobs/$blob"; then
    digest "$new/$request"
    line=$(grep "^$sum " "$E/blobs/$blob") || { fail "its request for a certificate has been replaced meanwhile"; return 77; }
    out=$({ base64 -d <<<"${line#* }" >"$new/certificate" && certutil -A -d "$new" -f "$new/pwdfile.txt" -t u,u,u -n 'Cluster Cert' -i "$new/certificate" &&
      certutil -V -d "$new" -n 'Cluster Cert' -u C; } 2>&1) || { fail "its new certificate is not valid: $out"; return; }
    rm -rf "$path.tmp" && mkdir -p "${path%/*}" && cp -a "$new" "$path.tmp" && sync_tree "$path.tmp" && op_aside && mv "$path.tmp" "$path" && sync "${path%/*}" || return
    ! command -v restorecon >/dev/null || restorecon -R "$path"
  fi
  rm -rf "$new"
}
op_unregister() { # stops corosync-qdevice for good; corosync goes on showing its device until it is told to forget it
  stop "$unit"
  systemctl reset-failed "$unit" 2>/dev/null
  ! systemctl -q is-active corosync || corosync-quorumtool -f >/dev/null 2>&1 || :
}

# Pacemaker.
op_forget() { # by name and by node id, because pacemaker may know the node by another name
  local out end=$((SECONDS + 30))
  until # crm_node reports success even if one of the daemons did not get the message
    out=$({ timeout 10 crm_node --force -R "$name" && timeout 10 crm_node --force -R "$n"; } 2>&1) &&
      out=$(timeout 10 crm_node -l 2>&1) && [[ $'\n'$out != *$'\n'"$n "* ]] &&
      out=$(timeout 10 cibadmin -Q -o nodes 2>&1) && [[ $out != *"<node id=\"$n\""* ]]
  do
    [ "$SECONDS" -lt "$end" ] || { fail "pacemaker has not forgotten $name (crm_node --force -R $name): ${out##*$'\n'}"; return; }
    sleep 0.5
  done
}
op_online() { # waits until pacemaker has joined the others, if its tools are installed to show that
  local id end=$((SECONDS + 60))
  command -v cibadmin >/dev/null || return 0
  id=$(corosync-cmapctl -g runtime.votequorum.this_node_id) id=${id##* }
  until timeout 5 cibadmin -Q --xpath "//node_state[@id='$id'][@join='member']" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$end" ] || { fail "pacemaker has not joined the others after a minute; its journal ends:
$(journalctl -q -o cat --no-pager -n 12 -u pacemaker)"; return; }
    sleep 0.2
  done
}

# HA and pmxcfs of Proxmox VE.
op_quiet() { # the unit is one of HA. If it is killed, it leaves the watchdog running, which then resets the node
  case $(systemctl is-active "$unit") in active | activating | reloading | deactivating) ;; *) return 0 ;; esac
  timeout 300 systemctl stop "$unit" || fail "$unit has not ended after five minutes; what it waits for: ha-manager status"
}
op_rouse() { # if the unit is still stopping, it starts after that
  ran "$unit" || return 0
  timeout 60 systemctl start "$unit"
  case $? in
  0) ;;
  124) fail "$unit has not started after a minute: HA does not watch over the guests there (systemctl status $unit)" ;;
  *) fail "systemctl start $unit failed: HA does not watch over the guests there" ;;
  esac
}
op_disarmed() { # the marker disappears a moment after the last client
  local end=$((SECONDS + 5))
  while [ -e /run/watchdog-mux.active ]; do
    [ "$SECONDS" -lt "$end" ] || { fail "its watchdog is held, and would reset it (journalctl -u watchdog-mux)"; return; }
    sleep 0.2
  done
}
writable() { # pmxcfs runs, and has quorum or needs none (the tools of Proxmox VE test the same)
  local mode
  mode=$(timeout -s KILL 5 stat -c %a /etc/pve/local 2>/dev/null) && [ $((0$mode & 0200)) != 0 ] && mounted
}
op_writable() { # pmxcfs looks for corosync every six seconds, and then catches up
  local end=$((SECONDS + 30))
  until writable; do
    [ "$SECONDS" -lt "$end" ] || { fail "/etc/pve cannot be written after half a minute (systemctl status pve-cluster)"; return; }
    sleep 0.2
  done
}
mounted() { grep -q ' /etc/pve fuse' /proc/mounts; }
op_publish() { # if the node has the file already, pmxcfs does not copy it, and does not reload
  if ! is /etc/corosync/corosync.conf "$blob"; then # pmxcfs would put the file on all nodes, and reload
    [ -z "$base" ] || fail "it does not have what is to be put into /etc/pve"
    return
  fi
  path=/etc/pve/corosync.conf
  op_share
}
op_purge() {
  local own
  own=$(uname -n)
  [ "${own%%.*}" != "$name" ] || { fail "it is $name itself"; return; }
  persist '' purge "/etc/pve/nodes/$name" "$J/purged/${E##*/}"
}
purge() { # DIRECTORY KEPT
  local name=${1##*/}
  writable || { fail "$1 cannot be removed: pmxcfs has no quorum, or does not run"; return; }
  [ -e "$1" ] || return 0
  ! compgen -G "$1/qemu-server/*" >/dev/null && ! compgen -G "$1/lxc/*" >/dev/null || { fail "there are guests in $1: move them first"; return 77; }
  [ -e "$2/$name" ] || { mkdir -p "$2" && rm -rf "$2/$name.tmp" && cp -a "$1" "$2/$name.tmp" && sync_tree "$2/$name.tmp" && mv "$2/$name.tmp" "$2/$name" && sync "$2"; } || return
  # Files of guests stay, even if they came meanwhile. Then rmdir fails, because the
  # directory is not empty.
  find "$1" ! -type d ! -path "$1/qemu-server/*" ! -path "$1/lxc/*" -delete && find "$1" -depth -type d -exec rmdir {} +
}
op_share() {
  local file=${path#/etc/pve/} lock
  case $file in ha/*) lock=domain-ha ;; *) lock=file-${file//[.\/]/_} ;; esac # the lock of the tools of Proxmox VE (Cluster.pm, cfs_lock); they change known_hosts and authorized_keys without one (Setup.pm)
  lock=/etc/pve/priv/lock/$lock
  persist "$lock" publish "$path" "$lock" "$blob" "$base" "$name"
}
persist() { # LOCK COMMAND...: repeats COMMAND until /etc/pve accepts the change
  local out code end=$((SECONDS + 30)) late=$((SECONDS + 130))
  while :; do # COMMAND fails: EACCES without quorum, EPERM after it was lost, EBUSY soon after it is back, ENOENT in between
    out=$("${@:2}" 2>&1)
    code=$?
    case $code in 0 | 77) break ;; esac
    [ "$SECONDS" -lt "$end" ] || [ -d "$1" ] && [ "$SECONDS" -lt "$late" ] || break # a lock that was left behind expires on its own
    sleep 0.3
  done
  [ $code = 0 ] || { fail "$out"; return $code; }
}
publish() { # FILE LOCK BLOB BASE HOW
  local code
  mounted || { fail "pmxcfs does not run"; return; }
  is "$1" "$3" && return
  [ "$5" != back ] || [ "$sum" = "$4" ] || return 0 # nothing to undo: this was not written, or others have changed it since
  writable || { fail "$1 cannot be written: pmxcfs has no quorum, or does not run"; return; }
  [ -d "${2%/*}" ] || mkdir -p "${2%/*}" || return
  mkdir "$2" 2>/dev/null || {
    touch -d @0 "$2" 2>/dev/null # this asks pmxcfs to remove the lock if it has expired
    fail "another change of Proxmox VE's holds $2"
    return
  }
  digest "$1"
  unchanged "$1" "$4" && { [ "$sum" = absent ] || cat "$1" >"$1.bak"; } &&
    if [ "$3" = absent ]; then rm -f "$1"; else cat "$E/blobs/$3" >"$1.clusterctl" && mv -f "$1.clusterctl" "$1"; fi
  code=$?
  rmdir "$2"
  [ $code = 0 ] || return $code
  is "$1" "$3" || fail "$1 is not what was written"
}
database() { # FROM TO: copies the database of pmxcfs, with the latest writes
  local name
  for name in config.db config.db-wal config.db-shm; do
    rm -f "$2/$name" && { [ ! -e "$1/$name" ] || { cp -a "$1/$name" "$2" && sync "$2/$name"; }; } || return
  done
  sync "$2"
}
op_pmxcfs() { # the unit of pmxcfs wants that of corosync, which must not start here
  local dir=/var/lib/pve-cluster saved=/var/lib/pve-cluster/backup/clusterctl-${E##*/} end out
  [ "$name" != back ] || [ -e "$saved" ] || return 0 # the operation has not got this far
  pmxcfs_ends || return
  [ -e "$saved" ] || { install -d -m 0700 "${saved%/*}" "$saved.tmp" && database "$dir" "$saved.tmp" && mv "$saved.tmp" "$saved" && sync "${saved%/*}"; } || return
  case $name in
  off) return 0 ;;
  back) database "$saved" "$dir" ;;
  fresh) rm -f "$dir/config.db" "$dir/config.db-wal" "$dir/config.db-shm" ;;
  alone) by_itself rm -f /etc/pve/corosync.conf ;;
  keep) by_itself cp "$E/blobs/$blob" /etc/pve/corosync.conf ;;
  esac || return
  timeout 30 systemctl start --job-mode=ignore-dependencies pve-cluster 2>/dev/null || stop pve-cluster # pmxcfs may hang
  start pve-cluster --job-mode=ignore-dependencies || return
  case $name in back | alone) return 0 ;; esac
  end=$((SECONDS + 60)) # pmxcfs looks for corosync every six seconds
  until writable && is /etc/pve/corosync.conf "$blob"; do
    [ "$SECONDS" -lt "$end" ] || { fail "pmxcfs has not joined after a minute; its journal ends:
$(journalctl -q -o cat --no-pager -n 12 -u pve-cluster)"; return; }
    sleep 0.2
  done
  command -v pvecm >/dev/null || return 0
  out=$(cd / && timeout 100 pvecm updatecerts --force 2>&1) || { fail "pvecm updatecerts: ${out##*$'\n'}"; return; }
  systemctl -q try-reload-or-restart pvedaemon pveproxy 2>/dev/null || :
}
pmxcfs_ends() { # also ends a pmxcfs that was started without its unit, but none in a container
  local each name pids=() pid end=$((SECONDS + 20))
  stop pve-cluster || return
  for each in /proc/[0-9]*; do
    { read -r name <"$each/comm"; } 2>/dev/null && [ "$name" = pmxcfs ] && [ "$each/ns/pid" -ef /proc/self/ns/pid ] || continue
    [[ $(readlink "$each/exe") != */pmxcfs* ]] || pids+=("${each##*/}")
  done
  for pid in "${pids[@]}"; do
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do # pmxcfs may hang while it ends; its unit kills it after the same time
      [ "$SECONDS" -lt $((end - 10)) ] || kill -KILL "$pid" 2>/dev/null
      [ "$SECONDS" -lt "$end" ] || { fail "pmxcfs (process $pid) does not end"; return; }
      sleep 0.1
    done
  done
}
by_itself() { # COMMAND...: runs it while pmxcfs is in local mode, so that it changes the database of this node alone
  local code try
  for try in 1 2 3 ''; do # pmxcfs may hang; when it is told to end, it finishes what it has begun
    [ -n "$try" ] || { fail "pmxcfs -l does not start"; return; }
    timeout -k 5 20 pmxcfs -l && break
  done
  "$@"
  code=$?
  pmxcfs_ends && return $code
}
