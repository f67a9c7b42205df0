# Reads what may set the host name or write /etc/hosts at the next boot.

look_at_boot() {
  run boot-lines list_boot_lines
  if may_run_cloud_init; then # a later file overrides an earlier one
    run cloud-init grep_existing 'preserve_hostname|etc[_-]hosts' /etc/cloud/cloud.cfg{,.d/*.cfg} \
      /var/lib/cloud/instance/{vendor-,vendor2-,}cloud-config.txt
  fi
}

# list_boot_lines: prints the lines about the host name or /etc/hosts from what runs at boot, and from the scripts that it calls.
list_boot_lines() {
  local found scripts user_data=/var/lib/cloud/instance/cloud-config.txt files=(
    /etc/{rc.local,rc.d/rc.local,init.d/boot.local,crontab,cron.d,systemd/system,tmpfiles.d,sysctl.conf,sysctl.d}
    /etc/{network/if-up.d,NetworkManager/dispatcher.d,cloud/cloud.cfg.d/*.cfg} /var/spool/cron /usr/local/lib/systemd/system
    /var/lib/cloud/scripts/per-boot /proc/cmdline
  )
  ! grep -qsiE '^BOOTPROTO=.*dhcp' /etc/sysconfig/network/ifcfg-* || files+=(/etc/sysconfig/network/dhcp)
  found=$(timeout 10 grep -rhsIv '^\s*#' "${files[@]}")
  [ $? != 124 ] || return 124
  found=$(grep -oE '/(usr/local|opt|root|srv)/[[:alnum:]_./-]+|/[[:alnum:]_./-]+\.sh\b' <<<"$found" | sort -u |
    timeout 10 xargs -r -I{} find -L {} -maxdepth 0 -type f -size -1024k)
  [ $? != 124 ] || return 124
  mapfile -t scripts <<<"$found"
  if may_run_cloud_init; then # of the commands in the user data, only bootcmd runs at every boot
    sed -n "/^bootcmd:/,/^[a-z]/s|^|$user_data:|p" "$user_data" | grep -E 'hostname|/etc/hosts'
  fi
  grep_existing 'hostname|/etc/hosts' "${files[@]}" "${scripts[@]}"
}

grep_existing() { # PATTERN PATH...: prints FILE:LINE
  local path paths=(/dev/null)
  for path in "${@:2}"; do
    [ ! -e "$path" ] || paths+=("$path")
  done
  timeout $((3 * ${tool_limit:-5})) grep -rIHiE -e "$1" -- "${paths[@]}"
}
