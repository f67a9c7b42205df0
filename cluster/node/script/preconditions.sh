# Reads what a plan relies on: the files of a node and its journal. What corosync reports comes from runtime.sh.

put_open_operations() {
  local dir id
  for dir in /var/lib/clusterctl/op/*/; do
    id=${dir%/}
    id=${id##*/}
    [ "$id" != '*' ] || continue
    file "op:$id" "$dir/op.json"
    file "log:$id" "$dir/log"
    if [ -e "$dir/trial" ]; then
      file "trial:$id" "$dir/trial"
      run "keeper:$id" systemctl is-active "clusterctl-net-$id"
    fi
  done
}

# put_ended_operations: records how the last operations ended, for nodes that missed the end.
put_ended_operations() {
  local dir id log_lines endings=''
  for dir in /var/lib/clusterctl/done/*/; do
    [ -s "$dir/log" ] || continue
    mapfile -t log_lines <"$dir/log"
    id=${dir%/}
    endings+="${id##*/} ${log_lines[-1]##* }"$'\n'
  done
  put ended 0 "$endings"
}

# put_hashes: records the hashes of corosync.conf and the key, if they exist.
put_hashes() {
  local path paths=() pattern=''
  for path in /etc/corosync/{corosync.conf,authkey}; do
    if [[ -f $path && (-r $path || $EUID == 0) ]]; then
      paths+=("$path")
      pattern+="* $path"
    fi
  done
  [ ${#paths[@]} != 0 ] || return 0
  start_tool hashes sha256sum "${paths[@]}"
  put_required hashes "$pattern"
}

# put_journal_access: to a pattern, a directory that cannot be listed looks empty.
put_journal_access() {
  local dir
  for dir in /var/lib/clusterctl{,/op}; do
    if [[ -d $dir ]] && ! : 2>/dev/null <"$dir"; then
      run_tool open-journal ls "$dir"
      return
    fi
  done
}

put_status key test -e /etc/corosync/authkey
put_hashes
put_journal_access
put_open_operations
put_ended_operations
