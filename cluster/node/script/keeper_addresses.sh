# How the keeper (keeper.sh) adds and removes single addresses. It does that with ip, and not with ifupdown, because
# nothing else on the interface may be interrupted.
#
# The words in $name say what to do: DEVICE=ADDRESS/LENGTH adds an address, DEVICE~ADDRESS/LENGTH removes one, and
# gateway:OLD=NEW changes the default route.
# Needs: keeper_checks.sh keeper_network.sh

is_address_trial() {
  [[ $name == *[=~]* ]]
}

start_ip() {
  local word
  for word in $name; do
    case $word in
    gateway:*) switch_gateway "${word%=*}" "${word#*=}" ;;
    *=*) add_address "${word%=*}" "${word#*=}" ;;
    *) delete_address "${word%[~]*}" "${word#*[~]}" ;;
    esac || return
  done
}

return_ip() {
  local word list route
  for word in $(tr ' ' '\n' <<<"$name" | tac); do
    case $word in
    gateway:*) switch_gateway "${word#*=}" "${word%=*}" ;;
    *=*) delete_address "${word%=*}" "${word#*=}" ;;
    *) add_address "${word%[~]*}" "${word#*[~]}" ;;
    esac
  done
  # Linux has deleted the routes that had a removed address as their source.
  for list in routes:-4 routes6:-6; do
    grep -v 'proto kernel' "$ENTRY/network/${list%:*}" | without <(list_all_routes) | while read -r route; do
      # shellcheck disable=SC2086 # the words of the route
      ip "${list#*:}" route add $route
    done
  done
}

# probe_addresses: finds mistakes in new IPv4 addresses before anything is changed or disturbed. With IPv6, only the
# trial shows them.
probe_addresses() {
  local word
  for word in $name; do
    case $word in
    gateway:*.*) word=${word#gateway:} && probe_gateway "${word%=*}" "${word#*=}" ;;
    *=*.*/*) word=${word%/*} && probe_address "${word%=*}" "${word#*=}" ;;
    esac || return
  done
}

probe_address() { # DEVICE ADDRESS
  local owner
  owner=$(find_ipv4_owner "$1" "$2")
  [ -z "$owner" ] || fail "address $2 on $1 is already in use by $owner"
}

probe_gateway() { # OLD NEW: silence proves nothing if the old one ignores probes too
  local device
  device=$(ip -4 route show default | awk -v old="$1" '$3 == old { print $5; exit }')
  if [[ -n $device && -z $(find_ipv4_owner "$device" "$2") && -n $(find_ipv4_owner "$device" "$1") ]]; then
    # Do not reword: silentNetwork in cluster/operation matches this.
    fail "the gateway $2 does not answer on $device"
  fi
}

has_address() { # DEVICE ADDRESS/LENGTH
  list_addresses | grep -qxF "$1 $2"
}

add_address() { # DEVICE ADDRESS/LENGTH
  has_address "$1" "$2" && return
  case $2 in
  *:*) ip addr add "$2" dev "$1" ;;
  *) ip addr add "$2" brd + dev "$1" && outlast_primary "$1" "$2" ;;
  esac
}

# outlast_primary DEVICE ADDRESS/LENGTH: if a floating address was in that network first, Linux would delete both together.
outlast_primary() {
  local primary
  primary=$(ip -o -4 addr show dev "$1" to "$2" primary | awk '{ print $4; exit }')
  if [ "$primary" != "$2" ] && ! grep -qsFw "${primary%/*}" /etc/network/interfaces; then
    echo 1 >"/proc/sys/net/ipv4/conf/$1/promote_secondaries"
  fi
}

# delete_address DEVICE ADDRESS/LENGTH: without promote_secondaries, Linux would delete all later addresses of the same
# network too.
delete_address() {
  local setting=/proc/sys/net/ipv4/conf/$1/promote_secondaries was status
  has_address "$1" "$2" || return 0
  read -r was <"$setting" || return
  [ "$was" = 1 ] || echo 1 >"$setting" || return
  ip addr del "$2" dev "$1"
  status=$?
  [ "$was" = 1 ] || echo "$was" >"$setting"
  return "$status"
}

switch_gateway() { # [gateway:]FROM [gateway:]TO: the route keeps its metric and all else
  local from=${1#gateway:} to=${2#gateway:} family=-4 route
  [[ $from != *:* ]] || family=-6
  while read -r route; do
    # shellcheck disable=SC2086 # the words of the route
    ip "$family" route replace ${route/ via $from / via $to } || return
  done < <(ip "$family" route show default | grep -F " via $from " | sed 's/ linkdown//')
}
