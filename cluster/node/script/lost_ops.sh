# The Ops that recover the guests of a Proxmox VE node that has failed; see cluster/node/op/lost_nodes.go.
#
# The lost node cannot list the guests that it wants back. So each has a record beside its receipt until undrain, with these words:
#
#   TIME JOBS DATASET...
#
# JOBS are the replication jobs that were disabled, with commas, or a dash. The datasets are the lost node's own copies of the
# replicated disks. They are listed until they have been set aside.
# Needs: guest_receipts.sh guest_state.sh guests.sh ha.sh json.sh lost_jobs.sh lost_probe.sh lost_volumes.sh pve.sh pve_files.sh

write_record() { # PATH WORDS: an empty record would protect nothing, so it is replaced in one step
  local new=$RECEIPTS/new-${1##*/}
  echo "$2" >"$new" && mv "$new" "$1"
}

list_online_nodes() {
  local members
  members=$(timeout -s KILL 10 cat /etc/pve/.members | decode_pve_members)
  [ -n "$members" ] || fail "cannot read /etc/pve/.members (see systemctl status pve-cluster)" || return
  awk '$2 == 1 { print $1 }' <<<"$members"
}

check_not_member() { # NODE
  local online
  online=$(list_online_nodes) || return
  ! is_listed "$1" "$online" || fail "$1 has rejoined the cluster, so its guests may be running"
}

op_nodedown() {
  local lost words word addresses='' answers guest
  read -r -a words <<<"$name"
  lost=${words[0]}
  for word in "${words[@]:1}"; do
    [[ $word == ssh=* || $word == vm:* || $word == ct:* ]] || addresses+=" $word"
  done
  op_writable || return 1
  answers=$(list_answering_addresses "$addresses")
  [ -z "$answers" ] || fail "$lost responds at $(on_one_line "$answers"), so its guests may be running" || return
  for guest in $(list_running_guests); do
    if [ -e "/etc/pve/nodes/$lost/$(print_guest_file "$guest")" ] && is_listed "$guest" "${words[*]}"; then
      fail "$guest is configured on $lost, but is running on this node"
      return
    fi
  done
  check_not_member "$lost"
}

# --- While the node is down ---

# op_recoverguest: the configuration moves last, and in one rename. So a guest that is on this node needs nothing more.
# shellcheck disable=SC2154 # read_nodes and read_guest set the variables
op_recoverguest() {
  local guest lost state job datasets
  read -r guest lost state job datasets <<<"$name"
  [ -n "${own_id-}" ] || { op_writable && read_nodes; } || return 1
  read_guest "$guest" || return 1
  if [[ $guest_node == "$ha_node" && -e $ENTRY/receipt-$guest ]]; then
    clear_backup_lock "$guest"
    return
  elif [ "$guest_node" != "$lost" ]; then
    warn "$guest was skipped: it was moved or destroyed outside this operation"
    return
  elif ha_shows guest "$guest"; then
    warn "$guest was skipped: it is now managed by HA"
    return
  fi

  [ -e "$ENTRY/receipt-$guest" ] || write_lines "$ENTRY/receipt-$guest" "$(print_receipt)" || return 1
  switch_replication_job disable "$job" || return 1
  own_id=$n claim_guest "$guest"
  write_receipt "$guest" "$own_id" "$state" "$receipt_homes" || return 1
  if [ "$n" != 0 ]; then
    write_record "$(print_record_path "$n" "$guest")" "$(date +%s) $job $datasets" || return 1
  fi
  end_interrupted_replication "$lost" "$datasets" || return
  check_not_member "$lost" || return
  move_guest_file "$guest" "$lost" "$ha_node" || return 1
  clear_backup_lock "$guest"
}

# end_interrupted_replication NODE DATASETS: if the node has failed during a replication, the receiver hangs until TCP gives up,
# which takes hours. Proxmox VE then rolls the replica back, even under a running guest (ZFSPoolPlugin.pm, volume_import).
end_interrupted_replication() {
  local deadline=$((SECONDS + 60)) receiver="^zfs recv .* (${2// /|})\$" dataset disks=
  for dataset in $2; do
    disks+=${disks:+|}${dataset##*/}
  done
  while [ -n "$disks" ]; do
    pgrep -f "$receiver|/pvesm import (-.* )?[^ ]+[:/]($disks) " >/dev/null # the volume may follow the options
    case $? in
    0) ;;
    1) return 0 ;;
    *) fail "cannot look for an interrupted replication of $2" || return ;;
    esac
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out after 60s waiting for the interrupted replication of $2 to end" || return
    check_not_member "$1" || return
    pkill -f "$receiver"
    sleep 0.2
  done
}

print_receipt() { # follows read_guest, and prints nothing without a receipt
  [ -z "$receipt_state" ] || echo "$receipt_identity $receipt_places $receipt_state $receipt_since $receipt_homes"
}

move_guest_file() { # GUEST FROM TO
  local file
  file=$(print_guest_file "$1")
  timeout -s KILL 60 mv -T "/etc/pve/nodes/$2/$file" "/etc/pve/nodes/$3/$file"
}

clear_backup_lock() { # GUEST: follows read_guest. The backup has died with its node
  local program=qm
  [[ $'\n'$guest_config == *$'\nlock: backup'* ]] || return 0
  [[ $1 == vm:* ]] || program=pct
  "$program" unlock "${1#*:}" >&2 </dev/null || return 1
}

switch_replication_job() { # enable|disable JOB: somebody may have deleted the job
  [[ $2 =~ ^[0-9]+-[0-9]+$ ]] || return 0
  timeout -s KILL 10 grep -qE "^local: *$2\$" /etc/pve/replication.cfg
  [ "$?" != 1 ] || return 0
  pvesr "$1" "$2" >&2 </dev/null
}

op_revertrecovery() {
  local guest lost job earlier
  read -r guest lost _ job _ <<<"$name"
  [ -e "$ENTRY/receipt-$guest" ] || return 0
  op_writable && read_nodes && read_guest "$guest" || return 1
  if [[ $guest_node == "$ha_node" ]] && is_unused_since_recovery "$guest"; then
    move_guest_file "$guest" "$ha_node" "$lost" || return 1
  elif [ "$guest_node" != "$lost" ]; then
    warn "$guest was not returned to $lost: it has been started or changed since it was recovered"
    return
  fi

  switch_replication_job enable "$job" || return 1
  rm -f "$(print_record_path "$n" "$guest")" || return 1
  earlier=$(<"$ENTRY/receipt-$guest")
  if [ -n "$earlier" ]; then
    echo "$earlier" >"$RECEIPTS/$guest" || return 1
  else
    drop_receipt "$guest" || return 1
  fi
  rm -f "$ENTRY/receipt-$guest"
}

is_unused_since_recovery() { # GUEST: follows read_guest. A replica that has run has data which the lost node lacks
  [[ -z $(find_change "$1") && $(print_guest_state "$1") == stopped && $(list_tasks_since "$1" "$receipt_since") != *start* ]]
}

# op_detachguest: follows the commit point, because the job cannot continue without its snapshots. A failure must not affect
# the other guests.
op_detachguest() {
  local guest lost state job volumes
  read -r guest lost state job volumes <<<"$name"
  [ -e "$ENTRY/receipt-$guest" ] || return 0
  [ -n "${own_id-}" ] || { op_writable && read_nodes; } || return 1
  read_guest "$guest" || return 1
  [ "$guest_node" = "$ha_node" ] || return 0

  if [ "$job" != - ] && ! save_and_delete_job "$job" "$n"; then
    leave_undone "cannot remove replication job $job; until undrain, a migration of $guest to $lost may overwrite the newer data there"
  fi
  if [ -n "$volumes" ] && ! with_config_lock "$guest" leave_volumes "$guest" "$n" "$volumes"; then
    warn "$guest cannot migrate until you remove these volumes from its configuration: $volumes"
  fi
  if [[ $state == any && $volumes == *-cloudinit* ]] && ! qm cloudinit update "${guest#*:}" >&2 </dev/null; then
    warn "$guest cannot migrate until its first start has created its cloud-init drive"
  fi
}

op_awaitrecovery() {
  while_connected wait_while describe_ha_recovery
}

# shellcheck disable=SC2016 # Perl, not shell
describe_ha_recovery() { # prints those of the guests in $name that HA has yet to start
  local online status guest state node running_flag awaited=$name stopped=''
  online=$(list_online_nodes) || return
  status=$(print_ha_file /etc/pve/ha/manager_status) || fail "cannot read /etc/pve/ha (see systemctl status pve-cluster)" || return
  status=$(json_rows 'my $all = $_->{service_status}; map { [$_, @{$all->{$_}}{qw(state node running)}] } sort keys %$all' <<<"$status")
  while read -r guest state node running_flag; do
    is_listed "$guest" "$name" || continue
    case $state in
    error) fail "HA failed to start $guest on $node" || return ;;
    stopped | request_stop) stopped+=" $guest" ;;
    started)
      [ "$running_flag" = 1 ] || continue
      is_listed "$node" "$online" || continue
      ;;
    *) continue ;;
    esac
    awaited=$(drop_listed "$awaited" "$guest")
  done <<<"$status"
  if [ -n "$awaited" ]; then
    echo "HA has not started $(on_one_line "$awaited") yet"
  elif [ -n "$stopped" ]; then
    fail "HA did not start these guests, because they were stopped outside this operation:$stopped"
  fi
}

# --- When it has returned ---

op_claimrecovered() {
  local guest record since jobs datasets dataset
  op_writable && adopt_displaced && read_nodes || return 1
  for guest in $name; do
    record=$(print_record_path "$own_id" "$guest")
    [ -e "$record" ] || continue
    read -r since jobs datasets <"$record" && read_guest "$guest" || return 1
    for dataset in $datasets; do
      is_in_use_here "$guest" "$dataset" || set_dataset_aside "$guest" "$dataset" "$since" || return 1
    done
    write_record "$record" "$since $jobs" && restore_jobs "$guest" || return 1
    [ "$guest_node" = "$ha_node" ] || free_old_cloudinit "$guest" || return 1
  done
  add_lines "$DISPLACED" "receipts"$'\n'"${name// /$'\n'}" || return 1
}

# is_in_use_here GUEST DATASET: follows read_guest. A guest that was migrated back without its job has disks with new names.
is_in_use_here() {
  [ "$guest_node" = "$ha_node" ] || return
  timeout -s KILL 10 grep -qE "[:/]${2##*/}(,|\$)" "/etc/pve/$(print_own_config_path "$1")"
  [ "$?" != 1 ]
}

# set_dataset_aside GUEST DATASET TIME: Proxmox VE ignores the new name, so the next replication sends the whole disk.
# The base volume of a template keeps its name: it never changes, and linked clones depend on it.
set_dataset_aside() {
  local datasets kept
  [[ $2 =~ ^[[:alnum:]].*/(vm|subvol)-${1#*:}-[^/]+$ && $3 =~ ^[0-9]+$ ]] || return 0
  kept=${2%/*}/before-recovery-$3-${2##*/}
  datasets=$(timeout -s KILL 60 zfs list -H -o name -t volume,filesystem) || return
  is_listed "${2%/*}" "$datasets" || fail "cannot save the old disks of $1: ZFS dataset ${2%/*} is not available (see zpool status)" || return
  if ! is_listed "$kept" "$datasets"; then
    is_listed "$2" "$datasets" || return 0
    zfs rename "$2" "$kept" >&2 </dev/null || return
  fi
  warn "the disk that $1 used before this node failed was saved as $kept; when you no longer need it, run: zfs destroy -r $kept"
}

# op_forgetrecovered: comes after the migrations, because a job that is running would make them fail.
op_forgetrecovered() {
  local guest record jobs
  op_writable && read_nodes || return 1
  for guest in $name; do
    record=$(print_record_path "$own_id" "$guest")
    [ -e "$record" ] || continue
    read -r _ jobs _ <"$record" && release_jobs "$guest" "$jobs" || return 1
    [ ! -e "$RECEIPTS/volumes-$own_id-$guest" ] || with_config_lock "$guest" restore_volumes "$guest" || return 1
    rm -f "$record" || return 1
  done
}

# release_jobs GUEST JOBS: enables the jobs. If a second failed node has newer data of the guest, its record takes them over instead.
release_jobs() {
  local other job since jobs datasets
  [ "$2" != - ] || return 0
  other=$(list_records_with_datasets '*' "$1") || return
  other=$(grep -m 1 -vxF "$(print_record_path "$own_id" "$1")" <<<"$other")
  if [ -z "$other" ]; then
    for job in ${2//,/ }; do
      switch_replication_job enable "$job" || return
    done
    return
  fi

  read -r since jobs datasets <"$other" || return
  jobs=$(tr , '\n' <<<"$jobs,$2" | grep -vx -e - | sort -u | paste -s -d ,)
  write_record "$other" "$since $jobs $datasets" || return
  warn "replication job $2 will not run until you undrain the other node from which $1 was recovered"
}
