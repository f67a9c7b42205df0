# Reads what a machine knows about a quorum device.

# look_member HOST PORT: runs on a node of the cluster.
look_member() {
  local host=$1 port=$2 database=/etc/corosync/qdevice/net/nssdb settings
  start_tool daemon corosync-qdevice-tool -sv
  start_tool certificate certutil -L -d "$database" -n 'Cluster Cert'
  start_tool valid certutil -V -d "$database" -n 'Cluster Cert' -u C
  start_tool authority certutil -L -d "$database" -n 'QNet CA' -a
  if [ -n "$host" ]; then
    # shellcheck disable=SC2016 # the inner bash expands its arguments
    run reach timeout 5 bash -c ': <"/dev/tcp/$0/$1"' "$host" "$port"
  fi
  for settings in /etc/default/sbd /etc/sysconfig/sbd; do
    if [ -r "$settings" ]; then # NAME=VALUE, without quotes
      run sbd sed -n 's/^\(SBD_[A-Z_]*\)=["'\'']*\([^"'\'']*\).*/\1=\2/p' "$settings"
    fi
  done
  put_required daemon '?*'
  put_required certificate '?*'
  put_required valid '?*'
  put_required authority '?*'
}

# look_arbiter: runs on the host of corosync-qnetd.
look_arbiter() {
  put_status installed has_program corosync-qnetd
  put_status active active corosync-qnetd
  run unit systemctl show -p LoadState --value corosync-qnetd
  run version corosync-qnetd -v
  run summary timeout 5 corosync-qnetd-tool -s
  run clusters timeout 5 corosync-qnetd-tool -lv
  run authority certutil -L -d /etc/corosync/qnetd/nssdb -n 'QNet CA' -a
  run database compgen -G '/etc/corosync/qnetd/nssdb/*.db'
}
