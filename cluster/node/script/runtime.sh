# Reads what corosync reports, if it runs. If it answers, it runs. Only if it does not answer, systemd is asked, because
# that takes as long as another tool. After facts.sh it is known already whether it runs.
if [[ ! -v running ]] || active corosync; then
  # read_clock: sets now, in microseconds. Before bash 5 it counts whole seconds.
  read_clock() {
    now=${EPOCHREALTIME:-$SECONDS.000000}
    now=$((10#${now/./}))
  }
  read_clock
  pids=() began=$now late=
  start_tool quorum corosync-quorumtool -si # -i: looking up names takes the square of their number, and may ask DNS
  start_tool links corosync-cfgtool -s
  # Each key takes time, so this does not read all. It reads those that corosync.conf sets, their values in effect, and
  # the members. The last group always exists: without totem.version the output is incomplete.
  start_tool cmap corosync-cmapctl config. nodelist. quorum. logging. system. resources. nozzle. \
    runtime.config. runtime.members. runtime.totem. runtime.votequorum. totem.
  # A tool that takes longer is ended. Its output may be incomplete, and is dropped.
  limit=${tool_limit:-5}
  exec {watch}> >(
    exec >/dev/null 2>&1
    read -r -t "$limit"
    [ $? -le 128 ] || for pid in "${pids[@]}"; do
      read -r name <"/proc/$pid/comm" && [[ $name == corosync-* ]] && kill "$pid"
    done
  )
  read_in_time() {
    read_tool "$1"
    read_clock
    ((now - began < limit * 1000000)) || out='' late=yes
  }
  read_in_time quorum; quorum=$out
  read_in_time links; links=$out
  read_in_time cmap; cmap=$out
  exec {watch}>&-
  if [ -n "$quorum" ] || active corosync; then
    [ -z "$late" ] || put late:corosync 0 "$limit"
    put quorum 0 "$quorum"
    put links 0 "$links"
    # With hundreds of nodes these are thousands of lines. The counters are not needed.
    ((${#cmap} < 50000)) || cmap=$(grep -Ev '^runtime\.members\.[0-9]+\.join_count ' <<<"$cmap")
    put cmap 0 "$cmap"
    # Before 3.1.1, corosync-cfgtool only guesses how other nodes are connected. The statistics of knet say it.
    [[ $links != "Printing link"* ]] || put stats 0 "$(timeout "$limit" corosync-cmapctl -m stats stats.knet. 2>/dev/null </dev/null | grep -F .connected)"
  fi
fi
put end 0 ''
