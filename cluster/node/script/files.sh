# Finds out whether the files that clusterctl replaces can be replaced, and whether corosync has read its key.
# shellcheck disable=SC2154 # facts.sh sets corosync_version and tool_limit

# list_obstacles PATH...: prints "KIND PATH" for each path that cannot be replaced. Directories end with a slash: files are
# created and renamed in them. Only lsattr costs a process.
list_obstacles() {
  local path real mounts='' attributes='' line kind present=()
  local -A flags=()
  for path; do
    if [ -L "$path" ] || [ -e "$path" ]; then present+=("$path"); fi
  done
  [ ${#present[@]} != 0 ] || return 0
  IFS= read -r -N 100000000 mounts </proc/self/mountinfo
  attributes=$(exec lsattr -d "${present[@]}" </dev/null)
  while read -r line path; do
    [ -z "$path" ] || flags[$path]=$line
  done <<<"$attributes"
  for path in "${present[@]}"; do
    cd -P "${path%/*}/" || continue
    real=$PWD/${path##*/} kind=
    if [ -L "$path" ]; then kind=symlink
    elif [[ $path != */ && ! -f $path ]]; then kind=special
    elif [[ $path != */ && $mounts == *" $real "[r][ow][,\ ]* ]]; then kind=mount
    elif [[ ${flags[$path]-} == *i* ]]; then kind=immutable
    elif [[ ${flags[$path]-} == *a* ]]; then kind=append-only
    elif [[ $path == */ && ! -w $path ]]; then kind=read-only
    elif [[ ! -w $path && -w $PWD ]]; then kind=immutable # without lsattr
    fi
    [ -z "$kind" ] || echo "$kind $path"
  done
} 2>/dev/null

# is_key_unloaded KEY PID-FILE: reports whether the key was written after corosync last read it. corosync 3.1 reads it at
# each reload, which only its log shows. A log that does not go back far enough proves nothing.
is_key_unloaded() {
  local pid written
  [[ -e $2 && $1 -nt $2 ]] && read -r pid <"$2" && [ -d "/proc/$pid" ] || return
  [[ $corosync_version != *"version '"@(2.|3.0.)* ]] || return 0
  written=$(exec date -r "$1" +%s.%6N) || return
  timeout "$tool_limit" journalctl -q -o cat --since "@$written" _COMM=corosync "_PID=$pid" | grep -q 'Config reload requested'
  [ "${PIPESTATUS[*]}" = '0 1' ] || return
  [ -n "$(timeout "$tool_limit" journalctl -q -o cat -n 1 -p notice..notice --until "@$written" _COMM=corosync "_PID=$pid")" ]
} 2>/dev/null </dev/null

if [ "$EUID" = 0 ]; then
  journal=(/var/lib/clusterctl/{,op/,done/,ids,keyowed})
  [ -d /var/lib/clusterctl ] || journal=(/var/lib/)
  put obstacles 0 "$(list_obstacles /etc/corosync/{,{corosync.conf,authkey}{,.new,.bak,.tmp,.new.tmp,.bak.tmp}} \
    /etc/network/{,interfaces{,.new,.bak}} "${journal[@]}")"
  ! is_key_unloaded /etc/corosync/authkey /run/corosync.pid || put keyunloaded 0 ''
fi
