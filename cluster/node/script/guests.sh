# What the scripts know of Proxmox VE's guests on this node. A guest is named as in HA: vm:101 or ct:200.
# They ask the kernel and QEMU, because each call of qm or pct takes a second or more.

list_running_guests() { # paused ones too
  local file
  for file in /run/qemu-server/*.pid; do
    [[ $file =~ /[0-9]+\.pid$ ]] || continue # the TPM and the storage daemon of a VM have pid files too
    if [ -s "$file" ] && [ -d "/proc/$(<"$file")" ]; then
      file=${file##*/}
      echo "vm:${file%.pid}"
    fi
  done
  # Like Proxmox VE, go by the socket on which a container's monitor listens. Its cgroup depends on the cgroup version.
  sed -En 's|.* 00010000 .* @/var/lib/lxc/([0-9]+)/command$|ct:\1|p' /proc/net/unix
}

# ask_vm_states [NUMBER]: prints the JSON with which each VM answers query-status. QEMU repeats the id of the request, which is the
# guest's. A VM that does not answer is left out.
# shellcheck disable=SC2016 # Perl, not shell
ask_vm_states() {
  local sockets=(/run/qemu-server/*.qmp)
  [ $# = 0 ] || sockets=("/run/qemu-server/$1.qmp")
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
    }' "${sockets[@]}"
}

# list_guest_tasks: prints the kind, the guest's number or a dash, and the target node or a dash of each task that is not
# known to be harmless. A task's name has its process id, and its log is in the folder of the last digit of its start time.
list_guest_tasks() {
  local active task is_saved pid ticks started kind number target
  [ -e /var/log/pve/tasks/active ] || return 0
  active=$(cat /var/log/pve/tasks/active) || return
  while read -r task is_saved _; do
    IFS=: read -r _ _ pid ticks started kind number _ <<<"$task"
    [[ $is_saved == 0 && $pid:$ticks =~ ^[0-9A-F]+:[0-9A-F]+$ ]] || continue
    is_same_process $((16#$pid)) $((16#$ticks)) || continue
    case $kind in
    # A console stays open for as long as its user likes, and aptupdate only fetches the lists of packages.
    vncproxy | vncshell | spiceproxy | spiceshell | termproxy | aptupdate) ;;
    qmigrate | vzmigrate)
      target=$(sed -n "s/.*starting migration of .* to node '\([^']*\)'.*/\1/p" "/var/log/pve/tasks/${started: -1}/$task" 2>/dev/null)
      echo "$kind ${number:--} ${target:--}"
      ;;
    *)
      echo "$kind ${number:--} -"
      ;;
    esac
  done <<<"$active"
}

is_same_process() { # PID START-TICKS: after a crash, another process may have the id of a task
  local stat fields
  { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return
  read -r -a fields <<<"${stat##*) }"
  [[ ${fields[0]} != Z && ${fields[19]} == "$2" ]]
}
