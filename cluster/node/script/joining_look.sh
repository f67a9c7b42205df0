# Reads what a Proxmox VE machine has outside /etc/pve, before guests join a cluster.

look_at_guest_data() {
  run running list_running_guests
  run volumes list_volumes
  run paused list_halted_vms
  run missing list_missing_files_of_guests
  look_at_vzdump
}

list_halted_vms() { # [NUMBER]
  ask_vm_states "$@" | sed -En '/"running": *false/s/.*"(vm:[0-9]+)".*/\1/p'
}

list_missing_files_of_guests() { # a running guest would not start again without them
  local needed
  needed=$(list_files_of_running_guests)
  [ -z "$needed" ] || list_missing_volumes <<<"$needed"
}

list_files_of_running_guests() { # prints each guest with its ISO images, snippets, host paths and bridges
  local guest directory
  for guest in $(list_running_guests); do
    directory=lxc
    [[ $guest == ct:* ]] || directory=qemu-server
    sed -E '/^\[/q; /^#/d; /^net/s#.*bridge=([^,]+).*#net: /sys/class/net/\1#' "/etc/pve/local/$directory/${guest#*:}.conf" |
      grep -oP '[\w.-]+:(iso|snippets)/[^,]+|^(net|(ide|sata|scsi|virtio|mp|dev)\d+): \K/[^,]+' | sed "s/^/$guest /"
  done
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
  if grep -qxF -e "$2" -e "  $2" <<<"$places"; then # LVM indents its lines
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
