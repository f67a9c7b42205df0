# Reads the guests of a node of Proxmox VE, and what the node offers to guests of other nodes.

# print_guest_configurations DIRECTORY: each line begins with its file. Descriptions and cloud-init's secrets stay on the node.
print_guest_configurations() {
  cd "/etc/pve/$1" || return
  shopt -s nullglob
  grep -sHvE '^(#|cipassword|sshkeys|$)' /dev/null {qemu-server,lxc}/*.conf
  return 0
}

read_guest_configurations() { # DIRECTORY: pmxcfs may hang
  timeout -s KILL 30 bash -c "$(declare -f print_guest_configurations); print_guest_configurations \"\$1\"" bash "$1"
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

# Loading Proxmox VE's modules takes most of a second, so the next two functions first check that there is a question.

# ask_about_mapped_devices: prints as JSON which devices prevent the migration of each VM with resource mappings, and
# which nodes lack them.
# shellcheck disable=SC2016 # Perl, not shell
ask_about_mapped_devices() {
  local files
  files=$(timeout -s KILL 30 grep -rlE '^(hostpci|usb)[0-9]+:.*mapping=' /etc/pve/local/qemu-server/) || return
  timeout -s KILL 30 perl -MJSON -MPVE::QemuServer -e '
    eval { require PVE::QemuMigrate::Helpers }; # since Proxmox VE 9
    my $check = PVE::QemuMigrate::Helpers->can("check_local_resources") || PVE::QemuServer->can("check_local_resources");
    PVE::Cluster::cfs_update();
    for my $number ($ARGV[0] =~ m{/(\d+)\.conf$}mg) {
      my ($local, undef, $missing) = eval { $check->(PVE::QemuConfig->load_config($number), 1, 1) } or next;
      print encode_json({id => "vm:$number", local => $local, missing => $missing}), "\n";
    }' "$files"
}

ask_shared_storage_kinds() { # plugins of other vendors add theirs
  compgen -G '/usr/share/perl5/PVE/Storage/Custom/*.pm' >/dev/null || return 0
  timeout -s KILL 30 perl -MPVE::Storage -e 'print "@PVE::Storage::Plugin::SHARED_STORAGE"'
}

ask_cpu_types() { # a QEMU without a machine says which features this node lacks for each type
  printf '{"execute":"%s"}\n' qmp_capabilities query-cpu-definitions quit |
    timeout -s KILL 10 /usr/bin/kvm -machine none -accel kvm -nodefaults -display none -qmp stdio
}

print_container_memory() { # in bytes, with cgroup v2 or v1
  grep -sHE '^((anon|shmem|kernel) |[0-9])' /sys/fs/cgroup/lxc/[0-9]*/memory.{stat,swap.current}
  grep -sHE '^total_(rss|shmem|swap) ' /sys/fs/cgroup/memory/lxc/[0-9]*/memory.stat
}

print_optional_pve_file() { # NAME SED-SCRIPT: a missing file counts as an empty one
  timeout -s KILL 10 find /etc/pve/ -maxdepth 1 -name "$1" -exec sed -E "$2" {} +
}

look_at_jobs_and_rights() { # what the facts lack to tell which jobs cover a guest, and who may use it
  look_at_vzdump
  run cron-jobs print_optional_pve_file vzdump.cron '/^#/d'
  run access print_optional_pve_file user.cfg 's/^(user:[^:]*):.*/\1:/' # the rest of such a line may have a second factor
}

look_at_guests() { # NAME=ADDRESS...: the logins to try
  look_at_logins "$@"
  look_at_ha
  look_at_jobs_and_rights
  run guests list_running_guests
  run vm-states ask_vm_states
  run tasks list_guest_tasks
  run processes list_vm_processes
  run configurations read_guest_configurations local
  run container-memory print_container_memory
  run mapped ask_about_mapped_devices
  run shared-kinds ask_shared_storage_kinds
  run storage timeout -s KILL 5 grep -E '^pve[^/]*-storage' /etc/pve/.rrd
  run clock date +%s
  run qemu /usr/bin/kvm --version
  run cpu sed '/^$/q' /proc/cpuinfo
  run threads grep -c '^processor' /proc/cpuinfo
  if [ -c /dev/kvm ]; then
    run cpu-types ask_cpu_types
  else
    put no-kvm 0 ''
  fi
  run mtus grep -H '' /sys/class/net/*/mtu
  run arc grep -E '^(size|c_min) ' /proc/spl/kstat/zfs/arcstats
  run interfaces ls /sys/class/net
  file memory /proc/meminfo
}
