# What the scripts know of Proxmox VE's guests on this node. A guest is named as in HA: vm:101 or ct:200.
# They ask the kernel and QEMU, because each call of qm or pct takes a second or more.

list_running_guests() { # paused ones too
  local file
  for file in /run/qemu-server/*.pid; do
    if [ -s "$file" ] && [ -d "/proc/$(<"$file")" ]; then
      file=${file##*/}
      echo "vm:${file%.pid}"
    fi
  done
  # Like Proxmox VE, go by the socket on which a container's monitor listens. Its cgroup depends on the cgroup version.
  sed -En 's|.* 00010000 .* @/var/lib/lxc/([0-9]+)/command$|ct:\1|p' /proc/net/unix
}

# ask_vm_states: prints the JSON with which each VM answers query-status. QEMU repeats the id of the request, which is the
# guest's. A VM that does not answer is left out.
# shellcheck disable=SC2016 # Perl, not shell
ask_vm_states() {
  perl -MIO::Socket::UNIX -e '
    $SIG{PIPE} = "IGNORE";
    $SIG{ALRM} = sub { die };
    for my $socket (@ARGV) {
      my ($number) = $socket =~ /(\d+)\.qmp$/ or next;
      my $id = qq("vm:$number");
      eval {
        alarm 3;
        my $qmp = IO::Socket::UNIX->new($socket) or die;
        print $qmp qq({"execute":"qmp_capabilities"}{"execute":"query-status","id":$id}\n);
        while (my $line = <$qmp>) {
          next if index($line, $id) < 0;
          print $line;
          last;
        }
      };
      alarm 0;
    }' /run/qemu-server/*.qmp
}

# list_guest_tasks: prints the kind, the guest's number or a dash, and the target node or a dash of each task that a reboot
# would break. A task's name has its process id, and its log is in the folder of the last digit of its start time.
list_guest_tasks() {
  local task is_saved pid started kind number target
  [ -r /var/log/pve/tasks/active ] || return 0
  while read -r task is_saved _; do
    IFS=: read -r _ _ pid _ started kind number _ <<<"$task"
    [[ $is_saved == 0 && $pid =~ ^[0-9A-F]+$ && -d /proc/$((16#$pid)) ]] || continue
    case $kind in
    qmigrate | vzmigrate)
      target=$(sed -n "s/.*starting migration of .* to node '\([^']*\)'.*/\1/p" "/var/log/pve/tasks/${started: -1}/$task" 2>/dev/null)
      echo "$kind ${number:--} ${target:--}"
      ;;
    vzdump | migrateall | qmmove | move_volume | qmclone | vzclone | qmrestore | vzrestore | ??snapshot | ??delsnapshot | ??rollback)
      echo "$kind ${number:--} -"
      ;;
    esac
  done </var/log/pve/tasks/active
}
