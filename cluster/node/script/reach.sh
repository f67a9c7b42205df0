# The Op that checks whether other nodes answer.

op_reach() {
  local silent
  silent=$(list_silent_addresses "$name")
  [ -n "$silent" ] || return 0
  fail "no response from ${silent//$'\n'/ } (tried ping, ARP and TCP port 22);" \
    "check the network and any firewall rules"
}

list_silent_addresses() { # 'ADDRESS...': tries all at the same time
  local address
  for address in $1; do
    is_reachable "$address" || echo "$address" &
  done
  wait
}

# is_reachable ADDRESS: reports whether it answers a ping, ARP, or on TCP port 22, which may be closed.
is_reachable() {
  local output
  ping -q -c 1 -i 0.2 -w 3 "$1" && return
  # shellcheck disable=SC2016 # the inner bash expands $0
  output=$(timeout 2 bash -c ': <"/dev/tcp/$0/22"' "$1" 2>&1) && return
  [[ $output == *refused* ]] || has_answered_arp "$1"
} >/dev/null 2>&1 </dev/null

# has_answered_arp ADDRESS: reports whether the machine has answered ARP, or the like for IPv6, when packets were just
# sent to it. The firewall of Proxmox VE drops everything else in a network until corosync.conf has a link there.
has_answered_arp() {
  local deadline=$((SECONDS + 6))
  while [ "$SECONDS" -lt "$deadline" ]; do
    case $(ip neigh show to "$1") in
    *REACHABLE*) return 0 ;;
    *DELAY* | *PROBE*) sleep 0.2 ;; # Linux checks an old entry five seconds after it was used
    *) return 1 ;;
    esac
  done
  return 1
}
