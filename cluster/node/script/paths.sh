# Reads how a node sends packets to its peers. Arguments: for each path -4 or -6, the node's own address, and the peer's.
path=0
while [ $# -gt 0 ]; do
  put "route:$path" 0 "$(ip "$1" -o route get "$3" from "$2" 2>&1 </dev/null)"
  run "matches:$path" ip "$1" -o route show table all match "$3"
  path=$((path + 1))
  shift 3
done
run rules-4 ip -4 rule show
run rules-6 ip -6 rule show
run neighbours ip neigh show
put end 0 ''
