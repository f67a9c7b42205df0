# Takes the lock of the node. It is held as long as the shell that evaluates this lives, or anything that the shell has
# started. The argument says who asks, as JSON without its closing brace.
# Exit status: 75 another clusterctl holds the lock; the output says who.
umask 077

take_lock() {
  local holder=$1 journal=/var/lib/clusterctl
  mkdir -p "$journal/op" "$journal/done" || return 1
  : 9<>"$journal/lock" || return 1 # if exec failed to open it, the shell might exit
  exec 9<>"$journal/lock"
  if ! flock -w 1 9; then # a status may be testing the lock at this moment
    exec 9<&-
    cat "$journal/holder"
    return 75
  fi
  TZ=UTC0 printf '%s,"since":"%(%FT%TZ)T"}\n' "$holder" -1 >"$journal/holder"
}

# For change.sh, where this would cost a process in each step.
[ -n "${SYNC_VERSION-}" ] || SYNC_VERSION=$(exec sync --version 2>&1)
export SYNC_VERSION
take_lock "$1"
