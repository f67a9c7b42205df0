# Refuses what clusterctl does not manage.

# A journal may be damaged or planted, and names come from other nodes. So nothing is done to a file or a unit that
# clusterctl does not manage. The lists are those of cluster/node/managed.go.

check_managed_path() {
  case $1 in
  '') return 0 ;;
  */corosync/ringid_*/*) ;; # the pattern ringid_* below must not lead into another directory
  */uidgid.d/*/* | */uidgid.d/.*) ;;
  */csync2_*/*) ;;
  /etc/csync2.cfg | /etc/csync2_*.cfg | /etc/csync2/csync2.cfg | /etc/csync2/csync2_*.cfg) return 0 ;;
  /etc/corosync/uidgid.d/?* | /etc/pacemaker/authkey | /etc/default/sbd | /etc/sysconfig/sbd) return 0 ;;
  /etc/corosync/corosync.conf | /etc/corosync/authkey | /etc/corosync/qdevice/net/nssdb) return 0 ;;
  /var/lib/corosync/ev_tracking | /var/lib/corosync/ringid_*) return 0 ;;
  /var/lib/clusterctl/keyowed | /var/lib/clusterctl/keyversion | /var/lib/clusterctl/displaced | /var/lib/pacemaker/cib) return 0 ;;
  /etc/network/interfaces | /etc/sysctl.d/disable-ipv6.conf | /etc/hosts) return 0 ;;
  /etc/pve/corosync.conf | /etc/pve/datacenter.cfg | /etc/pve/storage.cfg) return 0 ;;
  /etc/pve/replication.cfg | /etc/pve/jobs.cfg) return 0 ;;
  /etc/pve/ha/groups.cfg | /etc/pve/ha/rules.cfg | /etc/pve/ha/resources.cfg) return 0 ;;
  /etc/pve/mapping/usb.cfg | /etc/pve/mapping/pci.cfg | /etc/pve/mapping/directory.cfg | /etc/hostname) return 0 ;;
  /etc/pve/sdn/zones.cfg | /etc/pve/sdn/controllers.cfg | /etc/pve/sdn/fabrics.cfg) return 0 ;;
  /etc/pve/user.cfg | /etc/pve/vzdump.cron) return 0 ;;
  /etc/pve/priv/known_hosts | /etc/pve/priv/authorized_keys) return 0 ;;
  esac
  fail "file $1 is not managed by clusterctl: the plan or its journal is corrupt"
}

check_managed_unit() {
  case $1 in
  '' | corosync | corosync-qdevice | pacemaker | sbd | dlm | pve-cluster | pve-ha-lrm | pve-ha-crm) ;;
  *) fail "unit $1 is not managed by clusterctl: the plan or its journal is corrupt" ;;
  esac
}

check_id() {
  case $1 in
  '' | *[!0-9A-Za-z-]*) fail "invalid operation id '$1'" ;;
  esac
}

# check_name KIND NAME: refuses a name that a tool would take for a path or an option.
check_name() {
  case $1:$2 in
  purge: | purge:.* | purge:*/* | forget:-* | reach:-* | reach:*' -'*)
    fail "invalid node name '$2': the plan or its journal is corrupt"
    ;;
  esac
}

check_ops() { # OP...
  local kind path blob base mode unit name n version
  while [ $# -gt 0 ]; do
    read_op "$@"
    check_managed_path "$path" || return
    check_managed_unit "$unit" || return
    check_name "$kind" "$name" || return
    if [[ $blob$base == *[!0-9a-z]* || $mode$n$version == *[!0-9]* ]]; then
      fail "the plan or its journal is corrupt: $kind $path $blob $base $mode $n $version"
      return
    fi
    shift 9
  done
}
