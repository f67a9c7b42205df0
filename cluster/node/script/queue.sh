# Waits a moment for other runs of clusterctl, and prints "free" if none is left. Else it prints who holds the node's lock,
# if anybody does. With the argument "lead", free also means that this shell is the head of the queue, as long as it lives.
# The second argument then says who that is, as for lock.sh. It is printed to those who wait behind it.
# The file "head" in the journal's directory has that text, and the time at which this shell became the head.
await_others() {
  local journal=/var/lib/clusterctl is_held=75
  if [ -e "$journal/lock" ]; then
    flock -s -w 1 -E "$is_held" 0 <"$journal/lock"
    case $? in
    0) ;;
    "$is_held")
      cat "$journal/holder"
      return
      ;;
    *) return 1 ;;
    esac
  fi
  if [ "$1" = lead ]; then
    (umask 077 && mkdir -p "$journal") || return
    : 8<"$journal" || return # if exec failed to open it, the shell might exit
    exec 8<"$journal"
    flock -w 1 -E "$is_held" 8
    case $? in
    0) ;;
    "$is_held")
      cat "$journal/head" 2>/dev/null
      return 0
      ;;
    *) return 1 ;;
    esac
    (umask 077 && TZ=UTC0 printf '%s,"since":"%(%FT%TZ)T"}\n' "$2" -1 >"$journal/head")
  fi
  echo free
}

if [ "$1" = unlock ]; then
  exec 9<&- # see lock.sh
else
  await_others "$@"
fi
