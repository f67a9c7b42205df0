# Reads what a node shows of trouble; doctor runs it after facts.sh.
# Where corosync runs, this would only put a line into its log.
active corosync || put test 0 "$(timeout 10 corosync -t 2>&1 </dev/null || echo "exit status $?")"
run service systemctl show -p Result,ExecMainCode,ExecMainStatus,MainPID corosync.service
read -r pid < <(systemctl show -p MainPID --value corosync.service 2>/dev/null)
[ "${pid:-0}" = 0 ] || { file process "/proc/$pid/status"; run age ps -o etimes= -p "$pid"; }
# Corosync may move itself to the root control group. Then its lines are not those of the unit, and only those of systemd are.
read -r last < <(systemctl show -p ExecMainPID --value corosync.service 2>/dev/null)
run log journalctl -q -o short-unix --no-pager -n 300 _SYSTEMD_UNIT=corosync.service + UNIT=corosync.service _PID=1 + \
  _COMM=corosync "_PID=${last:-0}"
[ ! -x /usr/bin/pmxcfs ] || run pvelog journalctl -q -o short-unix --no-pager -n 60 -u pve-cluster.service
run ifaces ip -o link show
run ifaddrs ip -o addr show
filter
run keystat stat -Lc '%a %U %s %Y' /etc/corosync/authkey
! command -v ifup >/dev/null || file interfacesfile /etc/network/interfaces
put ifreload 0 "$(command -v ifreload)"
# file_system PURPOSE DIRECTORY: the free space and inodes where a directory is, or would be made.
file_systems=0
file_system() {
  local existing=$2 access=writable usage
  while [ ! -d "$existing/" ]; do
    existing=${existing%/*}
  done
  [ -w "$existing/" ] || [ "$EUID" != 0 ] || access=read-only
  usage=$(timeout 5 df -k --output=avail,itotal,iavail,target "$existing/" 2>/dev/null </dev/null)
  put "space:$((file_systems++))" 0 "$1"$'\n'"$2"$'\n'"$access"$'\n'"$usage"
}
# corosync's own come first, because each file system is reported only once.
for directory in /dev/shm /run /var/lib/corosync /etc/corosync /var/lib/clusterctl; do
  file_system state "$directory"
done
log_file='' logs_to_file=''
while read -r key value; do
  case $key$value in
  logfile:/*) log_file=$value ;;
  to_logfile:yes) logs_to_file=1 ;;
  esac
done 2>/dev/null </etc/corosync/corosync.conf
[ -z "$log_file" ] || [ -z "$logs_to_file" ] || file_system log "${log_file%/*}"
# Names of nodes, by which corosync finds its own.
set --
while read -r key value; do
  value=${value%%[[:space:]]*}
  case $key:$value in
  *::*:*) ;;
  name::*[!0-9.]*) set -- "$@" "$value" ;;
  esac
done 2>/dev/null </etc/corosync/corosync.conf
resolve "$@"
# What corosync.conf was before, newest first.
kept=0
for conf in /etc/corosync/corosync.conf.bak $(ls -1dr /var/lib/clusterctl/done/*/before/etc/corosync/corosync.conf 2>/dev/null | head -n 5); do
  [ ! -f "$conf" ] || file "kept:$((kept++))" "$conf"
done
# The quorum device has the only options of these names.
host= port=5403
while read -r key value; do
  case $key in host: | port:) declare "${key%:}=${value%%[[:space:]]*}" ;; esac
done 2>/dev/null </etc/corosync/corosync.conf
[ -z "$host" ] || look_member "$host" "$port"
