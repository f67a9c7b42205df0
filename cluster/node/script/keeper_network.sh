# How the keeper (keeper.sh) sets up a new network, and the old one again.

# Each program that changes a network has the functions start_... and return_... below.
network_program() {
  if [[ $path == /etc/sysctl.d/* ]]; then echo sysctl; elif command -v ifreload >/dev/null; then echo ifupdown2; else echo ifupdown; fi
}
start_network() {
  local program status limit=$((n < 30 ? 2 * n : 60)) output=$E/network/output
  program=$(network_program)
  "start_$program" >"$output" 2>&1 </dev/null # no pipe: a daemon that it starts would keep that open
  status=$?
  plug_guests
  keep_routes
  write_lists "$E/network/tried"
  case $status in
  0) check_commands "$output" ;;
  89) fail "another ifreload runs" ;;
  124 | 137) fail "$program has not ended after $limit s$(new_commands | sed 's/^/; this command may hang: /')" ;;
  *) fail "$program fails with the new configuration: $(grep ^error: "$output" || tail -n 3 "$output")" ;;
  esac
}
in_time() { timeout -k 10 "${limit:-60}" "$@"; } # TERM ends only the command that ifupdown2 runs just then

start_ifupdown2() { # the interfaces in $name are set up; without any, ifreload does all
  if [ -n "$name" ]; then
    in_time ifup -i "$E/blobs/$blob" $name
  else # ifreload reads the staged file in place of the real one, which only this command sees
    in_time unshare -m sh -c 'mount --bind "$1" "$2" && exec ifreload -a' sh "$E/blobs/$blob" "$path"
  fi
}
return_ifupdown2() {
  local end=$((SECONDS + 150))
  while in_time ifreload -a; [ $? = 89 ] && [ "$SECONDS" -lt "$end" ]; do sleep 1; done # another one runs
}
start_ifupdown() { switch_interfaces "$path" "$E/blobs/$blob"; }
return_ifupdown() { switch_interfaces "$E/blobs/$blob" "$path"; }
# switch_interfaces FROM TO: takes the interfaces in $name down with one file, and brings them up
# with the other. Each file has only some of them. An interface that failed to come up counts as
# down, so ifdown needs --force, and may leave addresses.
switch_interfaces() {
  local device
  [ -n "$name" ] || return 0
  in_time ifdown --force --allow=auto -i "$1" $name
  for device in $name; do ip addr flush dev "$device" scope global; done 2>/dev/null
  in_time ifup --allow=auto -i "$2" $name
}
start_sysctl() { # only the two settings of net ipv6, whatever else the file has
  local group value
  for group in all default; do
    value=$(sed -n "s/^net.ipv6.conf.$group.disable_ipv6 = //p" "$E/blobs/$blob")
    echo "$value" >"/proc/sys/net/ipv6/conf/$group/disable_ipv6" || return
  done
}
return_sysctl() { :; } # restore_network does it

# The state of the network is some lists, with a line for each thing. $E/network has them as
# they were before the trial, and $E/network/tried as the trial has made them.
settings() { grep -s . /proc/sys/net/ipv4/{ip_forward,conf/{all,default,*}/{forwarding,proxy_arp}} /proc/sys/net/ipv6/conf/{all,default,*}/disable_ipv6; }
addresses() { ip -o addr show scope global permanent | while read -r _ device _ address _; do echo "$device $address"; done; }
ports() { compgen -G '/sys/class/net/*/brif/*'; }
devices() { (cd /sys/class/net && printf '%s\n' *); }
routes() { ip route show | sed 's/ linkdown//'; }
routes6() { ip -6 route show proto boot | sed 's/ linkdown//'; }
write_lists() { # DIRECTORY
  local list
  mkdir -p "$1" || return
  for list in addresses ports devices routes routes6; do "$list" >"$1/$list"; done 2>/dev/null
  echo whole >"$1/whole"
}
without() { grep -vxFf "$1"; } # FILE: leaves out the lines that it has
save_network() {
  local new=$E/network.tmp
  rm -rf "$E/network" && mkdir -p "$new" || return
  settings >"$new/settings"
  links >"$new/links"
  silent_gateways >"$new/silent"
  write_lists "$new" && mv "$new" "$E/network"
}
# follow_others: what others have changed since the trial began stays as it is. A guest may have
# started, or pacemaker may have moved an address to another node.
follow_others() {
  local was=$E/network file list
  [ -s "$was/tried/whole" ] && write_lists "$was/now" || return 0
  for file in "$was"/tried/*; do
    list=${file##*/}
    without "$was/now/$list" <"$file" >"$was/gone"
    { without "$was/gone" <"$was/$list"; without "$file" <"$was/now/$list"; } >"$was/next"
    mv "$was/next" "$was/$list"
  done
  rm -rf "$was/tried"
}
plug_guests() { # Debian's ifupdown2 takes the guests' interfaces out of the bridge
  local port bridge
  while IFS=/ read -r _ _ _ _ bridge _ port; do
    case $port in tap* | veth* | fwpr* | vnet*) [ -e "/sys/class/net/$port/master" ] || [ ! -e "/sys/class/net/$port" ] || ip link set "$port" master "$bridge" up ;; esac
  done <"$E/network/ports"
}
keep_routes() { # a route that was set by hand is lost when its address moves to a bridge
  local target word gateway rest
  cat "$E/network"/routes{,6} | without <(routes; routes6) | while read -r target word gateway _ _ rest; do
    [ "$target" = default ] || [ "$word" != via ] || ip route add "$target" via "$gateway" $rest
  done
} 2>/dev/null
restore_network() {
  local was=$E/network line file device address
  [ -e "$was" ] || return 0
  for device in $(devices | without "$was/devices"); do # an ifreload that was killed does not know what it has made
    ! grep -q "^[[:blank:]]*iface[[:blank:]]\+$device[[:blank:]]" "$E/blobs/$blob" || ip link del "$device"
  done
  plug_guests
  while IFS=: read -r file line; do [ "$(<"$file")" = "$line" ] || echo "$line" >"$file"; done <"$was/settings"
  addresses | without "$was/addresses" | while read -r device address; do ip addr del "$address" dev "$device"; done
  without <(addresses) <"$was/addresses" | while read -r device address; do ip addr add "$address" dev "$device"; done
  restore_routes routes -4
  restore_routes routes6 -6
} 2>/dev/null
restore_routes() { # LIST FAMILY
  local line
  [ -e "$E/network/$1" ] || return 0
  "$1" | without "$E/network/$1" | while read -r line; do ip "$2" route del $line; done
  without <("$1") <"$E/network/$1" | while read -r line; do ip "$2" route add $line; done
}
