# Finds out whether the files that clusterctl replaces can be replaced, and whether corosync has read its key.
# It follows facts.sh.

# list_obstacles PATH...: prints "KIND PATH" for each path that cannot be replaced. Directories end with a slash: files
# are created and renamed in them. Only lsattr costs a process. Run it in a subshell, because it changes directory.
list_obstacles() {
  local path real_path mounts='' tool_output flags existing=()
  local -A attributes=()
  for path; do
    if [ -L "$path" ] || [ -e "$path" ]; then
      existing+=("$path")
    fi
  done
  [ ${#existing[@]} != 0 ] || return 0
  IFS= read -r -N 100000000 mounts </proc/self/mountinfo
  start_tool attributes lsattr -d "${existing[@]}"
  read_tool attributes "${tool_limit:-5}" || kill "${tool_pids[attributes]}"
  while read -r flags path; do
    [ -z "$path" ] || attributes[$path]=$flags
  done <<<"$tool_output"
  for path in "${existing[@]}"; do
    cd -P "${path%/*}/" || continue
    real_path=$PWD/${path##*/}
    if [ -L "$path" ]; then
      echo "symlink $path"
    elif [[ $path != */ && ! -f $path ]]; then
      echo "special $path"
    elif [[ $path != */ && $mounts == *" $real_path "[r][ow][,\ ]* ]]; then
      echo "mount $path"
    elif [[ ${attributes[$path]-} == *i* ]]; then
      echo "immutable $path"
    elif [[ ${attributes[$path]-} == *a* ]]; then
      echo "append-only $path"
    elif [[ $path == */ && ! -w $path ]]; then
      echo "read-only $path"
    elif [[ ! -w $path && -w $PWD ]]; then # without lsattr
      echo "immutable $path"
    fi
  done
} 2>/dev/null

put_obstacles() {
  local corosync=(/etc/corosync/{,{corosync.conf,authkey}{,.new,.bak,.tmp,.new.tmp,.bak.tmp}})
  local network=(/etc/network/{,interfaces{,.new,.bak}} /etc/{hosts,hostname}{,.bak})
  local journal=(/var/lib/clusterctl/{,op/,done/,ids,keyowed,keyversion})
  [ -d /var/lib/clusterctl ] || journal=(/var/lib/)
  put obstacles 0 "$(list_obstacles "${corosync[@]}" "${network[@]}" "${journal[@]}")"
}

# is_key_unloaded KEY PID-FILE: reports whether the key was written after corosync last read it. corosync 3.1 reads it
# at each reload, which only its log shows. A log that does not go back far enough proves nothing.
is_key_unloaded() {
  local key=$1 pid_file=$2 pid written read_log
  [[ -e $pid_file && $key -nt $pid_file ]] || return
  read -r pid <"$pid_file" || return
  [ -d "/proc/$pid" ] || return
  [[ $corosync_version != *"version '"@(2.|3.0.)* ]] || return 0
  written=$(exec date -r "$key" +%s.%6N) || return
  read_log=(timeout "$tool_limit" journalctl -q -o cat)
  "${read_log[@]}" --since "@$written" _COMM=corosync "_PID=$pid" | grep -q 'Config reload requested'
  [ "${PIPESTATUS[*]}" = '0 1' ] || return # the log was read, and has no reload
  [ -n "$("${read_log[@]}" -n 1 -p notice..notice --until "@$written" _COMM=corosync "_PID=$pid")" ]
} 2>/dev/null </dev/null

if [ "$EUID" = 0 ]; then
  put_obstacles
  if is_key_unloaded /etc/corosync/authkey /run/corosync.pid; then
    put keyunloaded 0 ''
  fi
fi
