# Reads the guests of a node of Proxmox VE, and what the node offers to guests of other nodes.

print_guest_configurations() { # each line begins with its file. Descriptions and cloud-init's secrets stay on the node
  cd /etc/pve/local || return
  shopt -s nullglob
  grep -sHvE '^(#|cipassword|sshkeys|$)' /dev/null {qemu-server,lxc}/*.conf
  return 0
}

# list_vm_processes: prints as JSON each VM's id, the KiB that it uses, and the version of its machine type. Without
# a version of its own, a VM has that of the QEMU which started it. The dash stands for the installed one.
list_vm_processes() {
  local file pid key value used version
  for file in /run/qemu-server/*.pid; do
    { read -r pid <"$file"; } 2>/dev/null
    [[ $file =~ /[0-9]+\.pid$ && $pid =~ ^[0-9]+$ && -d /proc/$pid ]] || continue
    used=0 version=-
    while read -r key value _; do
      [[ $key != VmRSS: && $key != VmSwap: ]] || used=$((used + value))
    done <"/proc/$pid/status"
    while read -r -d '' value; do
      [[ ! $value =~ type=(pc-i440fx|pc-q35|pc|virt)-([0-9]+\.[0-9]+) ]] || version=${BASH_REMATCH[2]}
    done <"/proc/$pid/cmdline"
    if [[ $version == - && ! /proc/$pid/exe -ef /usr/bin/kvm && $("/proc/$pid/exe" --version) =~ version\ ([0-9]+\.[0-9]+) ]]; then
      version=${BASH_REMATCH[1]}
    fi
    file=${file##*/}
    printf '{"id":"vm:%d","kib":%d,"machine":"%s"}\n' "${file%.pid}" "$used" "$version"
  done
}

look_at_guests() {
  run guests list_running_guests
  run vm-states ask_vm_states
  run tasks list_guest_tasks
  run processes list_vm_processes
  run configurations timeout -s KILL 30 bash -c "$(declare -f print_guest_configurations); print_guest_configurations"
  run pci timeout -s KILL 5 cat /etc/pve/mapping/pci.cfg
  run qemu /usr/bin/kvm --version
  run cpu sed -En '/^$/q; s/^(vendor_id|cpu family|model|CPU implementer|CPU part)\s*: *//p' /proc/cpuinfo
  run interfaces ls /sys/class/net
  file memory /proc/meminfo
}
