# Reads what a plan relies on: the files of a node and its journal. What corosync reports comes from runtime.sh.
[ -e /etc/corosync/authkey ]; put key $? ''
run hashes sha256sum /etc/corosync/corosync.conf /etc/corosync/authkey
for dir in /var/lib/clusterctl/op/*/; do
  id=${dir%/}
  id=${id##*/}
  [ "$id" = '*' ] && continue
  file "op:$id" "$dir/op.json"
  file "log:$id" "$dir/log"
  [ ! -e "$dir/trial" ] || { file "trial:$id" "$dir/trial"; run "keeper:$id" systemctl is-active "clusterctl-net-$id"; }
done
# How the last operations ended, for nodes that missed the end.
ended=
for dir in /var/lib/clusterctl/done/*/; do
  [ -s "$dir/log" ] || continue
  mapfile -t lines <"$dir/log"
  id=${dir%/}
  ended+="${id##*/} ${lines[-1]##* }"$'\n'
done
put ended 0 "$ended"
