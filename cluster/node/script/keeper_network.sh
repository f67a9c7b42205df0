# How the keeper (keeper.sh) sets up a new network, and the old one again.
# Needs: keeper_addresses.sh keeper_checks.sh

# start_network: fails with status 89, as ifupdown2 does, if another ifreload runs.
start_network() {
  local program status limit=$((n < 30 ? 2 * n : 60)) output=$ENTRY/network/output suspects
  program=$(network_program)
  "start_$program" "$limit" >"$output" 2>&1 </dev/null # no pipe: a daemon that it starts would keep that open
  status=$?
  [ "$status" != 89 ] || return 89
  plug_guests
  keep_routes
  delete_unused_vlans
  write_lists "$ENTRY/network/tried"
  case $status in
  0) check_commands "$output" ;;
  124 | 137)
    suspects=$(list_new_commands up | cut -d ' ' -f 2- | sed 's/^/; this command may be hanging: /')
    fail "timed out after ${limit}s waiting for $program to finish$suspects"
    ;;
  *) fail "$program failed with the new configuration: $(grep ^error: "$output" || tail -n 3 "$output")" ;;
  esac
}

# --- The programs that change a network ---
# Each has the functions start_PROGRAM SECONDS and return_PROGRAM.

network_program() {
  if [[ $path == /etc/sysctl.d/* ]]; then
    echo sysctl
  elif is_address_trial; then
    echo ip
  elif command -v ifreload >/dev/null; then
    echo ifupdown2
  else
    echo ifupdown
  fi
}

# run_within SECONDS COMMAND...: ending it may take a KILL, because ifupdown2 passes a TERM on to what it runs.
run_within() {
  timeout -k 10 "$@"
}

start_ifupdown2() { # the interfaces in $name are set up; without any, ifreload does all
  local limit=$1 new_file=$ENTRY/blobs/$blob
  if [ -n "$name" ]; then
    # shellcheck disable=SC2086 # a list of interfaces
    run_within "$limit" ifup -i "$new_file" $name
  else
    # ifreload reads the new file in place of the real one, which only this command sees.
    # shellcheck disable=SC2016 # sh expands them
    run_within "$limit" unshare -m sh -c 'mount --bind "$1" "$2" && exec ifreload -a' sh "$new_file" "$path"
  fi
}

return_ifupdown2() {
  local deadline=$((SECONDS + 150)) device command
  # ifreload runs no down command for an interface that stays. restore_network knows better which rules of iptables
  # are new.
  list_new_commands down | grep -vw iptables | while read -r device command; do
    if has_stanza "$path" "$device"; then
      IFACE=$device timeout -k 1 10 sh -c "$command" </dev/null
    fi
  done
  while :; do
    run_within 60 ifreload -a
    [ $? = 89 ] || break # 89: another one runs
    [ "$SECONDS" -lt "$deadline" ] || break
    sleep 1
  done
}

start_ifupdown() {
  switch_interfaces "$1" "$path" "$ENTRY/blobs/$blob"
}

return_ifupdown() {
  switch_interfaces 60 "$ENTRY/blobs/$blob" "$path"
}

# switch_interfaces SECONDS FROM TO: takes the interfaces in $name down with one file, and brings them up with the
# other. Each file has only some of them. An interface that failed to come up counts as down, so ifdown needs --force,
# and may leave addresses.
# shellcheck disable=SC2086 # $name is a list
switch_interfaces() {
  local limit=$1 from=$2 to=$3 device
  [ -n "$name" ] || return 0
  run_within "$limit" ifdown --force --allow=auto -i "$from" $name
  for device in $name; do
    ip addr flush dev "$device" scope global 2>/dev/null
  done
  run_within "$limit" ifup --allow=auto -i "$to" $name
}

start_sysctl() { # only the two settings of net ipv6, whatever else the file has
  local group value device
  for group in all default; do
    value=$(sed -n "s/^net.ipv6.conf.$group.disable_ipv6 = //p" "$ENTRY/blobs/$blob")
    echo "$value" >"/proc/sys/net/ipv6/conf/$group/disable_ipv6" || return
  done
  # IPv6 stays off on these, or guests could reach the node there.
  for device in $(list_ports_and_firewall_bridges); do
    echo 1 >"/proc/sys/net/ipv6/conf/${device##*/}/disable_ipv6"
  done
  return 0
}

return_sysctl() {
  : # restore_network does it
}

# --- Reading an interfaces file ---

has_stanza() { # FILE INTERFACE
  grep -q "^[[:blank:]]*iface[[:blank:]]\+$2\([[:blank:]]\|$\)" "$1"
}

# list_commands FILE up|down: prints INTERFACE COMMAND for each command of that kind.
list_commands() {
  awk -v kind="$2" '
    $1 == "iface" { device = $2 }
    $1 ~ "^(pre-|post-)?" kind "$" {
      sub(/^[ \t]*[^ \t]+[ \t]+/, "")
      sub(/[ \t\r]+$/, "")
      print device, $0
    }' "$1" 2>/dev/null
}

list_new_commands() { # up|down
  list_commands "$ENTRY/blobs/$blob" "$1" | without <(list_commands "$path" "$1")
}

# --- The state of the network ---
# It is some lists, with a line for each thing. The function list_NAME prints the list NAME. $ENTRY/network has the
# lists as they were before the trial, and $ENTRY/network/tried as the trial has made them.

# without FILE: copies its input, but leaves out the lines that the file has.
without() {
  grep -vxFf "$1"
}

list_settings() { # FILE:VALUE
  grep -s . /proc/sys/net/ipv4/{ip_forward,conf/{all,default,*}/{forwarding,proxy_arp}} \
    /proc/sys/net/ipv6/conf/{all,default,*}/disable_ipv6
}

list_addresses() { # DEVICE ADDRESS/LENGTH
  local device address
  ip -o addr show scope global permanent | while read -r _ device _ address _; do
    echo "$device $address"
  done
}

list_ports() { # /sys/class/net/BRIDGE/brif/PORT
  compgen -G '/sys/class/net/*/brif/*'
}

list_ports_and_firewall_bridges() {
  list_ports
  compgen -G '/sys/class/net/fwbr*'
}

list_devices() {
  (cd /sys/class/net && printf '%s\n' *)
}

list_devices_up() {
  ip -o link show up | awk -F '[:@] ?' '{ print $2 }'
}

list_routes() {
  ip route show | sed 's/ linkdown//'
}

list_routes6() {
  ip -6 route show proto boot | sed 's/ linkdown//'
}

list_all_routes() {
  list_routes
  list_routes6
}

list_rules() { # as ip rule add takes them
  ip rule show | sed 's/^\([0-9]*\):/pref \1/; s/ \[detached\]//'
}

list_filters() { # *TABLE -A RULE, and then the line "whole" if iptables-save has succeeded
  { iptables-save && echo whole; } | awk '/^whole/; /^\*/ { table = $0 } /^-A/ { print table, $0 }'
}

write_lists() { # DIRECTORY
  local directory=$1 list
  mkdir -p "$directory" || return
  for list in addresses ports devices devices_up routes routes6 rules filters; do
    "list_$list" >"$directory/$list"
  done 2>/dev/null
  echo whole >"$directory/whole"
}

save_network() {
  local draft=$ENTRY/network.tmp
  rm -rf "$ENTRY/network" || return
  mkdir -p "$draft" || return
  list_settings >"$draft/settings"
  list_connected_links >"$draft/links"
  list_silent_gateways >"$draft/silent"
  write_lists "$draft" || return
  mv "$draft" "$ENTRY/network"
}

# adopt_outside_changes: adds to the saved lists what others have changed since the trial began, so that it stays as it
# is. A guest may have started, or pacemaker may have moved an address to another node.
adopt_outside_changes() {
  local saved=$ENTRY/network tried list
  [ -s "$saved/tried/whole" ] || return 0
  write_lists "$saved/now" || return 0
  for tried in "$saved"/tried/*; do
    list=${tried##*/}
    without "$saved/now/$list" <"$tried" >"$saved/gone"
    {
      without "$saved/gone" <"$saved/$list"
      without "$tried" <"$saved/now/$list"
    } >"$saved/next"
    mv "$saved/next" "$saved/$list"
  done
  rm -rf "$saved/tried"
}

# --- What the programs leave undone ---

is_guest_interface() { # as IsGuestInterface in cluster/assess/netcheck
  case $1 in
  tap* | veth* | vnet* | fwpr* | fwln* | vif*) return 0 ;;
  *) return 1 ;;
  esac
}

plug_guests() { # Debian's ifupdown2 takes the guests' interfaces out of the bridge
  local bridge port
  while IFS=/ read -r _ _ _ _ bridge _ port; do
    is_guest_interface "$port" || continue
    if [ -e "/sys/class/net/$port" ] && [ ! -e "/sys/class/net/$port/master" ]; then
      ip link set "$port" master "$bridge" up
    fi
  done <"$ENTRY/network/ports"
}

keep_routes() { # a route that was set by hand is lost when its address moves to another interface
  local route
  cat "$ENTRY/network"/routes{,6} |
    grep -v -e ^default -e 'proto kernel' |
    without <(list_all_routes) |
    while read -r route; do
      move_route "$route"
    done
} 2>/dev/null

# move_route ROUTE: adds the route on the interface that has got the address of its old interface.
move_route() {
  local route=$1 saved=$ENTRY/network/addresses old_device new_device old_line new_line
  old_device=${route#* dev }
  old_device=${old_device%% *}
  old_line=$(grep -m 1 "^$old_device " "$saved") || return 0
  # An interface that has had the address all along does not count.
  new_line=$(list_addresses | without "$saved" | grep -m 1 -F " ${old_line#* }") || return 0
  new_device=${new_line% *}
  [ "$new_device" != "$old_device" ] || return 0
  # shellcheck disable=SC2086 # the words of the route
  ip route add ${route/ dev $old_device/ dev $new_device}
}

delete_unused_vlans() { # ifreload leaves a VLAN without an auto line behind when its stanza goes
  local vlan device
  for vlan in /proc/net/vlan/*; do
    device=${vlan##*/}
    [ -e "/sys/class/net/$device" ] || continue
    has_stanza "$path" "$device" || continue
    has_stanza "$ENTRY/blobs/$blob" "$device" && continue
    compgen -G "/sys/class/net/$device/upper_*" >/dev/null && continue
    [ -n "$(ip -o addr show dev "$device" scope global)" ] || ip link del "$device"
  done
} 2>/dev/null

# restore_network: makes the network what the saved lists say.
restore_network() {
  [ -e "$ENTRY/network" ] || return 0
  restore_devices
  plug_guests
  restore_settings
  restore_addresses
  restore_list routes ip route
  restore_list routes6 ip -6 route
  restore_list rules ip rule
  delete_new_filters
} 2>/dev/null

restore_devices() {
  local device
  # An ifreload that was killed does not know what it has made.
  for device in $(list_devices | without "$ENTRY/network/devices"); do
    if has_stanza "$ENTRY/blobs/$blob" "$device"; then
      ip link del "$device"
    fi
  done
  without <(list_devices_up) <"$ENTRY/network/devices_up" | while read -r device; do
    ip link set "$device" up
  done
}

restore_settings() {
  local file value
  while IFS=: read -r file value; do
    [ "$(<"$file")" = "$value" ] || echo "$value" >"$file"
  done <"$ENTRY/network/settings"
}

restore_addresses() {
  local saved=$ENTRY/network/addresses device address
  list_addresses | without "$saved" | while read -r device address; do
    ip addr del "$address" dev "$device"
  done
  without <(list_addresses) <"$saved" | while read -r device address; do
    ip addr add "$address" dev "$device"
  done
}

# restore_list NAME COMMAND...: the command deletes and adds the lines of the list.
# shellcheck disable=SC2086 # the words of a line
restore_list() {
  local list=$1 saved=$ENTRY/network/$1 line
  shift
  "list_$list" | without "$saved" | while read -r line; do
    "$@" del $line
  done
  without <("list_$list") <"$saved" | while read -r line; do
    "$@" add $line
  done
}

delete_new_filters() {
  local saved=$ENTRY/network/filters table rule
  grep -qx whole "$saved" || return 0 # else old rules would count as new
  list_filters | without "$saved" | while read -r table _ rule; do
    printf '%s\n-D %s\nCOMMIT\n' "$table" "$rule" | iptables-restore -n
  done
}
