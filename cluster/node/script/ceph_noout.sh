# Ceph's noout flag for a power-off of the whole cluster, and the unit that clears it after the next boot.
# Needs: ceph.sh ceph_ops.sh program.sh

# The flag is set on the roots of the CRUSH map. That covers all OSDs, and is separate from the flags that admins set for
# the whole cluster, a host or an OSD. A key in Ceph's own store says that clusterctl has set it, so any node can clear it.
NOOUT_KEY=clusterctl/noout/
NOOUT_UNIT=clusterctl-noout.service
NOOUT_PROGRAM=/var/lib/clusterctl/noout
NOOUT_STATE=/run/clusterctl-noout # what the unit waits for: the file "down" has OSDs, and "fault" says why Ceph does not answer
NOOUT_SECONDS=15                  # how long a power-off waits for Ceph

op_holdosds() {
  local reason
  if ! reason=$(run_until $((SECONDS + NOOUT_SECONDS)) hold_osds); then
    fail "cannot set noout from this node (one node that can query Ceph is enough): ${reason:-timed out after ${NOOUT_SECONDS}s}"
  fi
}

# op_releaseosds: waits until the unit has done its work. A rollback does not, because the services are still stopped.
op_releaseosds() {
  [ -e "$NOOUT_PROGRAM" ] || return 0
  systemctl start --no-block "$NOOUT_UNIT" 2>/dev/null # it may just have removed itself
  [ "${phase-}" != 'do' ] || await_ceph is_noout_released
}

is_noout_released() { # prints the reason if it is not
  [ -e "$NOOUT_PROGRAM" ] || return 0
  if [ -s "$NOOUT_STATE/down" ]; then
    echo "noout stays set until these OSDs are up: $(paste -s -d ' ' "$NOOUT_STATE/down")"
  elif [ -s "$NOOUT_STATE/fault" ]; then
    echo "noout stays set until Ceph responds: $(<"$NOOUT_STATE/fault")"
  else
    echo 'noout stays set until all OSDs have responded'
  fi
  return 1
}

# hold_osds: sets the flag, or prints why it cannot. Several nodes may run it at once.
hold_osds() {
  local root osd_map fsid
  local -a roots
  stop_releasing_osds
  ask_ceph osd dump --format json || return
  osd_map=$ceph_answer
  fsid=$(grep -oP '"fsid":"\K[^"]+' <<<"$osd_map")
  if [[ -z $fsid || $(list_ceph_fsids) != *"$fsid"* ]]; then
    echo "the node's ceph.conf belongs to a different Ceph cluster"
    return 1
  fi

  # Each of these steps is useless without those before it, and the power may be gone after any of them.
  install_noout_unit 2>&1 || return
  ask_ceph osd tree || return
  mapfile -t roots < <(list_crush_roots <<<"$ceph_answer")
  for root in "${roots[@]}"; do
    has_noout "$root" "$osd_map" && continue
    ask_ceph config-key set "$NOOUT_KEY$root" 'set by clusterctl stop --all --poweroff' || return
    ask_ceph osd set-group noout "$root" || return
  done
}

# stop_releasing_osds: the unit of an earlier power cut would clear the flag at once, because all OSDs are still up.
stop_releasing_osds() {
  [ ! -e "$NOOUT_PROGRAM" ] || systemctl stop "$NOOUT_UNIT" 2>/dev/null
}

list_crush_roots() { # reads the output of ceph osd tree, in which only the roots are not indented
  awk '$1 == "ID" { column = index($0, "TYPE") } column && $1 ~ /^-/ && substr($0, column, 1) != " " { print $NF }'
}

has_noout() { # ROOT OSD-MAP
  local flags=${2#*'"crush_node_flags":'}
  flags=${flags%%\}*}
  [[ $flags == *"\"$1\":["* ]] || return 1
  flags=${flags#*"\"$1\":["}
  [[ ${flags%%]*} == *'"noout"'* ]]
}

install_noout_unit() (
  local units=/etc/systemd/system
  mkdir -p "$JOURNAL" || return
  exec 7<"$JOURNAL"
  flock 7 # the timers of several calls may get here at once
  [ ! -e "$units/multi-user.target.wants/$NOOUT_UNIT" ] || [ ! -e "$NOOUT_PROGRAM" ] || return 0
  print_program release_osds >"$NOOUT_PROGRAM.tmp" || return
  commit_file "$NOOUT_PROGRAM" || return
  umask 022
  mkdir -p "$units/multi-user.target.wants" || return
  write_lines "$units/$NOOUT_UNIT" \
    '[Unit]' "Description=clusterctl: clear Ceph's noout flag when all OSDs are back" \
    '[Service]' "ExecStart=/bin/bash $NOOUT_PROGRAM" SyslogIdentifier=clusterctl Restart=on-failure RestartSec=10 || return
  ln -sf "../$NOOUT_UNIT" "$units/multi-user.target.wants/" || return
  sync "$JOURNAL" "$units/multi-user.target.wants"
)

release_osds() { # the main process of the unit
  local reason units=/etc/systemd/system
  mkdir -p "$NOOUT_STATE" || return
  until reason=$(try_to_release_osds); do
    printf %s "$reason" >"$NOOUT_STATE/fault"
    sleep $((SECONDS < 300 ? 3 : 15))
  done
  echo "Ceph has no noout flag from clusterctl any more"
  rm -rf "$units/multi-user.target.wants/$NOOUT_UNIT" "${units:?}/$NOOUT_UNIT" "$NOOUT_PROGRAM" "$NOOUT_STATE"
  systemctl daemon-reload
}

# try_to_release_osds: clears the flag if all OSDs are back. It also succeeds if another node or the admin has cleared it.
try_to_release_osds() {
  local root osd_map missing
  local -a roots
  if ! ask_ceph config-key dump "$NOOUT_KEY"; then
    : >"$NOOUT_STATE/down"
    return 1
  fi
  mapfile -t roots < <(grep -oP "\"$NOOUT_KEY\\K[^\"]+" <<<"$ceph_answer")
  for root in "${roots[@]}"; do
    ask_ceph osd dump --format json || return
    osd_map=$ceph_answer
    if has_noout "$root" "$osd_map"; then
      missing=$(list_missing_osds "$osd_map")
      printf %s "$missing" >"$NOOUT_STATE/down"
      [ -z "$missing" ] || return 1
      ask_ceph osd unset-group noout "$root" || return
    fi
    ask_ceph config-key rm "$NOOUT_KEY$root" || return
  done
}

# list_missing_osds OSD-MAP: prints the OSDs that are in, and not up. After a power-off the map can show an OSD as up for
# 15 minutes although it has not started, so each must also say itself that it is active.
list_missing_osds() {
  local id osds
  osds=$(grep -oP '"osd":\K\d+,"uuid":"[^"]*","up":\d,"in":1' <<<"$1")
  if [[ $osds == *'"up":0'* ]]; then
    sed -n 's/^\([0-9]*\),.*"up":0.*/osd.\1/p' <<<"$osds"
    return
  fi
  while IFS=, read -r id _; do
    [ -n "$id" ] || continue
    if ! ask_ceph tell "osd.$id" status >/dev/null || [[ ${ceph_answer// /} != *'"state":"active"'* ]]; then
      echo "osd.$id"
      return
    fi
  done <<<"$osds"
}
