# What must work before a new network is kept (keeper.sh). ifupdown2 does not report everything that fails. Each check
# that fails says why. A DEADLINE is a value of SECONDS.
# Needs: corosync.sh keeper.sh keeper_network.sh

# --- What the keeper checks by itself ---

check_network() {
  local deadline=$((SECONDS + (n < 120 ? n : 120)))
  await_carriers "$deadline" || return
  await_links "$deadline" || return
  await_gateways "$deadline" || return
  check_duplicate_addresses
}

# check_commands OUTPUT: ifupdown2 only warns of a command that fails. Old commands do not count, because many of them
# fail at each reload.
check_commands() {
  local warning
  if warning=$(grep -m 1 -Ff <(list_new_commands up | cut -d ' ' -f 2- | sed "s/.*/cmd '&' failed/") "$1"); then
    fail "${warning#warning: }"
  fi
}

await_carriers() { # DEADLINE
  local deadline=$1 device
  for device in $(list_newly_used_devices); do
    device=${device##*/}
    is_guest_interface "$device" && continue
    [ -e "/sys/class/net/$device/bridge" ] && continue
    until grep -qs 1 "/sys/class/net/$device/carrier"; do
      if [ "$SECONDS" -ge "$deadline" ]; then
        fail "$device has no carrier; check the cable and the switch port"
        return
      fi
      sleep 0.2
    done
  done
}

list_newly_used_devices() { # new ports of bridges, and interfaces with a new address
  list_ports | without "$ENTRY/network/ports"
  list_addresses | without "$ENTRY/network/addresses" | cut -d ' ' -f 1
}

# await_links DEADLINE: waits until an answer has come on each link of corosync that was connected. knet takes a while
# to notice that a link is dead.
await_links() {
  local deadline=$1 link
  local -A pongs
  while read -r link; do
    pongs[$link]=$(count_pongs "$link")
  done 2>/dev/null <"$ENTRY/network/links"
  for link in "${!pongs[@]}"; do
    while [ "$(count_pongs "$link")" = "${pongs[$link]}" ]; do
      if [ "$SECONDS" -ge "$deadline" ]; then
        link=${link#node}
        # Do not reword: silentNetwork in cluster/operation matches this.
        fail "corosync gets no answer from node ${link/.link/ on link }"
        return
      fi
      sleep 0.1
    done
  done
}

count_pongs() { # LINK
  cmap_value -m stats -g "stats.knet.$1.rx_pong_packets"
}

list_connected_links() { # such as node2.link0
  local key value connected='' link
  corosync-cmapctl -m stats | while read -r key _ _ value; do
    case $key:$value in
    stats.knet.*.connected:*) connected=$value ;;
    *.rx_pong_packets:0) ;; # the node's own links get no pongs
    stats.knet.*.rx_pong_packets:*)
      link=${key#stats.knet.}
      [ "$connected" = 0 ] || echo "${link%.*}"
      ;;
    esac
  done
} 2>/dev/null

await_gateways() { # DEADLINE: a gateway that was silent before need not answer
  local deadline=$1 silent
  while silent=$(list_silent_gateways | without "$ENTRY/network/silent"); do
    if [ "$SECONDS" -ge "$deadline" ]; then
      # Do not reword: silentNetwork in cluster/operation matches this.
      fail "the gateway $silent does not answer"
      return
    fi
  done
}

list_silent_gateways() {
  local keyword gateway device
  {
    ip route show default
    ip -6 route show default
  } | while read -r _ keyword gateway _ device _; do
    [ "$keyword" = via ] || continue
    is_neighbour "$device" "$gateway" || echo "$gateway"
  done
} 2>/dev/null

# is_neighbour DEVICE ADDRESS: reports whether Linux finds the machine by ARP, or the like for IPv6. A firewall may
# drop pings, but hardly this.
is_neighbour() {
  local device=$1 address=$2
  # Where Linux does not ask, nothing can be found out.
  [[ $(ip neigh show dev "$device" to "$address" nud all) != *@(PERMANENT|NOARP)* ]] || return 0
  [[ $(ip -o link show "$device") != *NOARP* ]] || return 0
  ip neigh del "$address" dev "$device"
  case $address in # any packet makes Linux ask
  fe80:*) echo >"/dev/udp/$address%$device/9" ;;
  *) ping -c 1 -W 1 -I "$device" "$address" >/dev/null || echo >"/dev/udp/$address/9" ;;
  esac
  for _ in 1 2 3; do
    [[ $(ip neigh show dev "$device" to "$address") != *lladdr* ]] || return 0
    sleep 0.1
  done
  return 1
} 2>/dev/null </dev/null

check_duplicate_addresses() { # of those that are new on this node
  local saved=$ENTRY/network/addresses device address owner
  while read -r device address; do
    address=${address%/*}
    grep -qF " $address/" "$saved" && continue
    case $address in
    *:*) owner=$(find_ipv6_owner "$device" "$address") ;;
    *) owner=$(find_ipv4_owner "$device" "$address") ;;
    esac
    if [ -n "$owner" ]; then
      fail "address $address on $device is already in use by $owner"
      return
    fi
  done < <(list_addresses | without "$saved")
}

# find_ipv6_owner DEVICE ADDRESS: prints who else has the address. Linux asks the network by itself.
find_ipv6_owner() {
  local deadline=$((SECONDS + 4))
  while [ "$SECONDS" -lt "$deadline" ]; do
    case $(ip -o addr show dev "$1" to "$2") in
    *dadfailed*)
      echo "another machine"
      return
      ;;
    *tentative*) sleep 0.2 ;;
    *) return ;;
    esac
  done
}

# find_ipv4_owner DEVICE ADDRESS: prints who else has the address.
find_ipv4_owner() {
  local sysfs=/sys/class/net/$1 address=$2
  [ "$(<"$sysfs/type")" = 1 ] || return 0 # no Ethernet
  # shellcheck disable=SC2046 # one word for each MAC address
  send_arp_probes "$(<"$sysfs/ifindex")" "$address" $(cat "$sysfs/address" /sys/class/net/*/address)
} 2>/dev/null </dev/null

# send_arp_probes INTERFACE-INDEX ADDRESS SENDER-MAC OWN-MAC...: prints who answers an ARP probe (RFC 5227), unless it
# is this node. It is written in Perl because every Debian has that, and few have arping.
send_arp_probes() {
  # shellcheck disable=SC2016 # Perl's variables
  timeout 3 perl -MSocket -e '
    my ($index, $address, $sender_mac, @own_macs) = @ARGV;
    my ($AF_PACKET, $ARP, $wanted) = (17, 0x806, inet_aton($address));
    my $broadcast = pack("S n i S C C a8", $AF_PACKET, $ARP, $index, 1, 0, 6, "\xff" x 6);
    my $probe = pack("n n C C n H12 x10 a4", 1, 0x800, 6, 4, 1, $sender_mac =~ s/://gr, $wanted);
    socket(my $socket, $AF_PACKET, SOCK_DGRAM, 0) or exit;
    bind($socket, $broadcast) or exit;
    vec(my $bits = "", fileno $socket, 1) = 1;
    for (1 .. 3) {
      send($socket, $probe, 0, $broadcast);
      while (select(my $ready = $bits, undef, undef, 0.1) > 0) {
        recv($socket, my $packet, 64, 0);
        my ($mac, $sender) = unpack("x8 a6 a4", $packet);
        $mac = join ":", unpack("(H2)6", $mac);
        next if $sender ne $wanted || grep { $_ eq $mac } @own_macs;
        print "the machine with MAC $mac";
        exit;
      }
    }' "$@"
}

# --- What op_confirm checks ---

has_planned() { # the words in $name are the conditions of cluster/node/op/network.go
  local word device value
  for word in $name; do
    device=${word%%[=@#>~]*}
    value=${word#*[=@#>~]}
    case $word in
    vlan:*) ;;
    mac:*) check_mac "${device#mac:}" "$value" && pin_mac "${device#mac:}" "$value" ;;
    gateway:*) check_gateway "${device#gateway:}" "$value" ;;
    gateway=*) check_gateway '' "$value" ;; # older journals do not name the interface
    *=*) check_address "$device" "$value" ;;
    *@*) check_port "$device" "$value" ;;
    *'#'*) check_mtu "$device" "$value" ;;
    *'~'*) check_address_gone "$device" "$value" ;;
    *'>'*) await_neighbour "$device" "$value" ;;
    esac || return
  done
}

check_mac() { # DEVICE MAC
  local mac
  read -r mac 2>/dev/null <"/sys/class/net/$1/address"
  [ "$mac" = "$2" ] || fail "$1 has MAC address $mac instead of $2"
}

# pin_mac DEVICE MAC: ifupdown2 does not set the address of a bridge that has it from its port already. Until the next
# boot, a guest with a lower address would then replace it.
pin_mac() {
  if [ -e "/sys/class/net/$1/bridge" ]; then
    ip link set dev "$1" address "$2"
  fi
}

check_gateway() { # DEVICE ADDRESS
  [[ $(list_default_routes "$1") == *" via $2 "* ]] || fail "the default route via $2 is missing"
}

# list_default_routes DEVICE: prints those of the main table, and of the device's VRF if it is in one. A route in any
# other table would hide that the planned one is missing.
list_default_routes() {
  local device=$1 table tables=(main) vrf_table=' vrf(_slave)? table ([0-9]+)'
  if [[ -n $device && $(ip -d -o link show dev "$device") =~ $vrf_table ]]; then
    tables+=("${BASH_REMATCH[2]}")
  fi
  for table in "${tables[@]}"; do
    ip -4 route show default table "$table"
    ip -6 route show default table "$table"
  done
} 2>/dev/null

check_address() { # DEVICE ADDRESS/LENGTH: with pointopoint, Linux shows no prefix length
  list_addresses | grep -qxF -e "$1 $2" -e "$1 ${2%/*}" || fail "address $2 is missing from $1"
}

check_address_gone() { # DEVICE ADDRESS/LENGTH
  if list_addresses | grep -qxF "$1 $2"; then
    fail "$1 still has the address $2"
  fi
}

check_port() { # PORT MASTER
  local master
  master=$(readlink "/sys/class/net/$1/master") && [ "${master##*/}" = "$2" ] && return
  fail "$1 was not added as a port of $2"
}

check_mtu() { # DEVICE MTU
  local mtu
  read -r mtu 2>/dev/null <"/sys/class/net/$1/mtu" && [ "$mtu" = "$2" ] && return
  fail "the MTU of $1 was not set to $2"
}

await_neighbour() { # DEVICE ADDRESS: a port of a switch may need half a minute
  local trial_state trial_reason
  until is_neighbour "$1" "$2"; do
    read_trial
    if [ "$trial_state" != waiting ]; then
      # Do not reword: silentNetwork in cluster/operation matches this.
      fail "the node at $2 does not answer on $1; check the cables, the switch and the VLAN"
      return
    fi
  done
}
