# Reads what a check wants to know besides the facts. Arguments: names to resolve.
resolve "$@"
# Interfaces: name, MTU, mode of a bond, what it is made of. An interface without an address may be part of one with.
devices=
for dir in /sys/class/net/*/; do
  mtu=0 mode=- lower=
  dev=${dir%/}
  IFS= read -r mtu <"$dir/mtu"
  [ -e "$dir/bonding/mode" ] && IFS=' ' read -r mode _ <"$dir/bonding/mode"
  for part in "$dir"lower_*; do [ -e "$part" ] && lower+=" ${part##*/lower_}"; done
  devices+="${dev##*/} $mtu $mode$lower"$'\n'
done 2>/dev/null
put devices 0 "$devices"
run addrs ip -o addr show up
run links ip -o link show
# What the interfaces are to be at the next boot, with the files that are named there.
interfaces=
add() {
  local name out
  for name; do
    out=
    [ -f "$name" ] && IFS= read -r -d '' out <"$name"
    interfaces+=$out$'\n'
  done
}
if cd /etc/network 2>/dev/null; then
  add interfaces
  while read -r word names || [ -n "$word" ]; do
    case $word in
    source) add $names ;;
    source-directory) for dir in $names; do add "$dir"/*; done ;;
    esac
  done 2>/dev/null <interfaces
fi
put interfaces 0 "$interfaces"
[ ! -x /usr/bin/pmxcfs ] || run datacenter timeout -s KILL 3 cat /etc/pve/datacenter.cfg
file meminfo /proc/meminfo
# Storage by network: NFS, SMB, iSCSI, NVMe, Ceph.
run storage ss -Htn state established '( dport = :2049 or dport = :445 or dport = :3260 or dport = :4420 or dport = :3300 or dport = :6789 or ( dport >= :6800 and dport <= :7300 ) )'
if command -v dpkg-query >/dev/null; then
  run packages dpkg-query -W -f '${Package} ${Version} ${db:Status-Status}\n' 'libqb[0-9]*' 'libknet[0-9]*'
elif command -v rpm >/dev/null; then
  run packages rpm -q --qf '%{NAME} %{VERSION}-%{RELEASE} installed\n' libqb libknet1
fi
filter
put end 0 ''
