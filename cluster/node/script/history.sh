# Reads what the journal keeps of finished operations: the entry of each, and the corosync.conf that the node had when
# it began.
put_history() {
  local dir id
  for dir in /var/lib/clusterctl/done/*/; do
    id=${dir%/}
    id=${id##*/}
    [ "$id" != '*' ] || continue
    file "op:$id" "$dir/op.json"
    if [ -f "$dir/before/etc/corosync/corosync.conf" ]; then
      file "conf:$id" "$dir/before/etc/corosync/corosync.conf"
    fi
  done
}

put_history
put end 0 ''
