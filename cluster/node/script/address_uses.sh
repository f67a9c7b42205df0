# Finds what uses a node's addresses now. search.sh searches its files.

# list_listener_groups: prints the control groups of the processes that listen, which tell who has started them.
list_listener_groups() {
  local pid
  for pid in $(limited ss -Hltunp | grep -oE 'pid=[0-9]+' | sort -u); do
    grep -sH '' "/proc/${pid#pid=}/cgroup" || true # the process may have exited
  done
}

# list_mounts: prints the mount point and the server's address. Other options may have a secret.
list_mounts() {
  sed -nE 's/^\S+ (\S+) \S+ \S*,addr=([^, ]+).*/\1 \2/p' /proc/mounts
}

# grep_files PATTERN FILE...: a file that does not exist has no lines.
grep_files() {
  local path
  for path in "${@:2}"; do
    [ ! -e "$path" ] || limited grep -E "$1" "$path" || [ $? = 1 ] || return 2
  done
}

limited() {
  timeout -s KILL $((2 * ${tool_limit:-5})) "$@"
}

look_at_boot
run monitors grep_files '^\s*(mon[ _]host|mon[ _]addr|public[ _]addr)' /etc/ceph/*.conf /etc/pve/ceph.conf
run listeners limited ss -Hltunp
run groups list_listener_groups
run connections limited ss -Htnp state established
run mounts list_mounts
run routes limited ip -o route show table all
run cluster.fw grep_files . /etc/pve/firewall/cluster.fw
run host.fw grep_files . /etc/pve/local/host.fw
