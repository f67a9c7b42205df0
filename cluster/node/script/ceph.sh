# Finds the Ceph daemons of this node, and asks Ceph about those of any node. A daemon has Ceph's name for it, such as osd.3.

CEPH_DATA=/var/lib/ceph # packages keep a daemon in KIND/ceph-ID, and cephadm in FSID/KIND.ID

# list_ceph_daemons: prints the OSDs, monitors and metadata servers of this node. The directory of an OSD is empty
# until its disk has been found, so the list is of no use after a reboot.
list_ceph_daemons() {
  local kind directory
  for kind in osd mon mds; do
    for directory in "$CEPH_DATA/$kind"/ceph-* "$CEPH_DATA"/*-*/"$kind".*; do
      [ -d "$directory" ] || continue
      [ -n "$(ls -A "$directory" 2>/dev/null)" ] || continue
      directory=${directory##*/}
      directory=${directory#ceph-}
      echo "$kind.${directory#"$kind".}"
    done
  done
}

# list_ceph_fsids: prints text with the fsid of the Ceph cluster that the node's daemons belong to.
list_ceph_fsids() {
  compgen -G "$CEPH_DATA/????????-????-????-????-????????????/*.*" ||
    grep -hs . "$CEPH_DATA"/osd/ceph-*/ceph_fsid || grep -sE '^\s*fsid\s*=' /etc/ceph/ceph.conf
}

ids_of() { # KIND DAEMON...
  local kind=$1 daemon
  shift
  for daemon; do
    [[ $daemon != "$kind".* ]] || echo "${daemon#*.}"
  done
}

# ask_ceph ARGUMENT...: sets ceph_answer to what the program ceph prints. If that fails, it prints the reason, and
# returns 1 for a no (EBUSY or EAGAIN) and 2 if Ceph could not be asked.
ask_ceph() {
  local status reason
  ceph_answer=$(timeout 20 ceph "$@" 2>&1 </dev/null)
  status=$?
  case $status in
  0) return 0 ;;
  124) reason='timed out after 20s' ;;
  127) reason='the ceph command is not installed' ;;
  *) reason=$(grep -om1 'Error E.*' <<<"$ceph_answer" || tail -n1 <<<"$ceph_answer") ;;
  esac
  # Keep the command first: package ceph tells by it which daemon was refused.
  echo "ceph $*: $reason"
  case $status in
  11 | 16) return 1 ;;
  *) return 2 ;;
  esac
}

# can_ceph_spare DAEMON...: fails like ask_ceph if Ceph cannot do without these daemons.
can_ceph_spare() {
  local kind
  local -a ids
  for kind in osd mon mds; do
    mapfile -t ids < <(ids_of "$kind" "$@")
    [ ${#ids[@]} = 0 ] || ask_ceph "$kind" ok-to-stop "${ids[@]}" || return
  done
}

# list_down_osds DAEMON...: prints the OSDs that are down, unless the admin has marked them out or removed them.
# ok-to-stop has nothing against one that is down.
list_down_osds() {
  local id
  [[ " $*" == *' osd.'* ]] || return 0
  ask_ceph osd dump || return
  for id in $(ids_of osd "$@"); do
    if grep -qE "^osd\.$id +down +(in|out .*autoout)" <<<"$ceph_answer"; then
      echo "osd.$id"
    fi
  done
}

# list_down_monitors DAEMON...: prints the monitors that are in the monmap, and not in the quorum.
list_down_monitors() {
  local id quorum
  [[ " $*" == *' mon.'* ]] || return 0
  ask_ceph quorum_status --format json || return
  if [[ $ceph_answer != *'"quorum_names":['* ]]; then # a node of Ceph need not have a parser for JSON
    echo "ceph quorum_status: unexpected output"
    return 2
  fi
  quorum=${ceph_answer#*'"quorum_names":['}
  for id in $(ids_of mon "$@"); do
    [[ $ceph_answer == *"\"name\":\"$id\""* ]] || continue
    # The others take some seconds to miss a monitor, which is longer than a virtual machine needs to reboot.
    if [[ ${quorum%%]*} != *"\"$id\""* ]] || ! (ask_ceph tell "mon.$id" version >/dev/null); then
      echo "mon.$id"
    fi
  done
}

# list_degraded_pgs: prints the placement groups that are not active or lack copies, as lines such as
# "12 active+undersized+degraded". Those that only move to other OSDs have all their copies, and may take days.
list_degraded_pgs() {
  local line count state
  ask_ceph pg stat || return
  if ! line=$(grep -E '^[0-9]+ pgs:' <<<"$ceph_answer"); then
    echo "ceph pg stat: unexpected output: $ceph_answer"
    return 2
  fi
  line=${line#*:}
  while read -r count state; do
    if [[ -n $count && (+$state+ != *+active+* || $state =~ degraded|undersized|stale|recover) ]]; then
      echo "$count $state"
    fi
  done < <(tr , '\n' <<<"${line%%;*}")
}
