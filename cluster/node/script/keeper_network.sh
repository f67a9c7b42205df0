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
  [ "$status" != 89 ] || return 89 # another one runs
  plug_guests
  keep_routes
  delete_unused_vlans
  write_lists "$E/network/tried"
  case $status in
  0) check_commands "$output" ;;
  124 | 137) fail "$program has not ended after $limit s$(new_commands up | cut -d ' ' -f 2- | sed 's/^/; this command may hang: /')" ;;
  *) fail "$program fails with the new configuration: $(grep ^error: "$output" || tail -n 3 "$output")" ;;
  esac
}
# in_time COMMAND...: ends it after the limit of start_network, or else after 60 s. That may take a
# KILL, because ifupdown2 passes a TERM on to the command that it runs.
in_time() { timeout -k 10 "${limit:-60}" "$@"; }

# commands_of FILE up|down: prints INTERFACE COMMAND for each command of that kind.
commands_of() {
  awk -v kind="$2" '$1 == "iface" { device = $2 }
    $1 ~ "^(pre-|post-)?" kind "$" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); sub(/[ \t\r]+$/, ""); print device, $0 }' "$1" 2>/dev/null
}
new_commands() { commands_of "$E/blobs/$blob" "$1" | without <(commands_of "$path" "$1"); } # up|down
has_stanza() { grep -q "^[[:blank:]]*iface[[:blank:]]\+$2\([[:blank:]]\|$\)" "$1"; }       # FILE INTERFACE

start_ifupdown2() { # the interfaces in $name are set up; without any, ifreload does all
  if [ -n "$name" ]; then
    in_time ifup -i "$E/blobs/$blob" $name
  else # ifreload reads the staged file in place of the real one, which only this command sees
    in_time unshare -m sh -c 'mount --bind "$1" "$2" && exec ifreload -a' sh "$E/blobs/$blob" "$path"
  fi
}
return_ifupdown2() {
  local end=$((SECONDS + 150)) device command
  # ifreload runs no down command for an interface that stays. restore_network knows better which
  # rules of iptables are new.
  new_commands down | grep -vw iptables | while read -r device command; do
    ! has_stanza "$path" "$device" || IFACE=$device timeout -k 1 10 sh -c "$command" </dev/null
  done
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
  local group value device
  for group in all default; do
    value=$(sed -n "s/^net.ipv6.conf.$group.disable_ipv6 = //p" "$E/blobs/$blob")
    echo "$value" >"/proc/sys/net/ipv6/conf/$group/disable_ipv6" || return
  done
  for device in $(ports; compgen -G '/sys/class/net/fwbr*'); do # or guests could reach the node there
    echo 1 >"/proc/sys/net/ipv6/conf/${device##*/}/disable_ipv6"
  done
  return 0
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
rules() { ip rule show | sed 's/^\([0-9]*\):/pref \1/; s/ \[detached\]//'; }
filters() { { iptables-save && echo whole; } | awk '/^whole/; /^\*/ { table = $0 } /^-A/ { print table, $0 }'; }
devices_up() { ip -o link show up | awk -F '[:@] ?' '{ print $2 }'; }
write_lists() { # DIRECTORY
  local list
  mkdir -p "$1" || return
  for list in addresses ports devices devices_up routes routes6 rules filters; do "$list" >"$1/$list"; done 2>/dev/null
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
# adopt_outside_changes: what others have changed since the trial began stays as it is. A guest may have
# started, or pacemaker may have moved an address to another node.
adopt_outside_changes() {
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
is_guest() { case $1 in tap* | veth* | vnet* | fwpr* | fwln* | vif*) ;; *) return 1 ;; esac; } # as isGuestInterface in cluster/survey.go
plug_guests() { # Debian's ifupdown2 takes the guests' interfaces out of the bridge
  local port bridge
  while IFS=/ read -r _ _ _ _ bridge _ port; do
    ! is_guest "$port" || [ -e "/sys/class/net/$port/master" ] || [ ! -e "/sys/class/net/$port" ] || ip link set "$port" master "$bridge" up
  done <"$E/network/ports"
}
keep_routes() { # a route that was set by hand is lost when its address moves to another interface
  local route device address now
  cat "$E/network"/routes{,6} | grep -v -e ^default -e 'proto kernel' | without <(routes; routes6) | while read -r route; do
    device=${route#* dev } device=${device%% *}
    address=$(grep -m 1 "^$device " "$E/network/addresses") || continue
    now=$(addresses | without "$E/network/addresses" | grep -m 1 -F " ${address#* }") || continue # another may have had it all along
    [ "${now% *}" = "$device" ] || ip route add ${route/ dev $device/ dev ${now% *}}
  done
} 2>/dev/null
delete_unused_vlans() { # ifreload leaves a VLAN without an auto line behind when its stanza goes
  local vlan device
  for vlan in /proc/net/vlan/*; do
    device=${vlan##*/}
    [ -e "/sys/class/net/$device" ] || continue
    has_stanza "$path" "$device" || continue
    has_stanza "$E/blobs/$blob" "$device" && continue
    compgen -G "/sys/class/net/$device/upper_*" >/dev/null && continue
    [ -n "$(ip -o addr show dev "$device" scope global)" ] || ip link del "$device"
  done
} 2>/dev/null
restore_network() {
  local was=$E/network line file device address table
  [ -e "$was" ] || return 0
  for device in $(devices | without "$was/devices"); do # an ifreload that was killed does not know what it has made
    ! has_stanza "$E/blobs/$blob" "$device" || ip link del "$device"
  done
  without <(devices_up) <"$was/devices_up" | while read -r device; do ip link set "$device" up; done
  plug_guests
  while IFS=: read -r file line; do [ "$(<"$file")" = "$line" ] || echo "$line" >"$file"; done <"$was/settings"
  addresses | without "$was/addresses" | while read -r device address; do ip addr del "$address" dev "$device"; done
  without <(addresses) <"$was/addresses" | while read -r device address; do ip addr add "$address" dev "$device"; done
  restore_list routes ip route
  restore_list routes6 ip -6 route
  restore_list rules ip rule
  grep -qx whole "$was/filters" || return 0 # else old rules would count as new
  filters | without "$was/filters" | while read -r table _ line; do printf '%s\n-D %s\nCOMMIT\n' "$table" "$line" | iptables-restore -n; done
} 2>/dev/null
restore_list() { # LIST COMMAND...: the command deletes and adds the lines
  local line
  "$1" | without "$E/network/$1" | while read -r line; do "${@:2}" del $line; done
  without <("$1") <"$E/network/$1" | while read -r line; do "${@:2}" add $line; done
}
