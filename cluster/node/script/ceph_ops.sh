# The Ops for Ceph. Their name is a list of daemons, which may be those of another node: with cephadm most nodes have no key.
# Needs: ceph.sh

IS_CEPH_ASKED= # another node has asked Ceph about the reboot of this one

# await_ceph COMMAND...: repeats a command that prints why it fails.
await_ceph() {
  local reason deadline=$((SECONDS + 10))
  until reason=$("$@"); do
    if [ "$SECONDS" -ge "$deadline" ]; then
      echo "$reason" >&2
      return "$PENDING"
    fi
    sleep 2
  done
}

# shellcheck disable=SC2086 # a list of words
op_cephspare() {
  await_ceph can_ceph_spare $name
}

# shellcheck disable=SC2086 # a list of words
op_cephback() {
  await_ceph are_ceph_daemons_up $name
}

op_cephclean() {
  await_ceph has_ceph_recovered "$n"
}

op_cephasked() {
  IS_CEPH_ASKED=yes
}

# op_ceph: only journals of earlier versions have it. With the name "back", the node's OSDs must be up too.
op_ceph() {
  local -a daemons
  mapfile -t daemons < <(list_ceph_daemons)
  [ "$name" != back ] || await_ceph are_ceph_daemons_up "${daemons[@]}" || return
  await_ceph can_ceph_spare "${daemons[@]}"
}

can_ceph_spare_node() { # prints the reason if it cannot
  local -a daemons
  [ -z "$IS_CEPH_ASKED" ] || return 0
  mapfile -t daemons < <(list_ceph_daemons)
  can_ceph_spare "${daemons[@]}"
}

are_ceph_daemons_up() { # DAEMON...
  local down
  if ! down=$(list_down_osds "$@" && list_down_monitors "$@"); then
    echo "${down##*$'\n'}"
    return 1
  fi
  [ -n "$down" ] || return 0
  echo "still down: ${down//$'\n'/, }"
  return 1
}

has_ceph_recovered() { # COUNT: so many placement groups may stay degraded
  local groups count total=0
  if ! groups=$(list_degraded_pgs); then
    echo "$groups"
    return 1
  fi
  while read -r count _; do
    total=$((total + ${count:-0}))
  done <<<"$groups"
  [ "$total" -gt "$1" ] || return 0
  echo "placement groups are not clean: ${groups//$'\n'/, }"
  return 1
}

# op_noout: first notes the OSDs that do not have the flag, so that only these lose it again. The flags of the whole
# cluster and of a host are separate from those of an OSD.
op_noout() {
  local osd
  local -a osds=()
  if [ ! -e "$ENTRY/noout" ]; then
    ask_ceph osd dump >&2 || return 1
    for osd in $name; do
      grep -qE "^${osd/./\\.} .*[ ,]noout[ ,]" <<<"$ceph_answer" || osds+=("$osd")
    done
    [ ${#osds[@]} != 0 ] || return 0
    write_lines "$ENTRY/noout" "${osds[@]}" || return 1
  fi
  mapfile -t osds <"$ENTRY/noout"
  ask_ceph osd set-group noout "${osds[@]}" >&2 || return 1
}

op_clearnoout() {
  local -a osds
  [ -e "$ENTRY/noout" ] || return 0
  mapfile -t osds <"$ENTRY/noout"
  if ! ask_ceph osd unset-group noout "${osds[@]}" >&2; then
    fail "failed to clear the noout flag; when Ceph responds again, run: ceph osd unset-group noout ${osds[*]}"
    return
  fi
  rm -f "$ENTRY/noout"
  sync "$ENTRY"
}

# clear_noout_in_background ENTRY: for a power-off, which waits for its background jobs only until its deadline.
clear_noout_in_background() {
  local -a osds
  [ -e "$1/noout" ] || return 0
  mapfile -t osds <"$1/noout"
  ask_ceph osd unset-group noout "${osds[@]}" &
}

# op_cephold: a process whose program was replaced shows that as "(deleted)". Ceph's packages restart no daemons.
op_cephold() {
  local programs
  programs=$(find /proc/[0-9]*/exe -maxdepth 0 -lname '/usr/bin/ceph-* (deleted)' -printf '%l\n' 2>/dev/null |
    grep -oE 'ceph-(mon|mgr|osd|mds)' | sort -u)
  if [ -n "$programs" ]; then
    warn "some Ceph daemons are still running the old version (${programs//$'\n'/, }). Restart the monitors on all nodes first, then the" \
      "managers, OSDs and metadata servers, or reboot the nodes. To see which daemons remain, run: ceph versions"
  fi
}
