# Work that goes on beside the script, or after it.

# print_program FUNCTION: prints a script that calls the function with its own arguments. It has all functions of this
# script, and the constants that those of a power-off need.
print_program() {
  echo 'export LC_ALL=C'
  declare -p JOURNAL "${!CEPH_@}" "${!HA_@}" "${!NOOUT_@}" "${!POWEROFF_@}" "${!UPDATE_@}"
  declare -f
  echo "$1 \"\$@\""
}

# run_until TIME COMMAND...: waits for a command until SECONDS has reached that time. After that it fails, and ends the command.
run_until() {
  local deadline=$1 pid
  set -m # a process group of its own, so that its children end with it
  "${@:2}" </dev/null 8<&- 9<&- &
  pid=$!
  set +m
  while kill -0 "$pid" 2>/dev/null; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      kill -KILL -- "-$pid" "$pid" 2>/dev/null
      break
    fi
    sleep 0.2
  done
  wait "$pid" 2>/dev/null
}
