# Reads which addresses NetworkManager and netplan configure at the next boot. Without them it starts no program.

look_at_boot_network() {
  local has_manager=''
  if has_program nmcli && active NetworkManager; then
    has_manager=yes
    run nm-enabled with_time_limit systemctl is-enabled NetworkManager
    run nm-list with_time_limit nmcli -t -e no -f UUID,DEVICE,FILENAME connection show
    run nm-profiles list_loaded_profiles
    run nm-files list_saved_profiles
  fi
  if has_program netplan && compgen -G '/etc/netplan/*.yaml' >/dev/null; then
    has_manager=yes
    run netplan print_netplan
  fi
  if [ -n "$has_manager" ]; then
    run boot-devices ip -j -d addr
    run boot-others list_other_addresses
  fi
}

with_time_limit() {
  timeout $((2 * ${tool_limit:-5})) "$@"
}

list_loaded_profiles() {
  local uuids fields=(connection.{uuid,id,interface-name,master,autoconnect,autoconnect-priority} ipv{4,6}.{method,addresses})
  uuids=$(with_time_limit nmcli -g UUID connection show) || return
  [ -n "$uuids" ] || return 0
  local IFS=$',\n'
  # shellcheck disable=SC2086 # a list of UUIDs
  with_time_limit nmcli -t -e no -f "${fields[*]}" connection show $uuids
}

# list_saved_profiles: prints the path of each keyfile, and its lines without the secrets. The daemon may not have read them.
list_saved_profiles() {
  local path keys='uuid|id|interface-name|master|controller|autoconnect(-priority)?|method|address(es)?[0-9]*'
  for path in /{etc,usr/lib}/NetworkManager/system-connections/*; do
    [[ -f $path && $path != *'~' ]] || continue
    [[ $(stat -Lc '%u %a' "$path") == '0 '?00 ]] || continue # NetworkManager ignores other files
    printf '%s\n' "$path"
    grep -aE "^\s*(\[|($keys)\s*=)" "$path" || [ $? = 1 ] || return 2
  done
}

# print_netplan: if a file is invalid, netplan 1.1 prints only a message, and exits with 0.
print_netplan() {
  local text
  text=$(with_time_limit netplan get) || return
  if [[ -z $text && $(with_time_limit netplan get 2>&1) == *@([Ee]rror|failed|Invalid)* ]]; then
    return 1
  fi
  printf '%s\n' "$text"
}

# list_other_addresses: prints the addresses that other programs may configure at boot.
list_other_addresses() {
  local pattern='^\s*(address\b|ip(v6)?addr)|^[^#]*\b(ip(v6)?\s+(-\S+\s+)*a|ifconfig\s|ip=)'
  local path lines places=(
    /etc/{systemd/network,systemd/system,NetworkManager/dispatcher.d,networkd-dispatcher,frr}
    /etc/{rc.local,rc.d/rc.local,crontab,cron.d} /usr/local/{bin,sbin} /proc/cmdline
  )
  ! has_program ifup || places+=(/etc/network)
  for path in /etc/sysconfig/network-scripts/ifcfg-*; do
    ! grep -qsiE '^NM_CONTROLLED=.?no' "$path" || places+=("$path")
  done
  lines=$(with_time_limit grep -rhsIiE --exclude='*.bak' "$pattern" "${places[@]}")
  [ $? != 124 ] || return 124
  grep -oE '([0-9]+\.){3}[0-9]+' <<<"$lines"
  grep -oE '[[:xdigit:]]*(:[[:xdigit:]]*){2,}' <<<"$lines"
  return 0
}
