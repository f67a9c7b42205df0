# Reads what configures the interfaces of a node, and how they are. survey.sh follows, and ends the answer.
version=$(ifreload -V 2>/dev/null </dev/null) || version=
[ -n "$version" ] || ! command -v ifup >/dev/null || version=ifupdown
manager=
for name in /etc/netplan/*.yaml; do [ ! -e "$name" ] || manager=netplan; done
for name in /etc/systemd/network/*.network; do
  [ ! -e "$name" ] || ! active systemd-networkd || manager=${manager:-systemd-networkd}
done
! active NetworkManager || manager=${manager:-NetworkManager}
put version 0 "$version"
put manager 0 "$manager"
run hooks ls /etc/network/if-pre-up.d
[ ! -e /etc/network/interfaces ] || file main /etc/network/interfaces
[ ! -e /etc/network/interfaces.new ] || file pending /etc/network/interfaces.new
run kernel ip -j -d addr
run routes ip -j route show default
run routes6 ip -6 -j route show default
login=$SSH_CONNECTION pid=$PPID
while [ -z "$login" ] && [ "${pid:-1}" -gt 1 ]; do # sudo hides it, but a process above has it
  login=$(tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=//p')
  pid=$(sed -n 's/^PPid:[[:blank:]]*//p' "/proc/$pid/status")
done 2>/dev/null
put login 0 "$login"
[ ! -e /etc/sysctl.d/disable-ipv6.conf ] || file ipv6file /etc/sysctl.d/disable-ipv6.conf
file ipv6off /proc/sys/net/ipv6/conf/all/disable_ipv6
run ipv6used ss -6 -Htn state established
