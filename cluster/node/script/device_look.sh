# What a machine says of a quorum device.

# look_member HOST PORT: a node of the cluster
look_member() {
  local db=/etc/corosync/qdevice/net/nssdb file
  start_tool daemon corosync-qdevice-tool -sv
  start_tool certificate certutil -L -d "$db" -n 'Cluster Cert'
  start_tool valid certutil -V -d "$db" -n 'Cluster Cert' -u C
  start_tool authority certutil -L -d "$db" -n 'QNet CA' -a
  [ -z "$1" ] || run reach timeout 5 bash -c ': <"/dev/tcp/$0/$1"' "$1" "$2"
  for file in /etc/default/sbd /etc/sysconfig/sbd; do
    [ ! -r "$file" ] || run sbd sed -n 's/^\(SBD_[A-Z_]*\)=["'\'']*\([^"'\'']*\).*/\1=\2/p' "$file"
  done
  put_tool daemon
  put_tool certificate
  put_tool valid
  put_tool authority
}

# look_arbiter: the host of corosync-qnetd
look_arbiter() {
  command -v corosync-qnetd >/dev/null; put installed $? ''
  active corosync-qnetd; put active $? ''
  run unit systemctl show -p LoadState --value corosync-qnetd
  run version corosync-qnetd -v
  run summary timeout 5 corosync-qnetd-tool -s
  run clusters timeout 5 corosync-qnetd-tool -lv
  run authority certutil -L -d /etc/corosync/qnetd/nssdb -n 'QNet CA' -a
}
