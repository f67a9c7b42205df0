# Blocks cluster traffic for a drill.
#
# A transient unit sets the rules and removes them when it ends, for whatever reason. So the fault ends without clusterctl,
# and a reboot leaves nothing of it. The rules have a table of their own: a drop there counts whatever other tables accept.

# shellcheck disable=SC2154 # change.sh sets n
op_block() { # $name has words of the form PROTOCOL,ADDRESS,PORT
  local rules=$ENTRY/drill.nft nft
  [ ! -e "$rules.begun" ] || return 0
  nft=$(PATH=$PATH:/usr/sbin:/sbin command -v nft) || fail 'drills require nft; install the nftables package' || return
  print_drill_rules >"$rules" || return
  "$nft" --check -f "$rules" || return
  # The journal is put away before the rules apply, so the unit gets them as an argument. It waits for op.DrillLead.
  systemd-run -q --collect --unit=clusterctl-drill -p ExecStopPost="-$nft delete table inet clusterctl_drill" \
    /bin/sh -c "sleep 3 && $nft '$(<"$rules")' && sleep $n" || return
  : >"$rules.begun"
}

op_unblock() {
  if systemctl -q is-active clusterctl-drill; then
    systemctl stop clusterctl-drill
  fi
}

# print_drill_rules: all nodes of a link listen on the same UDP port, and corosync-qdevice is a TCP client.
# shellcheck disable=SC2154 # change.sh sets name
print_drill_rules() {
  local word protocol address port family port_field incoming='' outgoing=''
  for word in $name; do
    IFS=, read -r protocol address port <<<"$word"
    family=ip port_field=dport
    [[ $address != *:* ]] || family=ip6
    [ "$protocol" = udp ] || port_field=sport
    incoming+="$family saddr $address $protocol $port_field $port drop; "
    outgoing+="$family daddr $address $protocol dport $port drop; "
  done
  echo "table inet clusterctl_drill { chain input { type filter hook input priority -1; $incoming};" \
    "chain output { type filter hook output priority -1; $outgoing}; }"
}
