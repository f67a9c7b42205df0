# Reads what a Proxmox VE machine has outside /etc/pve, before guests join a cluster.

look_at_guest_data() {
  run running list_running_guests
  run volumes list_volumes
  file vzdump /etc/vzdump.conf
}

# look_for_storage [ID TYPE PLACE]...: each record says "found" or "missing". It has a failure if a tool does not answer.
look_for_storage() {
  while [ $# -gt 0 ]; do
    run "storage:$1" find_place "$2" "$3"
    shift 3
  done
}

find_place() { # TYPE PLACE
  local places
  places=$(list_places "$@") || return
  if sed 's/^ *//' <<<"$places" | grep -qxF -- "$2"; then
    echo found
  else
    echo missing
  fi
}

list_places() { # TYPE PLACE
  case $1 in
  lvm) ! has_program vgs || timeout 30 vgs --noheadings --separator / -o vg_name ;;
  lvmthin) ! has_program lvs || timeout 30 lvs --noheadings --separator / -o vg_name,lv_name ;;
  zfspool) ! has_program zfs || [ ! -d /sys/module/zfs ] || timeout 30 zfs list -H -o name -t filesystem ;;
  mount) findmnt --list --noheadings -o TARGET ;;
  *) [ ! -d "$2" ] || echo "$2" ;;
  esac
}
