# Asks Ceph before a plan is made, and before each turn of a rolling run. The first argument names an entry point.

# put_answer NAME COMMAND...: records the output of a function of ceph.sh as NAME, or else as "no" or "unknown".
put_answer() {
  local name=$1 output
  output=$("${@:2}")
  case $? in
  0) put "$name" 0 "$output" ;;
  1) put no 0 "$output" ;;
  *) put unknown 0 "$output" ;;
  esac
}

print_fsid() {
  ask_ceph fsid && echo "$ceph_answer"
}

look_at_access() {
  put_answer fsid print_fsid
}

# look_at_removal [all]: with "all", Ceph also says which daemons each host has. A node that is only a client does not ask.
look_at_removal() {
  local daemons
  daemons=$(list_ceph_daemons)
  put ceph-daemons 0 "$daemons"
  if [[ -n $daemons && -n ${1-} ]]; then
    put_answer hosts print_hosts
  fi
}

print_hosts() {
  ask_ceph node ls --format json && echo "$ceph_answer"
}

look_at_stop() { # DAEMON...
  put_answer yes can_ceph_spare "$@"
}

look_at_health() { # DAEMON...
  put_answer down-osds list_down_osds "$@"
  put_answer down-monitors list_down_monitors "$@"
  put_answer degraded list_degraded_pgs
}
