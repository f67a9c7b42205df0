# Sends a packet to UDP ports of other nodes, with nothing but bash. Arguments, for each: a key, an address, a port, and another
# port. Where nobody listens on a port the other kernel says so, and thereby that the packet got there. Answers:
# there; no KIND: it did not get there, for a reason that is certain; silent.
export LC_ALL=C

# try ADDRESS PORT sends a packet and prints what comes back within 0.3 s, or what is wrong.
try() {
  { exec 3<>"/dev/udp/$1/$2" && printf x >&3 && IFS= read -r -t 0.3 -N 1 -u 3; } 2>&1
}

# tell_result KEY TEXT prints the answer that a text of try stands for. It fails if the text proves nothing.
tell_result() {
  case $2 in
  *'Connection refused'*) echo "$1 there" ;;
  *'Operation not permitted'*) echo "$1 no firewall" ;;
  *' host'* | *unreachable*) echo "$1 no route" ;;
  *) return 1 ;;
  esac
}

# has_no_neighbour ADDRESS reports whether Linux finds no hardware address for it. Linux asks three
# times, a second apart, so one lost answer proves nothing.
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

knock() {
  local key=$1 address=$2 port=$3 other=$4 text
  for _ in 1 2; do # the first packet may get lost while the hardware address is asked for
    text=$(try "$address" "$port")
    tell_result "$key" "$text" && return
  done
  if has_no_neighbour "$address"; then
    echo "$key no neighbour"
    return
  fi
  # A kernel answers a sender about once a second. Only if it does so for another port, and never for this one, is it sure that
  # packets to this one are held back; else it may be the answers that are.
  for _ in 1 2; do
    sleep 1.1
    text=$(try "$address" "$port")
    tell_result "$key" "$text" && return
    if [[ -n $text || $(try "$address" "$other") != *'Connection refused'* ]]; then
      echo "$key silent"
      return
    fi
  done
  echo "$key no port"
}

# Each child writes a line, at once; records of two lines would get into each other.
while read -r key answer; do
  put "$key" 0 "$answer"
done < <(
  while (($#)); do
    knock "$1" "$2" "$3" "$4" &
    shift 4
  done
  wait
)
put end 0 ''
