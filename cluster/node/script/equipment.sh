# Reads what a machine has and lacks before it becomes a node. Arguments: packages to look for.

# is_installed PACKAGE: corosync's packages each have a program of their name. Many of Pacemaker's have none.
is_installed() {
  has_program "$1" && return
  [[ $1 != corosync* ]] || return
  # shellcheck disable=SC2016 # dpkg-query expands it
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$1")" = installed ] || rpm -q --quiet "$1"
} 2>/dev/null

# put_programs PROGRAM...: records which are installed. It fails if one is missing.
put_programs() {
  local program status=0
  for program; do
    if is_installed "$program"; then
      put "program:$program" 0 ''
    else
      put "program:$program" 1 ''
      status=1
    fi
  done
  return "$status"
}

put_firewalld() {
  start_tool zone timeout 30 firewall-cmd --get-default-zone
  start_tool zones timeout 30 firewall-cmd --list-all-zones
  start_tool lasting timeout 30 firewall-cmd --permanent --list-all-zones
  put_tool zone
  put_tool zones
  put_tool lasting
}

put_nftables_conf() {
  local conf
  for conf in /etc/nftables.conf /etc/sysconfig/nftables.conf; do # each distribution has one of them
    if [ -e "$conf" ]; then
      file nftables "$conf"
    fi
  done
}

put_programs "$@"
lacks_program=$?
file os /etc/os-release
if ((lacks_program)) && has_program dnf; then # the repository that has corosync is needed only to install it
  run repositories timeout 60 dnf -q repolist
fi
put_status extension test -e /etc/products.d/sle-ha.prod -o -e /etc/products.d/SLES_SAP.prod # SLES for SAP includes it
run synchronized timeout 10 timedatectl show -p NTPSynchronized --value
if selinuxenabled 2>/dev/null; then
  run labels timeout 60 restorecon -nrv /etc/corosync /var/lib/corosync
fi
if active firewalld; then
  put_firewalld
fi
if has_program ufw; then
  run ufw timeout 30 ufw status
  run ufwrules timeout 30 ufw show added
fi
if active nftables || systemctl -q is-enabled nftables 2>/dev/null; then
  put_nftables_conf
fi
filter
run ifaces ip -o link show
run ifaddrs ip -o addr show
put end 0 ''
