# What must work before a new network is kept (keeper.sh). ifupdown2 does not report everything
# that fails. Each check that fails says why.

check_network() { # what the keeper checks by itself
  local end=$((SECONDS + (n < 120 ? n : 120)))
  await_carriers "$end" && await_links "$end" && await_gateways "$end" && check_duplicates
}

await_carriers() { # END: of new ports of bridges, and of other interfaces with a new address
  local device
  for device in $(ports | without "$E/network/ports"; addresses | without "$E/network/addresses" | cut -d ' ' -f 1); do
    device=${device##*/}
    is_guest "$device" || [ -e "/sys/class/net/$device/bridge" ] || until grep -qs 1 "/sys/class/net/$device/carrier"; do
      [ "$SECONDS" -lt "$1" ] || { fail "$device has no carrier: check its cable, and the port of the switch"; return; }
      sleep 0.2
    done
  done
}

# check_commands OUTPUT: ifupdown2 only warns of a command that fails. Old commands do not
# count, because many of them fail at each reload.
check_commands() {
  local line
  ! line=$(grep -m 1 -Ff <(new_commands up | cut -d ' ' -f 2- | sed "s/.*/cmd '&' failed/") "$1") || fail "${line#warning: }"
}

check_duplicates() { # of the addresses that are new on this node
  local device address owner
  while read -r device address; do
    address=${address%/*}
    ! grep -qF " $address/" "$E/network/addresses" || continue
    case $address in *:*) owner=$(ipv6_owner "$device" "$address") ;; *) owner=$(arp_owner "$device" "$address") ;; esac
    [ -z "$owner" ] || { fail "$address is in use on the network of $device, by $owner"; return; }
  done < <(addresses | without "$E/network/addresses")
}
ipv6_owner() { # DEVICE ADDRESS: Linux asks the network by itself
  local end=$((SECONDS + 4))
  while [ "$SECONDS" -lt "$end" ]; do
    case $(ip -o addr show dev "$1" to "$2") in *dadfailed*) echo "another machine"; return ;; *tentative*) sleep 0.2 ;; *) return ;; esac
  done
}
# arp_owner DEVICE ADDRESS: prints who else answers an ARP probe (RFC 5227). Every Debian has
# perl, and few have arping.
arp_owner() {
  [ "$(<"/sys/class/net/$1/type")" = 1 ] || return 0 # no Ethernet
  timeout 3 perl -MSocket -e '
    my ($index, $address, $own, @cards) = @ARGV;
    my ($AF_PACKET, $ARP, $wanted) = (17, 0x806, inet_aton($address));
    my $everybody = pack("S n i S C C a8", $AF_PACKET, $ARP, $index, 1, 0, 6, "\xff" x 6);
    socket(my $socket, $AF_PACKET, SOCK_DGRAM, 0) or exit;
    bind($socket, $everybody) or exit;
    vec(my $bits = "", fileno $socket, 1) = 1;
    for (1 .. 3) {
      send($socket, pack("n n C C n H12 x10 a4", 1, 0x800, 6, 4, 1, $own =~ s/://gr, $wanted), 0, $everybody);
      while (select(my $ready = $bits, undef, undef, 0.1) > 0) {
        recv($socket, my $packet, 64, 0);
        my ($card, $sender) = unpack("x8 a6 a4", $packet);
        $card = join ":", unpack("(H2)6", $card);
        print("the machine with MAC $card"), exit if $sender eq $wanted && !grep { $_ eq $card } @cards;
      }
    }' "$(<"/sys/class/net/$1/ifindex")" "$2" $(cat "/sys/class/net/$1/address" /sys/class/net/*/address)
} 2>/dev/null </dev/null

# await_links END: waits until an answer has come on each link of corosync that was connected,
# or until SECONDS is END. knet takes a while to notice that a link is dead.
await_links() {
  local link
  local -A pongs
  while read -r link; do pongs[$link]=$(count_pongs "$link"); done 2>/dev/null <"$E/network/links"
  for link in "${!pongs[@]}"; do
    until [ "$(count_pongs "$link")" != "${pongs[$link]}" ]; do
      [ "$SECONDS" -lt "$1" ] || { link=${link#node}; fail "corosync gets no answer from node ${link/.link/ on link }"; return; }
      sleep 0.1
    done
  done
}
count_pongs() { cmap -m stats -g "stats.knet.$1.rx_pong_packets"; }
links() { # as node2.link0; the node's own links get no pongs
  local key value connected=
  corosync-cmapctl -m stats | while read -r key _ _ value; do
    case $key:$value in
    stats.knet.*.connected:*) connected=$value ;;
    *.rx_pong_packets:0) ;;
    stats.knet.*.rx_pong_packets:*) key=${key#stats.knet.}; [ "$connected" = 0 ] || echo "${key%.*}" ;;
    esac
  done
} 2>/dev/null

# is_neighbour DEVICE ADDRESS: reports whether Linux finds the machine by ARP, or the like for
# IPv6. A firewall may drop pings, but hardly this.
is_neighbour() {
  local try
  [[ $(ip neigh show dev "$1" to "$2" nud all) != *@(PERMANENT|NOARP)* && $(ip -o link show "$1") != *NOARP* ]] || return 0
  ip neigh del "$2" dev "$1"
  case $2 in fe80:*) echo >"/dev/udp/$2%$1/9" ;; *) ping -c 1 -W 1 -I "$1" "$2" >/dev/null || echo >"/dev/udp/$2/9" ;; esac
  for try in 1 2 3; do
    [[ $(ip neigh show dev "$1" to "$2") != *lladdr* ]] || return 0
    sleep 0.1
  done
  return 1
} 2>/dev/null </dev/null
silent_gateways() {
  local word gateway device
  { ip route show default; ip -6 route show default; } | while read -r _ word gateway _ device _; do
    [ "$word" != via ] || is_neighbour "$device" "$gateway" || echo "$gateway"
  done
} 2>/dev/null
await_gateways() { # END: a gateway that was silent before need not answer
  local silent
  while silent=$(silent_gateways | without "$E/network/silent"); do
    [ "$SECONDS" -lt "$1" ] || { fail "the gateway $silent does not answer"; return; }
  done
}

has_planned() { # the words in $name are those of describePlanned in cluster/network_trial.go
  local word device value is
  for word in $name; do
    device=${word%%[=@#>~]*} value=${word#*[=@#>~]}
    case $word in
    vlan:*) ;;
    mac:*) has_mac "${device#mac:}" "$value" && pin_mac "${device#mac:}" "$value" ;;
    gateway=*) [[ $(default_routes) == *" via $value "* ]] || fail "there is no default route over $value" ;;
    *=*) addresses | grep -qxF -e "$device $value" -e "$device ${value%/*}" || fail "$device has not got the address $value" ;; # with pointopoint it has no length
    *@*) is=$(readlink "/sys/class/net/$device/master") && [ "${is##*/}" = "$value" ] || fail "$device has not become a port of $value" ;;
    *#*) { read -r is <"/sys/class/net/$device/mtu"; } 2>/dev/null && [ "$is" = "$value" ] || fail "$device has not got the MTU $value" ;;
    *'~'*) ! addresses | grep -qxF "$device $value" || fail "$device still has the address $value" ;;
    *'>'*) await_neighbour "$device" "$value" ;;
    esac || return
  done
}
default_routes() { # also those of VRFs
  ip -4 route show default table all
  ip -6 route show default table all
}
has_mac() { # DEVICE MAC
  local mac
  read -r mac 2>/dev/null <"/sys/class/net/$1/address"
  [ "$mac" = "$2" ] || fail "$1 has the MAC address $mac, not $2"
}
# pin_mac DEVICE MAC: ifupdown2 does not set the address of a bridge that has it from its port already.
# Until the next boot, a guest with a lower address would then replace it.
pin_mac() {
  [ ! -e "/sys/class/net/$1/bridge" ] || ip link set dev "$1" address "$2"
}
await_neighbour() { # DEVICE ADDRESS: a port of a switch may need half a minute
  until is_neighbour "$1" "$2"; do
    read_trial
    [ "$state" = waiting ] || { fail "the node at $2 does not answer on $1: check cables, switch and VLAN"; return; }
  done
}
