# Stand-ins for three nodes of Proxmox VE, on the first of which VM 100 runs. The test moves all paths into a directory.
mkdir -p /etc/pve/nodes/n{1,2,3}/qemu-server /var/log/pve /run/clusterctl-migrate
echo '{"nodelist":{"n1":{"id":1,"online":1},"n2":{"id":2,"online":1},"n3":{"id":3,"online":1}}}' >/etc/pve/.members
echo 'smbios1: uuid=old' >/etc/pve/nodes/n1/qemu-server/100.conf
echo n1 >running

on() { # NODE
  node=$1 JOURNAL=$PWD/$1 ENTRY=$PWD/$1/op DISPLACED=$PWD/$1/displaced
  [ -d "$ENTRY" ] || mkdir -p "$ENTRY" "$1"/tasks/{{0..9},{A..F}}
  : >>"$ENTRY/op.json"
  [ ! /etc/pve/local -ef "/etc/pve/nodes/$1" ] || return 0
  ln -sfn "nodes/$1" /etc/pve/local
  ln -sfn "$PWD/$1/tasks" /var/log/pve/tasks
}

send() { # NODE KIND WORDS
  on "$1"
  name=$3 phase=do step=$2 n=1 "op_$2"
}

# Tasks begin at the time of the receipt, except for migrations that have ended long before the guest returns.
qm() {
  local task since kind=qm$1
  read -r _ _ _ since _ 2>/dev/null <"$RECEIPTS/vm:100"
  case $1 in
  start) echo "$node" >running ;;
  stop | shutdown) : >running ;;
  migrate)
    kind=qmigrate since=1
    mv /etc/pve/local/qemu-server/100.conf "/etc/pve/nodes/$3/qemu-server"
    [ ! -s running ] || echo "$3" >running
    ;;
  esac
  printf -v task 'UPID:%s:%08X:1:%08X:%s:100:root@pam:' "$node" "$RANDOM" "$since" "$kind"
  echo "$task 1 OK" >>/var/log/pve/tasks/index
  echo 'TASK OK' >"/var/log/pve/tasks/$(printf %X $((since % 16)))/$task"
}

read_ha() { ha_node=$node; }
list_running_guests() { [ "$(<running)" != "$node" ] || echo vm:100; }
json_rows() { if [[ $1 == *online* ]]; then printf '%s 1\n' n1 n2 n3; else printf 'n%s %s\n' 1 1 2 2 3 3; fi; }
list_paused_vms() { :; }
start_guests() { qm start 100; }
systemd-run() { (run_jobs "${@: -1}"); }
systemctl() { :; }
op_writable() { :; }
sync() { :; }

print_result() {
  local file=(/etc/pve/nodes/*/qemu-server/100.conf) state=stopped
  file=${file%/qemu-server/*}
  [ ! -s running ] || state=running
  echo "$state on ${file##*/}"
  cat "$RECEIPTS"/* n?/displaced 2>/dev/null
}
