# Reads how a node routes packets to its peers. Arguments, for each path: -4 or -6, the node's address, and the peer's.

# put_path NUMBER FAMILY OWN-ADDRESS PEER-ADDRESS
put_path() {
  local number=$1 family=$2 own=$3 peer=$4
  put "route:$number" 0 "$(ip "$family" -o route get "$peer" from "$own" 2>&1 </dev/null)"
  run "matches:$number" ip "$family" -o route show table all match "$peer"
}

path_count=0
while (($#)); do
  put_path $((path_count++)) "$1" "$2" "$3"
  shift 3
done
run rules-4 ip -4 rule show
run rules-6 ip -6 rule show
run neighbours ip neigh show
put end 0 ''
