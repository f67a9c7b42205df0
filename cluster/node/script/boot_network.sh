# Reads which addresses NetworkManager and netplan configure at the next boot. Without them it starts no program.

look_at_boot_network() {
  local has_nm='' has_netplan=''
  if has_program nmcli && active NetworkManager; then
    has_nm=yes
  fi
  if has_program netplan && compgen -G '/etc/netplan/*.yaml' >/dev/null; then
    has_netplan=yes
  fi
  [ -n "$has_nm$has_netplan" ] || return 0
  put boot-user 0 "$EUID"
  [ "$EUID" = 0 ] || return 0 # only root can read the settings
  [ -z "$has_nm" ] || look_at_network_manager
  [ -z "$has_netplan" ] || look_at_netplan
  if active systemd-networkd; then
    run networkd with_time_limit networkctl --json=short status --all
  fi
  run boot-devices ip -j -d addr
  run boot-routes4 ip -j -4 route show default
  run boot-routes6 ip -j -6 route show default
  run boot-others list_other_addresses
  run boot-dhcp-clients grep -hsxE 'dhclient|dhcpcd|udhcpc' /proc/[0-9]*/comm
  if may_run_cloud_init; then
    run boot-cloud-init list_cloud_init_files
  fi
}

with_time_limit() {
  timeout $((2 * ${tool_limit:-5})) "$@"
}

look_at_network_manager() {
  run nm-enabled with_time_limit systemctl is-enabled NetworkManager
  run nm-devices with_time_limit nmcli -t -e no -f GENERAL.DEVICE,GENERAL.STATE,DHCP4,DHCP6,CONNECTIONS device show
  run nm-profiles with_time_limit nmcli -t -e no -f UUID,DEVICE,AUTOCONNECT-PRIORITY,FILENAME connection show
  run nm-files list_saved_profiles
}

# list_saved_profiles: prints the path of each profile, and its lines without the secrets. nmcli cannot tell what is in the
# files, because the daemon may not have read them.
list_saved_profiles() {
  local path keys='uuid|interface-name|master|controller|autoconnect(-priority)?|method|gateway|address(es)?[0-9]*'
  for path in /{etc,usr/lib}/NetworkManager/system-connections/*; do
    [[ -f $path && $path != *'~' ]] || continue
    [[ $(stat -Lc '%u %a' "$path") == '0 '?00 ]] || continue # NetworkManager ignores other files
    printf '%s\n' "$path"
    grep -aE "^\s*(\[|($keys)\s*=)" "$path" || [ $? = 1 ] || return 2
  done
  keys='UUID|MASTER|BRIDGE|TEAM_MASTER|ONBOOT|AUTOCONNECT_PRIORITY|BOOTPROTO|GATEWAY|IPADDR[0-9]*|IPV6(_AUTOCONF|_DEFAULTGW|ADDR|ADDR_SECONDARIES)'
  for path in /etc/sysconfig/network-scripts/ifcfg-*; do
    [[ -f $path && $path != *:* ]] || continue
    printf '%s\n' "$path"
    grep -aE "^\s*($keys)=" "$path" || [ $? = 1 ] || return 2
    grep -ahs '^\s*IPADDR=' "$path":* || : # aliases
  done
}

look_at_netplan() {
  run netplan print_netplan
  run netplan-keys list_netplan_keys
  # This command came with version 0.106. Before that, netplan set treats lists and files differently.
  run netplan-recent compgen -G '/usr/share/netplan/netplan*/cli/commands/status.py'
}

# print_netplan: if a file is invalid, netplan 1.1 prints only a message, and exits with 0.
print_netplan() {
  local text
  text=$(with_time_limit netplan get) || return
  if [[ -z $text && $(with_time_limit netplan get 2>&1) == *@([Ee]rror|failed|Invalid)* ]]; then
    return 1
  fi
  drop_netplan_secrets <<<"$text"
}

# drop_netplan_secrets: keeps the values of only those settings of a device that clusterctl reads. Others have keys and passwords.
drop_netplan_secrets() {
  local line is_needed=yes setting='^ {6}([^ -][^:]*):'
  local needed='^(match|set-name|activation-mode|renderer|dhcp4|gateway[46]|addresses|routes)$'
  while IFS= read -r line; do
    if [[ $line != '      '* ]]; then
      is_needed=yes
    elif [[ $line =~ $setting ]]; then
      local key=${BASH_REMATCH[1]}
      is_needed=''
      [[ ! $key =~ $needed ]] || is_needed=yes
      [ -n "$is_needed" ] || printf '      %s:\n' "$key"
    fi
    [ -z "$is_needed" ] || printf '%s\n' "$line"
  done
}

# list_netplan_keys: prints PATH:KEY: for each key in netplan's files. netplan does not tell which file defines a device.
list_netplan_keys() {
  local path
  for path in /{lib,etc,run}/netplan/*.yaml; do
    [ -f "$path" ] || continue
    grep -aHoE "[[:alnum:]_.-]+[\"']?\s*:(\s|$)" "$path" || [ $? = 1 ] || return 2
  done
}

# list_cloud_init_files: prints the network files that cloud-init may write again, each after "original" or "edited".
list_cloud_init_files() {
  local path setting='^network:\s*(\{\s*)?"?config"?:\s*"?disabled'
  local status=/run/cloud-init/status.json # cloud-init last wrote that at the end of this boot, if it ran
  ! grep -qszP "(?m)$setting" /etc/cloud/cloud.cfg{,.d/*.cfg} || return 0
  ! grep -qsw network-config=disabled /proc/cmdline || return 0
  for path in /etc/netplan/*cloud-init*.yaml /etc/NetworkManager/system-connections/cloud-init-* /etc/sysconfig/network-scripts/ifcfg-*; do
    [ -f "$path" ] || continue
    [[ $path != */ifcfg-* ]] || grep -q cloud-init "$path" || continue
    if [[ -e $status && $path -nt $status ]]; then
      printf 'edited %s\n' "$path"
    else
      printf 'original %s\n' "$path"
    fi
  done
}

# list_other_addresses: prints the lines with which other programs may configure addresses at boot. Only the path and the
# characters of addresses are kept.
list_other_addresses() {
  local pattern='^\s*(address\b|ip(v6)?addr)|^[^#]*\b(ip(v6)?\s+(-\S+\s+)*a|ifconfig\s|ip=)'
  local path line lines places=(
    /etc/{systemd/network,systemd/system,NetworkManager/dispatcher.d,networkd-dispatcher,frr}
    /etc/{rc.local,rc.d/rc.local,crontab,cron.d} /var/spool/cron /usr/local/{bin,sbin} /proc/cmdline
  )
  ! has_program ifup || places+=(/etc/network)
  for path in /etc/sysconfig/network-scripts/ifcfg-*; do
    ! grep -qsiE '^NM_CONTROLLED=.?no' "$path" || places+=("$path")
  done
  lines=$(with_time_limit grep -rHsIiE --exclude='*.bak' "$pattern" "${places[@]}")
  [ $? != 124 ] || return 124
  while IFS=: read -r path line; do
    printf '%s:%s\n' "$path" "${line//[^[:xdigit:].:]/ }"
  done <<<"$lines"
}
