# Sends a packet to UDP ports of other nodes, with nothing but bash. Arguments, for each: a key, an address, a port,
# and another port. Where nobody listens on a port, the other kernel says so, which proves that the packet has arrived.
# Answers: "there"; "no KIND" if the packet is certain not to have arrived; "rejected" if a firewall or a router
# has answered with an error; otherwise "silent".
export LC_ALL=C

# send_packet ADDRESS PORT: prints the error that comes back within 0.3 s, if any.
send_packet() {
  exec 3<>"/dev/udp/$1/$2" || return
  printf x >&3 || return
  IFS= read -r -t 0.3 -N 1 -u 3
} 2>&1

# print_answer KEY ERROR ADDRESS: prints the answer for an error of send_packet. It fails if that proves nothing.
print_answer() {
  case $2 in
  *'Connection refused'*) echo "$1 there" ;;
  *'Operation not permitted'*) echo "$1 no firewall" ;;
  *'read error'*' host'* | *'read error'*'Permission denied'*) # "administratively prohibited" in IPv4 and IPv6
    if has_no_neighbour "$3"; then
      echo "$1 no neighbour"
    else
      echo "$1 rejected"
    fi
    ;;
  *' host'* | *unreachable*) echo "$1 no route" ;;
  *) return 1 ;;
  esac
}

# has_no_neighbour ADDRESS: reports whether Linux finds no hardware address for it. Linux asks three times, a second
# apart, so one lost answer proves nothing.
has_no_neighbour() {
  for _ in {1..14}; do
    case $(ip -o neigh show to "$1" 2>/dev/null) in
    *lladdr*) return 1 ;;
    *INCOMPLETE*) sleep 0.25 ;;
    *FAILED*) return 0 ;;
    *) return 1 ;;
    esac
  done
  return 0 # other packets have made Linux start again
}

test_path() {
  local key=$1 address=$2 port=$3 other_port=$4 error
  for _ in 1 2; do # the first packet may get lost while the hardware address is looked up
    error=$(send_packet "$address" "$port")
    print_answer "$key" "$error" "$address" && return
  done
  if has_no_neighbour "$address"; then
    echo "$key no neighbour"
    return
  fi
  # A kernel answers a sender about once a second. Packets to this port are certainly dropped only if it answers for
  # another port and never for this one. Otherwise it may be the answers that are dropped.
  for _ in 1 2; do
    sleep 1.1
    error=$(send_packet "$address" "$port")
    print_answer "$key" "$error" "$address" && return
    if [[ -n $error || $(send_packet "$address" "$other_port") != *'Connection refused'* ]]; then
      echo "$key silent"
      return
    fi
  done
  echo "$key no port"
}

# test_all_paths: each child prints one line, in one write. Records have two lines, and would get mixed up.
test_all_paths() {
  while (($#)); do
    test_path "$1" "$2" "$3" "$4" &
    shift 4
  done
  wait
}

while read -r key answer; do
  put "$key" 0 "$answer"
done < <(test_all_paths "$@")
put end 0 ''
