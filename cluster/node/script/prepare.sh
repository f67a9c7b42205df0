# shellcheck shell=bash
# Prepares a machine: installs packages and opens ports. It is sent with change.sh, which calls the functions op_KIND.
# Their arguments are the words of $name. Plan.Check refuses other words than those of clusterctl: see cluster/node/op.

package_patience=60 # seconds to wait while another package manager works; a new machine often updates itself

op_download() {
  run_with_name download_packages
}

op_install() {
  run_with_name install_packages
}

op_relabel() {
  run_quietly restorecon -irv /etc/corosync /var/lib/corosync || return 1
}

op_open() {
  run_with_name open_ports
}

op_close() {
  run_with_name close_ports
}

# run_with_name FUNCTION: calls it with the words of the operation. Some exit statuses mean something to change.sh, so that
# of a package manager is not passed on.
run_with_name() {
  local -a words
  # shellcheck disable=SC2154 # change.sh sets name
  read -r -a words <<<"$name"
  run_quietly "$1" "${words[@]}" || return 1
}

# download_packages MANAGER PACKAGE...: downloads packages and installs nothing.
download_packages() {
  case $1 in
  apt-get)
    refresh apt-get -q update
    packages apt-get -q -y --no-install-recommends --download-only install "${@:2}"
    ;;
  dnf) packages dnf -y --setopt=exit_on_lock=True --setopt=install_weak_deps=False install --downloadonly "${@:2}" ;;
  zypper) packages zypper --non-interactive install --no-recommends --download-only "${@:2}" ;;
  esac
}

# install_packages MANAGER PACKAGE...: installs packages, without those that are only recommended.
install_packages() {
  case $1 in
  apt-get) install_with_apt "${@:2}" ;;
  dnf) packages dnf -y --setopt=exit_on_lock=True --setopt=install_weak_deps=False install "${@:2}" ;;
  zypper) packages zypper --non-interactive install --no-recommends "${@:2}" ;;
  esac
}

# install_with_apt PACKAGE...: Debian enables sbd when it installs it. The packages of corosync and Pacemaker would then
# start it outside any cluster, and arm the watchdog. So sbd comes last, and stays disabled until the machine joins.
install_with_apt() {
  local package status others=() install=(packages apt-get -q -y -o Dpkg::Use-Pty=0 --no-install-recommends install)
  for package; do
    [ "$package" = sbd ] || others+=("$package")
  done
  if [ ${#others[@]} != 0 ]; then
    "${install[@]}" "${others[@]}" || return
  fi
  if [ ${#others[@]} != $# ]; then
    "${install[@]}" sbd
    status=$?
    if systemctl -q is-enabled sbd 2>/dev/null; then # also if apt-get has failed or was interrupted after enabling it
      systemctl -q disable sbd || return
    fi
    return "$status"
  fi
}

# packages COMMAND...: runs a package manager. It waits while another one works.
packages() {
  local output status
  # What apt-get, dnf 4 (dnf/lock.py), zypper and dnf 5 say then.
  local locked='Could not get lock|Unable to lock|(is|already) locked by|Failed to obtain rpm transaction lock'
  while :; do
    output=$("$@" 2>&1 </dev/null)
    status=$?
    case ${1##*/}:$status in
    zypper:10[236]) status=0 ;; # installed; a reboot or a restart of zypper is due, or another repository is broken
    esac
    if [[ $status = 0 || $SECONDS -ge $package_patience || ! $output =~ $locked ]]; then
      printf '%s\n' "$output"
      return "$status"
    fi
    sleep 1
  done
}

# refresh COMMAND...: updates the package lists. It may fail, because the package may come from a source that works.
refresh() {
  packages "$@" || :
}

# port_rule FIREWALL SOURCE PROTOCOL PORTS [ZONE [first]]: prints the rule that lets the packets through, as that firewall lists it.
port_rule() {
  local firewall=$1 source=$2 protocol=$3 ports=$4 family=ipv4 nft_family=ip priority=''
  [ "${6-}" != first ] || priority='priority="-32768" '
  if [[ $source == *:* ]]; then
    family=ipv6
    nft_family=ip6
  fi
  case $firewall in
  firewalld*) echo "rule ${priority}family=\"$family\" source address=\"$source\" port port=\"$ports\" protocol=\"$protocol\" accept" ;;
  ufw) echo "allow from $source to any port ${ports/-/:} proto $protocol" ;;
  nft*) echo "$nft_family saddr $source $protocol dport $ports accept comment \"corosync\"" ;;
  esac
}

# open_ports FIREWALL SOURCE PROTOCOL PORTS [[ZONE] [first] | FAMILY TABLE CHAIN [FILE]]
open_ports() {
  local firewall=$1 rule
  local -a words
  rule=$(port_rule "$@")
  shift 4
  case $firewall in
  firewalld) firewall-cmd --zone="$1" --add-rich-rule="$rule" ;;
  firewalld-permanent) firewall-cmd --permanent --zone="$1" --add-rich-rule="$rule" ;;
  ufw)
    read -r -a words <<<"$rule"
    [ "${1-}" != first ] || words=(prepend "${words[@]}")
    ufw "${words[@]}" comment corosync
    ;;
  nft)
    delete_rule "$1" "$2" "$3" "$rule" || return # an interrupted run may have inserted it
    nft insert rule "$1" "$2" "$3" "$rule"
    ;;
  nft-file) keep_rule "$4" "insert rule $1 $2 $3 $rule" ;;
  esac
}

# close_ports undoes open_ports, and has the same arguments. It does nothing if the rule is not there.
close_ports() {
  local firewall=$1 rule
  local -a words
  rule=$(port_rule "$@")
  shift 4
  case $firewall in
  firewalld) firewall-cmd --zone="$1" --remove-rich-rule="$rule" ;;
  firewalld-permanent) firewall-cmd --permanent --zone="$1" --remove-rich-rule="$rule" ;;
  ufw)
    read -r -a words <<<"$rule"
    ufw delete "${words[@]}"
    ;;
  nft) delete_rule "$1" "$2" "$3" "$rule" ;;
  nft-file) forget_rule "$4" "insert rule $1 $2 $3 $rule" ;;
  esac
}

# keep_rule FILE LINE: adds a line to the configuration of nft, if nft would accept the result at boot.
keep_rule() {
  local file line=$2
  file=$(readlink -f "$1") || return
  if grep -qxF -e "$line" "$file"; then
    return 0
  fi
  if ! stage_rule "$file" "$line"; then
    rm -f "$file.new"
    return 1
  fi
  mv -f "$file.new" "$file"
}

# stage_rule FILE LINE: writes FILE.new with the line at its end, and lets nft test it on an empty ruleset.
stage_rule() {
  local file=$1 line=$2
  cp -a "$file" "$file.new" || return
  if [ -n "$(tail -c 1 "$file")" ]; then # its last line has no newline
    line=$'\n'$line
  fi
  printf '%s\n' "$line" >>"$file.new" || return
  cat - "$file.new" <<<'flush ruleset' | nft -c -f - || return
  command sync -f "$file.new"
}

# forget_rule FILE LINE: removes the line again.
forget_rule() {
  local file line=$2
  file=$(readlink -f "$1") || return
  cp -a "$file" "$file.new" || return
  grep -vxF -e "$line" "$file" >"$file.new"
  [ $? -le 1 ] || return # 1: no line is left
  command sync -f "$file.new" || return
  mv -f "$file.new" "$file"
}

# delete_rule FAMILY TABLE CHAIN RULE: removes a rule from the running ruleset.
delete_rule() {
  local family=$1 table=$2 chain=$3 rule=$4 line
  nft -a list chain "$family" "$table" "$chain" | while read -r line; do
    if [[ $line == "$rule # handle "* ]]; then
      nft delete rule "$family" "$table" "$chain" handle "${line##* }"
    fi
  done
}
