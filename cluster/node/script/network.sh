# Reads the configuration and the state of a node's interfaces. survey.sh follows, and ends the answer.

put_ifupdown_version() {
  local version
  version=$(ifreload -V 2>/dev/null </dev/null) || version=''
  if [ -z "$version" ] && has_program ifup; then
    version=ifupdown
  fi
  put version 0 "$version"
}

# put_network_manager: records what else configures the network, if anything does.
put_network_manager() {
  local path manager=''
  for path in /etc/netplan/*.yaml; do
    if [ -e "$path" ]; then
      manager=netplan
    fi
  done
  for path in /etc/systemd/network/*.network; do
    if [ -e "$path" ] && active systemd-networkd; then
      manager=${manager:-systemd-networkd}
    fi
  done
  if active NetworkManager; then
    manager=${manager:-NetworkManager}
  fi
  put manager 0 "$manager"
}

# file_if_exists NAME PATH
file_if_exists() {
  if [ -e "$2" ]; then
    file "$1" "$2"
  fi
}

# put_ssh_connection: sudo hides SSH_CONNECTION, but an ancestor of this process has it.
put_ssh_connection() {
  local connection=$SSH_CONNECTION pid=$PPID
  while [ -z "$connection" ] && [ "${pid:-1}" -gt 1 ]; do
    connection=$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p')
    pid=$(sed -n 's/^PPid:[[:blank:]]*//p' "/proc/$pid/status")
  done 2>/dev/null
  put login 0 "$connection"
}

put_ifupdown_version
put_network_manager
run hooks ls /etc/network/if-pre-up.d
file_if_exists main /etc/network/interfaces
file_if_exists pending /etc/network/interfaces.new
run kernel ip -j -d addr
run routes ip -j route show default
run routes6 ip -6 -j route show default
put_ssh_connection
file_if_exists ipv6file /etc/sysctl.d/disable-ipv6.conf
file ipv6off /proc/sys/net/ipv6/conf/all/disable_ipv6
run ipv6used ss -6 -Htn state established
