# Looks for signs of life from a node that is supposed to be powered off.
# Needs: reach.sh

list_answering_addresses() { # 'ADDRESS...': tries all at the same time, and prints each that answers, with the protocol
  local address
  for address in $1; do
    print_sign_of_life "$address" 2>/dev/null </dev/null &
  done
  wait
}

print_sign_of_life() { # ADDRESS
  local output status ping_pid
  # Linux trusts an answer to ARP for up to 45 seconds, so it may be from before the power was lost.
  ip neigh flush to "$1" >/dev/null
  ping -q -c 1 -i 0.2 -w 2 "$1" >/dev/null &
  ping_pid=$!
  # shellcheck disable=SC2016 # the inner bash expands $0
  output=$(timeout 2 bash -c ': <"/dev/tcp/$0/22"' "$1" 2>&1)
  status=$?
  if wait "$ping_pid"; then
    echo "$1 (ping)"
  elif [[ $status == 0 || $output == *refused* ]]; then
    echo "$1 (TCP port 22)"
  elif has_answered_arp "$1"; then
    echo "$1 (ARP)"
  fi
}
