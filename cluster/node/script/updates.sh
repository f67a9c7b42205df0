# Runs the package manager for an upgrade of all packages.

# find_package_manager: prints apt-get, dnf or zypper. The package database decides, because each of them can be
# installed on other distributions too.
find_package_manager() {
  if [ -s /var/lib/dpkg/status ] && command -v apt-get >/dev/null; then
    echo apt-get
  elif command -v zypper >/dev/null; then
    echo zypper
  elif command -v dnf >/dev/null; then
    echo dnf
  fi
}

# apt_upgrade OPTION...: Proxmox VE supports only dist-upgrade. Elsewhere no package is removed.
apt_upgrade() {
  local verb=(--with-new-pkgs upgrade)
  if [ -x /usr/bin/pmxcfs ]; then
    verb=(dist-upgrade)
  fi
  apt-get -q -y -o DPkg::Lock::Timeout=300 "$@" "${verb[@]}"
}

# run_zypper ARGUMENT...: exit status 103 means that zypper has updated itself, and must run again for the rest.
# 107, a failed script of a package that is installed all the same, counts as a failure: the admin should see it.
run_zypper() {
  local status
  for _ in 1 2; do
    ZYPP_LOCK_TIMEOUT=300 zypper --non-interactive "$@"
    status=$?
    [ "$status" = 103 ] || break
  done
  case $status in
  102 | 106) return 0 ;; # a reboot is due, or a repository was skipped
  *) return "$status" ;;
  esac
}

# run_dnf ARGUMENT...: keeps to the lists that were checked. With --cacheonly, a missing package could not be fetched,
# nor the file lists without which needs-restarting of dnf5 fails.
run_dnf() {
  dnf -y --setopt='*.metadata_expire=-1' "$@"
}

refresh_dnf() { # with skip_if_unavailable, dnf succeeds although a repository does not answer
  local output status
  output=$(dnf -y --refresh makecache 2>&1)
  status=$?
  echo "$output"
  [[ $status == 0 && $output != *'Ignoring repositories: '* ]]
}

refresh_lists() { # MANAGER
  case $1 in
  apt-get) apt-get -q -o APT::Update::Error-Mode=any update ;;
  dnf) refresh_dnf ;;
  zypper) run_zypper refresh ;;
  esac
}

list_updates() { # MANAGER
  case $1 in
  apt-get) apt_upgrade --simulate ;;
  dnf) run_dnf -q check-update || [ $? = 100 ] ;;
  zypper) run_zypper --no-refresh list-updates ;;
  esac
}

download_updates() { # MANAGER
  case $1 in
  apt-get) apt_upgrade --download-only ;;
  dnf) run_dnf upgrade --downloadonly ;;
  zypper) run_zypper --no-refresh update --download-only ;;
  esac
}

install_updates() { # MANAGER
  case $1 in
  apt-get) apt_upgrade -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold ;;
  dnf) run_dnf upgrade ;;
  zypper) run_zypper --no-refresh update ;;
  esac
}

# check_updates MANAGER: repeats checkUpdates of package upgrade, because the lists may have been refreshed since.
check_updates() {
  local list old new vital='corosync|corosync-qdevice|pacemaker|proxmox-ve|pve-cluster|pve-ha-manager'
  if ! list=$(list_updates "$1"); then
    echo "$list"
    return 1
  fi
  if grep -E "^(Remv|Purg) ($vital)[ :]" <<<"$list"; then
    echo "nothing was installed: the upgrade would now remove what the cluster needs; check the package sources"
    return 1
  fi
  old=$(corosync -v | sed -nE "s/.*version '([0-9]+)\..*/\1/p")
  new=$(sed -nE -e 's/^Inst corosync[ :][^(]*\(([0-9]+:)?([0-9]+)\..*/\2/p' \
    -e 's/^corosync\.[^ ]+ +([0-9]+:)?([0-9]+)\..*/\2/p' \
    -e 's/^v[^l].*\| corosync +\|[^|]*\| +([0-9]+:)?([0-9]+)\..*/\2/p' <<<"$list" | head -n 1)
  if [[ -n $old && -n $new && $old != "$new" ]]; then
    echo "nothing was installed: the upgrade would now take corosync from version $old to $new; hold the package back"
    return 1
  fi
}

check_and_install_updates() { # MANAGER
  if [ "$1" = apt-get ]; then
    dpkg --force-confold --configure -a # after a power cut; if this fails, a corrected package may still help
  fi
  check_updates "$1" || return
  install_updates "$1"
}

needs_reboot() {
  local boot_time
  [ ! -e /run/reboot-required ] || return 0
  boot_time=$(sed -n 's/^btime //p' /proc/stat)
  [ -z "$(find /boot -maxdepth 1 -name 'vmlinuz-*' -newerct "@$boot_time")" ] || return 0
  case $(find_package_manager) in
  apt-get) needrestart -b -r l | grep -qE '^NEEDRESTART-(KSTA: [23]|SVC: )' ;;
  dnf) run_dnf needs-restarting -r | grep -q 'Reboot is required' ;;
  zypper)
    zypper --non-interactive needs-rebooting >/dev/null
    [ $? = 102 ]
    ;;
  *) return 1 ;;
  esac
} 2>/dev/null </dev/null
