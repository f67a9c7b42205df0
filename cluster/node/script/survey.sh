# Reads what a check needs besides the facts. Arguments: names to resolve.

# put_devices: records a line for each interface: its name, its MTU, its mode if it is a bond, and the interfaces below
# it. An interface without an address may be part of one that has one.
put_devices() {
  local dir device mtu bond_mode link lower devices=''
  for dir in /sys/class/net/*/; do
    device=${dir%/}
    mtu=0
    IFS= read -r mtu <"$dir/mtu"
    bond_mode=-
    if [ -e "$dir/bonding/mode" ]; then
      IFS=' ' read -r bond_mode _ <"$dir/bonding/mode"
    fi
    lower=''
    for link in "$dir"lower_*; do
      if [ -e "$link" ]; then
        lower+=" ${link##*/lower_}"
      fi
    done
    devices+="${device##*/} $mtu $bond_mode$lower"$'\n'
  done 2>/dev/null
  put devices 0 "$devices"
}

# add_boot_config PATH...: appends the files to boot_config.
add_boot_config() {
  local path content
  for path; do
    content=''
    if [ -f "$path" ]; then
      IFS= read -r -d '' content <"$path"
    fi
    boot_config+=$content$'\n'
  done
}

# put_boot_config: records how the interfaces are configured at the next boot, including the files that are sourced.
put_boot_config() {
  local boot_config='' keyword patterns dir
  if cd /etc/network 2>/dev/null; then
    add_boot_config interfaces
    while read -r keyword patterns || [ -n "$keyword" ]; do
      # shellcheck disable=SC2086 # the patterns are meant to be split and expanded
      case $keyword in
      source) add_boot_config $patterns ;;
      source-directory)
        for dir in $patterns; do
          add_boot_config "$dir"/*
        done
        ;;
      esac
    done 2>/dev/null <interfaces
  fi
  put interfaces 0 "$boot_config"
}

put_storage_connections() {
  local nfs='dport = :2049' smb='dport = :445' iscsi='dport = :3260' nvme='dport = :4420' nbd='dport = :10809'
  local drbd='( dport >= :7788 and dport <= :7799 )'
  local ceph='dport = :3300 or dport = :6789 or ( dport >= :6800 and dport <= :7300 )'
  [ ! -e /proc/drbd ] || drbd='( dport >= :7000 and dport <= :7999 and dport != :7630 )' # LINSTOR's range, without Hawk's port
  local both_ways="$nfs or $iscsi or $nvme or $nbd or $drbd"
  run storage ss -Htn state established "( $smb or $ceph or $both_ways or ${both_ways//dport/sport} )"
  run mountsources list_mount_sources
}

# list_mount_sources: prints the addresses from which the node reaches the servers of its mounts. NFS closes an idle connection.
list_mount_sources() {
  local server
  sed -nE 's/^\S+ \S+ \S+ \S*,addr=([^, ]+).*/\1/p' /proc/mounts | sort -u | while read -r server; do
    ip -o route get "$server" | sed -nE 's/.* src (\S+).*/\1/p'
  done
}

put_library_versions() {
  if has_program dpkg-query; then
    # shellcheck disable=SC2016 # dpkg-query expands the fields
    run packages dpkg-query -W -f '${Package} ${Version} ${db:Status-Status}\n' 'libqb[0-9]*' 'libknet[0-9]*'
  elif has_program rpm; then
    run packages rpm -q --qf '%{NAME} %{VERSION}-%{RELEASE} installed\n' libqb libknet1
  fi
}

resolve "$@"
put_devices
run addrs ip -o addr show up
run links ip -o link show
put_boot_config
look_at_boot_network
if [ -x /usr/bin/pmxcfs ]; then
  run datacenter timeout -s KILL 3 cat /etc/pve/datacenter.cfg
fi
file meminfo /proc/meminfo
put_storage_connections
put_library_versions
filter
put end 0 ''
