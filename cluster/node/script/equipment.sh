# Reads what a machine has and lacks before it becomes a node. Arguments: programs to look for.
missing=
for program; do
  command -v "$program" >/dev/null
  code=$?
  put "program:$program" $code ''
  [ "$code" = 0 ] || missing=1
done
file os /etc/os-release
# The repository that has corosync is needed only to install it.
[ -z "$missing" ] || ! command -v dnf >/dev/null || run repositories timeout 60 dnf -q repolist
[ -e /etc/products.d/sle-ha.prod ]; put extension $? ''
run synchronized timeout 10 timedatectl show -p NTPSynchronized --value
! selinuxenabled 2>/dev/null || run labels timeout 60 restorecon -nrv /etc/corosync /var/lib/corosync
if active firewalld; then
  start_tool zone timeout 30 firewall-cmd --get-default-zone
  start_tool zones timeout 30 firewall-cmd --list-all-zones
  start_tool lasting timeout 30 firewall-cmd --permanent --list-all-zones
  put_tool zone
  put_tool zones
  put_tool lasting
fi
if command -v ufw >/dev/null; then
  run ufw timeout 30 ufw status
  run ufwrules timeout 30 ufw show added
fi
if active nftables || systemctl -q is-enabled nftables 2>/dev/null; then
  for conf in /etc/nftables.conf /etc/sysconfig/nftables.conf; do # each distribution has one of them
    [ ! -e "$conf" ] || file nftables "$conf"
  done
fi
filter
run ifaces ip -o link show
run ifaddrs ip -o addr show
put end 0 ''
