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
  apt-get -q=1 -y -o DPkg::Lock::Timeout=300 "$@" "${verb[@]}"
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

# refresh_dnf: dnf gives up at the first repository that does not answer, so then each is tried by itself. The
# last line says if some have answered, in the words of zypper.
refresh_dnf() {
  local repository output has_answered=''
  make_dnf_cache >/dev/null && return
  for repository in $(dnf -q repolist 2>/dev/null | sed '1d; s/ .*//'); do
    if output=$(make_dnf_cache --repo="$repository"); then
      has_answered=yes
    else
      echo "${output##*$'\n'}"
    fi
  done
  # Do not reword: hasRefreshedAny in package upgrade matches this.
  [ -z "$has_answered" ] || echo 'Some of the repositories have not been refreshed.'
  return 1
}

make_dnf_cache() { # OPTION...: --setopt does not reach the repositories of plugins
  local output status
  output=$(dnf -y --refresh --setopt='*.skip_if_unavailable=0' "$@" makecache 2>&1)
  status=$?
  echo "$output"
  [[ $status == 0 && $output != *'Ignoring repositories: '* ]]
}

refresh_lists() { # MANAGER
  case $1 in
  apt-get) apt-get -q=1 -o APT::Update::Error-Mode=any update ;;
  dnf) refresh_dnf ;;
  zypper) run_zypper refresh ;;
  esac
}

list_updates() { # MANAGER
  case $1 in
  apt-get) apt_upgrade --simulate --verbose-versions ;;
  dnf) run_dnf -q check-update || [ $? = 100 ] ;;
  zypper) run_zypper --no-refresh list-updates ;;
  esac
}

# list_more_updates MANAGER: is list_updates with what that leaves out. For apt these are only the phased updates.
list_more_updates() {
  case $1 in
  apt-get) apt_upgrade --simulate -o APT::Get::Always-Include-Phased-Updates=true ;;
  dnf) run_dnf -q --setopt='disable_excludes=all,*' --disableplugin=versionlock check-update ;;
  zypper) run_zypper --no-refresh list-updates --all ;;
  esac
}

# update_with_zypper OPTION...: zypper names an option for licenses, which the admin cannot give to clusterctl.
update_with_zypper() {
  run_zypper --no-refresh update "$@" 2>&1 |
    sed -u '/--auto-agree-with-licenses/c To accept it, set autoAgreeWithLicenses = yes in /etc/zypp/zypper.conf.'
  return "${PIPESTATUS[0]}"
}

# update_with_dnf: dnf succeeds although a script of a package has failed after its installation. The admin should see that.
update_with_dnf() {
  run_dnf upgrade 2>&1 |
    awk '{ print; fflush() } /[Ee]rror in .* scriptlet/ { errors = errors $0 "\n" } END { printf "%s", errors; exit errors != "" }'
  [ "${PIPESTATUS[*]}" = '0 0' ]
}

download_updates() { # MANAGER
  case $1 in
  apt-get) apt_upgrade --download-only ;;
  dnf) run_dnf upgrade --downloadonly ;;
  zypper) update_with_zypper --download-only ;;
  esac
}

install_updates() { # MANAGER
  case $1 in
  apt-get) apt_upgrade -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold ;;
  dnf) update_with_dnf ;;
  zypper) update_with_zypper ;;
  esac
}

# check_updates MANAGER N: repeats checkUpdates of package upgrade, because the lists may have been refreshed since.
# With N 1, the cluster has settings that corosync refuses after 3.1.
check_updates() {
  local list package old new vital='corosync|corosync-qdevice|pacemaker|proxmox-ve|pve-cluster|pve-ha-manager'
  if ! list=$(list_updates "$1"); then
    echo "$list"
    return 1
  fi
  if grep -E "^(Remv|Purg) ($vital)[ :]" <<<"$list"; then
    echo "nothing was installed: the upgrade would now remove packages that the cluster requires; check the package sources"
    return 1
  fi
  while read -r package new; do
    [ -n "$(release_of "$package" "$new")" ] || continue
    old=$(installed_version "$1" "$package")
    if [[ -n $old && $(release_of "$package" "$old") != "$(release_of "$package" "$new")" ]]; then
      echo "nothing was installed: the upgrade would now move $package to a new release ($old to $new); check the package sources"
      return 1
    elif [[ $package:$2 == corosync:1 && $old == 3.[01].* && $new != 3.[01].* ]]; then
      echo "nothing was installed: the upgrade would now install corosync $new, which cannot join the cluster; hold back the package"
      return 1
    fi
  done < <(print_new_versions <<<"$list")
}

print_new_versions() { # reads the output of list_updates, and prints "NAME VERSION" without the epoch
  sed -nE -e 's/^Inst ([^ :]+)[^(]*\(([0-9]+:)?([^ ]+) .*/\1 \3/p' \
    -e 's/^ +(base-files|proxmox-ve) \([^ ]+ => ([0-9]+:)?([^ ]+)\)$/\1 \3/p' \
    -e 's/^([^ ]+)\.[^ .]+ +([0-9]+:)?([0-9][^ ]*) .*/\1 \3/p' \
    -e 's/^v[^l].*\| ([^ |]+) +\|[^|]*\| +([0-9]+:)?([^ |]+) +\|[^|]*$/\1 \3/p'
}

# release_of PACKAGE VERSION: prints the part of the version that changes only with a release, if the package shows
# that. These are corosync, and releasePackages of package upgrade.
release_of() {
  case $1:$2 in
  base-files:*ubuntu* | sles-release:* | SLES_SAP-release:* | openSUSE-release:* | Leap-release:*)
    [[ $2 =~ ^[0-9]+(\.[0-9]+)? ]] && echo "${BASH_REMATCH[0]}"
    ;;
  corosync:* | base-files:* | proxmox-ve:* | ceph-base:* | fedora-release-common:* | redhat-release:* | \
    almalinux-release:* | rocky-release:* | centos-stream-release:* | oraclelinux-release:*)
    echo "${2%%[!0-9]*}"
    ;;
  esac
}

installed_version() { # MANAGER PACKAGE: prints it without the epoch, or nothing
  if [ "$2" = corosync ]; then
    corosync -v | sed -nE "s/.*version '([0-9][^']*)'.*/\1/p"
  elif [ "$1" = apt-get ]; then
    dpkg-query --show --showformat='${db:Status-Status} ${Version}\n' "$2" | sed -nE 's/^installed ([0-9]+:)?//p'
  else
    rpm --query --queryformat 'installed %{VERSION}-%{RELEASE}\n' "$2" | sed -n 's/^installed //p'
  fi
} 2>/dev/null </dev/null

check_and_install_updates() { # MANAGER N
  if [ "$1" = apt-get ]; then
    dpkg --force-confold --configure -a # after a power cut; if this fails, a corrected package may still help
  fi
  check_updates "$@" || return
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
    ZYPP_LOCK_TIMEOUT=300 zypper --non-interactive needs-rebooting >/dev/null
    [ $? = 102 ]
    ;;
  *) return 1 ;;
  esac
} 2>/dev/null </dev/null
