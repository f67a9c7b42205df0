# Reads the facts of a node. Arguments: the units to show, then names to resolve.
tool_limit=${tool_limit:-5}
put clock 0 "${EPOCHREALTIME:-$(date +%s.%6N)}"
start_tool corosync corosync -v
start_tool addrs ip -o addr show up
start_tool disk df -Pk /etc /var/lib
# systemd needs time for each unit, even for one that does not exist. So it is asked only about units that have a file
# or a process.
present=() absent=
for unit in $1; do
  for dir in /{etc,run,usr/lib,lib,usr/local/lib}/systemd/system /run/systemd/{generator,generator.late,transient} /sys/fs/cgroup/{,systemd/}system.slice; do
    if [ -e "$dir/$unit" ] || [ -L "$dir/$unit" ]; then present+=("$unit"); continue 2; fi
  done
  absent+=$'\n\n'"Id=$unit"$'\n'LoadState=not-found$'\n'ActiveState=inactive
done
[ ${#present[@]} = 0 ] || start_tool units systemctl show -p Id,LoadState,ActiveState,UnitFileState "${present[@]}"
if [ -r /proc/sys/kernel/hostname ]; then file hostname /proc/sys/kernel/hostname; else run hostname uname -n; fi
put uid 0 "$EUID"
file machine /etc/machine-id
file os /etc/os-release
[ -d /run/systemd/system ]; put systemd $? ''
# pmxcfs COMMAND...: runs a command that reads /etc/pve, and sets out and code. After one timeout, no other command is
# run.
hangs=
pmxcfs() {
  out='' code=137
  [ -z "$hangs" ] || return
  out=$(timeout -s KILL "$tool_limit" "$@" 2>/dev/null </dev/null; echo ".$?") # the output with its last newlines
  code=${out##*.} out=${out%.*}
  [ "$code" != 137 ] || hangs=1
}
if [ -x /usr/bin/pmxcfs ]; then # a node of Proxmox VE; a pmxcfs that hangs is not waited for
  if grep -q ' /etc/pve fuse' /proc/mounts; then
    put pve 0 mounted
    pmxcfs stat -c %a /etc/pve/local
    if [ "$code" = 0 ]; then
      put pvelocal 0 "$out"
      pmxcfs sha256sum /etc/pve/corosync.conf; put pvehash "$code" "$out"
      pmxcfs cat /etc/pve/corosync.conf; put pveconf "$code" "$out"
      pmxcfs cat /etc/pve/datacenter.cfg; put pvedatacenter "$code" "$out"
      node=$(uname -n)
      pmxcfs cat "/etc/pve/nodes/${node%%.*}/lrm_status"; put pvelrm "$code" "$out"
      pmxcfs cat /etc/pve/.members; put pvemembers "$code" "$out"
      pmxcfs ls "/etc/pve/nodes/${node%%.*}/qemu-server" "/etc/pve/nodes/${node%%.*}/lxc"; put pveguests "$code" "$out"
      # Files that may name a node that leaves: see cluster/purge.go.
      pmxcfs bash -c "$(declare -f put file)"'
        shopt -s nullglob dotglob
        for name in storage.cfg replication.cfg jobs.cfg ha/groups.cfg ha/rules.cfg ha/resources.cfg priv/known_hosts priv/authorized_keys; do
          file "pve:$name" "/etc/pve/$name"
        done
        [ -e /etc/pve/nodes ] || { put pvehomes 0 ""; exit; } # pvecm updatecerts makes it
        cd /etc/pve/nodes && put pvehomes 0 "$(printf "%s\n" */ */{qemu-server,lxc}/*)"'
      [ "$code" != 0 ] || printf '%s' "$out"
      file pvekey /root/.ssh/id_rsa.pub
    fi
  else
    put pve 0 ''
  fi
  [ -e /run/watchdog-mux.active ]; put watchdog $? ''
else
  put pve 1 ''
fi
out=
[ ${#present[@]} = 0 ] || read_tool units
# systemctl prints nothing if it times out. That must not read as "nothing runs".
[[ -n $out || ${#present[@]} = 0 || $EUID != 0 || ! -d /run/systemd/system ]] || put late:systemd 0 ''
units=$out$absent
put units 0 "$units"
running=' '
while IFS='=' read -r key value; do
  case $key in
  Id) unit=${value%.service} ;;
  ActiveState) [ "$value" = active ] && running+="$unit " ;;
  esac
done <<<"$units"
active() { [[ $running == *" $1 "* ]]; }
# Ring addresses that are names are resolved too, with the names that were asked for.
while read -r key value; do
  case $key:$value in
  *::*:*) ;; # an IPv6 address
  ring[0-7]_addr::*[!0-9.[:space:]]*) set -- "$@" "${value//[[:space:]]/}" ;;
  esac
done 2>/dev/null </etc/corosync/corosync.conf
resolve "${@:2}"
file ids /var/lib/clusterctl/ids
file keyowed /var/lib/clusterctl/keyowed
if active pacemaker; then
  asked_at=$SECONDS
  start_tool fencing timeout "$tool_limit" crm_attribute -t crm_config -n fencing-enabled -q -d unset # since pacemaker 3.0.2; if it is unset, stonith-enabled counts
  start_tool stonith timeout "$tool_limit" crm_attribute -t crm_config -n stonith-enabled -q -d true
  start_tool maintenance timeout "$tool_limit" crm_attribute -t crm_config -n maintenance-mode -q -d false
  put_tool fencing
  put_tool stonith
  put_tool maintenance
  ((SECONDS - asked_at < tool_limit)) || put late:pacemaker 0 "$tool_limit"
fi
set -- /var/lib/pacemaker/cib/*
[ -e "$1" ]; put cib $? ''
if [ -e /etc/default/sbd ]; then
  file sbd /etc/default/sbd
elif [ -e /etc/sysconfig/sbd ]; then
  file sbd /etc/sysconfig/sbd
fi
set -- /sys/kernel/dlm/*/
[ -d "$1" ]; put dlm $? ''
set -- /etc/corosync/qdevice/net/nssdb/key*.db
[ -e "$1" ]; put certified $? ''
if [ -s /var/lib/clusterctl/holder ] && ! flock -s -n /var/lib/clusterctl/lock true 2>/dev/null; then
  file holder /var/lib/clusterctl/holder
fi
read_tool corosync
corosync_version=$out
put corosync 0 "$out"
read_tool addrs
put addrs 0 "$out"
mtus=
while read -r _ device _; do
  { read -r mtu <"/sys/class/net/$device/mtu"; } 2>/dev/null && mtus+="$device=$mtu"$'\n'
done <<<"$out"
put mtus 0 "$mtus"
put_tool disk
file conf /etc/corosync/corosync.conf
