# Waits a moment for other runs of clusterctl, and prints "free" if none is left. Else it prints who holds the node's lock,
# if anybody does. With the argument "lead", free also means that this shell is the head of the queue, as long as it lives.
await_others() {
  local journal=/var/lib/clusterctl
  if [ -e "$journal/lock" ] && ! flock -s -w 1 "$journal/lock" true; then
    cat "$journal/holder"
    return
  fi
  if [ "$1" = lead ]; then
    (umask 077 && mkdir -p "$journal") || return
    : 8<"$journal" || return # if exec failed to open it, the shell might exit
    exec 8<"$journal"
    flock -w 1 8 || return 0
  fi
  echo free
}

if [ "$1" = unlock ]; then
  exec 9<&- # see lock.sh
else
  await_others "$1"
fi
