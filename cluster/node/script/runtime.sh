# Reads what corosync reports, if it runs. It ends the answer.

# read_clock: sets microseconds to the time. Before bash 5 it counts whole seconds.
read_clock() {
  microseconds=${EPOCHREALTIME:-$SECONDS.000000}
  microseconds=$((10#${microseconds/./}))
}

# kill_late_tools SECONDS NAME...: ends corosync's tools, unless standard input is closed within that time.
kill_late_tools() {
  local name pid program
  read -r -t "$1"
  [ $? -gt 128 ] || return 0
  for name in "${@:2}"; do
    pid=${tool_pids[$name]}
    if read -r program <"/proc/$pid/comm" && [[ $program == corosync-* ]]; then
      kill "$pid"
    fi
  done
}

# read_tool_before DEADLINE NAME: like read_tool. After the deadline it fails and drops the output, which may be
# incomplete.
read_tool_before() {
  local first_byte=''
  # kill_late_tools cannot end a wrapper's child, or a tool that waits for a disk. A limit for all bytes would be slow.
  read_clock
  IFS= read -r -N 1 -t $((($1 > microseconds ? $1 - microseconds : 0) / 1000000 + 1)) -u "${tool_fds[$2]}" first_byte
  if (($? > 128)); then
    kill "${tool_pids[$2]}" 2>/dev/null
    tool_output=''
    return 1
  fi
  read_tool "$2"
  tool_output=$first_byte$tool_output
  read_clock
  if ((microseconds >= $1)); then
    tool_output=''
    return 1
  fi
}

# put_link_stats SECONDS: before 3.1.1, corosync-cfgtool only guesses how other nodes are connected. knet knows.
put_link_stats() {
  put stats 0 "$(timeout "$1" corosync-cmapctl -m stats stats.knet. 2>/dev/null </dev/null | grep -F .connected)"
}

put_runtime() {
  local limit=${tool_limit:-5} deadline watchdog is_late='' quorum links cmap
  read_clock
  deadline=$((microseconds + limit * 1000000))
  start_tool quorum corosync-quorumtool -si # -i: looking up names takes the square of their number, and may ask DNS
  start_tool links corosync-cfgtool -s
  # Each key takes time, so this does not read all. It reads those that corosync.conf sets, their values in effect, and
  # the members. The last group always exists: without totem.version the output is incomplete.
  start_tool cmap corosync-cmapctl config. nodelist. quorum. logging. system. resources. nozzle. \
    runtime.config. runtime.members. runtime.totem. runtime.votequorum. totem.
  exec {watchdog}> >(
    exec >/dev/null 2>&1
    kill_late_tools "$limit" quorum links cmap
  )
  read_tool_before "$deadline" quorum || is_late=yes
  quorum=$tool_output
  read_tool_before "$deadline" links || is_late=yes
  links=$tool_output
  read_tool_before "$deadline" cmap || is_late=yes
  cmap=$tool_output
  exec {watchdog}>&-

  # If corosync answers, it runs. Only otherwise is systemd asked, because that takes as long as another tool.
  if [ -z "$quorum" ] && ! active corosync; then
    return
  fi
  if [ -n "$is_late" ]; then
    put late:corosync 0 "$limit"
  fi
  put quorum 0 "$quorum"
  put links 0 "$links"
  if ((${#cmap} >= 50000)); then # with hundreds of nodes; the counters are not needed
    cmap=$(grep -Ev '^runtime\.members\.[0-9]+\.join_count ' <<<"$cmap")
  fi
  put cmap 0 "$cmap"
  if [[ -z $is_late && -v active_units ]]; then # a wait only tries again, and needs no reason
    [[ $quorum == *Quorate:* ]] || rerun_tool quorum
    [[ $links == *' ID '* ]] || rerun_tool links
    [[ $cmap == *totem.version* ]] || rerun_tool cmap
  fi
  if [[ $links == "Printing link"* ]]; then
    put_link_stats "$limit"
  fi
}

# After facts.sh it is already known whether corosync runs.
if [[ ! -v active_units ]] || active corosync; then
  put_runtime
fi
put end 0 ''
