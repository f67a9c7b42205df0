# Changes a node. The first argument names an entry point (begin, step, end, retire or blobs), and the others
# are its arguments.
#
# A new file is written beside the old one, flushed to the disk and renamed. Everything can be repeated without harm.
# Each process costs time, so bash does what it can itself, and some functions set variables instead of printing.
#
# Exit status: 76 an operation is unfinished, 77 something was changed meanwhile, 78 another clusterctl has ended the
# operation, 79 an Op is still at work, and the executor must send the step again, 81 the step was done, and standard
# error has a warning.
# Needs: journal.sh managed.sh replace.sh
export LC_ALL=C
[ ! -x /usr/bin/gnutimeout ] || hash -p /usr/bin/gnutimeout timeout # see ssh/loop.sh
umask 077
JOURNAL=/var/lib/clusterctl
ENTRY= # the directory of the current operation, $JOURNAL/op/ID; the entry points set it
HAS_WARNED=
HAS_LEFT_UNDONE=
PENDING=79

# fail MESSAGE: prints the message and fails. A plain return after it passes its status on.
fail() {
  echo "$*" >&2
  return 1
}

# warn MESSAGE: prints a message that the admin must read, although the step succeeds.
warn() {
  echo "$*" >&2
  HAS_WARNED=yes
}

# leave_undone MESSAGE: warns of a part of the job that could not be done. The command goes on, and exits with 3.
leave_undone() {
  warn "$@"
  HAS_LEFT_UNDONE=yes
}

fail_as_changed() { # MESSAGE
  fail "$@"
  return 77
}

fail_as_ended() { # ID
  fail "another clusterctl process has already finished or rolled back operation $1"
  return 78
}

# while_connected COMMAND...: runs a command that only waits, and ends the script if clusterctl goes away meanwhile. That
# releases the node's lock. ssh/loop.sh says how the client is watched; a script in a systemd unit has none.
while_connected() {
  local waiting watching status
  if [ -z "${CLIENT_GONE-}" ]; then
    "$@"
    return
  fi
  (
    exec 8<&- 9<&- # what it has started may outlive it
    "$@"
  ) &
  waiting=$!
  (
    while read -r -t "$CLIENT_SILENCE" -u 8; do :; done
    : >"$CLIENT_GONE"
    kill "$waiting"
  ) 2>/dev/null &
  watching=$!
  wait "$waiting"
  status=$?
  {
    kill -KILL "$watching"
    wait "$watching"
  } 2>/dev/null
  [ ! -e "$CLIENT_GONE" ] || exit 1
  return "$status"
}

# step ID PHASE PHASE-AFTER STEP OP...: carries out the Ops, with a note before and after.
step() {
  local id=$1 phase=$2 phase_after=$3 step=$4
  local kind path blob base mode unit name n version
  shift 4
  check_id "$id" || return
  ENTRY=$JOURNAL/op/$id
  if [ ! -d "$ENTRY" ]; then
    if [ -s "$JOURNAL/done/$id/log" ]; then
      fail_as_ended "$id"
    elif [ "$phase" != undo ]; then # there is nothing to undo: it would have been noted first
      fail "operation $id was not found in the journal"
    fi
    return
  fi
  if [ "$phase" = 'do' ] && is_done_or_rolling_back; then
    fail_as_ended "$id"
    return
  fi
  check_ops "$@" || return
  note "$phase $step" || return
  while [ $# -gt 0 ]; do
    read_op "$@"
    "op_$kind" || return
    shift 9
  done
  note "$phase_after $step" || return
  [ -z "$HAS_LEFT_UNDONE" ] || return 82
  [ -z "$HAS_WARNED" ] || return 81
}

# An Op is nine words, which are the fields of Op in cluster/node/op/op.go. The functions op_KIND read them from the
# variables that read_op sets. The files of cluster/node/op say what each kind does.
read_op() {
  kind=$1 path=$2 blob=$3 base=$4 mode=$5 unit=$6 name=$7 n=$8 version=$9
}

# run_quietly COMMAND...: prints the end of the command's output if it fails, and otherwise nothing.
run_quietly() {
  local output status
  output=$(
    exec 2>&1 9<&- # a daemon that the command leaves behind must not keep the node's lock
    umask 022      # others must be able to read what a package creates
    # needrestart would restart corosync after apt-get, on all nodes at once.
    DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 "$@"
  )
  status=$?
  if [ "$status" != 0 ]; then
    grep -v '^[[:space:]]*$' <<<"$output" | tail -n 8 >&2
  fi
  return "$status"
}
