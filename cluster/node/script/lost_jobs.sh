# Keeps the replication job of a recovered guest out of /etc/pve/replication.cfg until undrain; see lost_ops.sh.
#
# A migration runs even a disabled job, which overwrites the disks on its target. Without a job, it copies the disks under new
# names. The job waits in the file job-NODE-JOB beside the receipts. NODE is the id of the node whose undrain recreates it. The
# file begins with the guest's identity and the id of the node at the job's other end. The job's options follow.
# Needs: guest_receipts.sh pve_files.sh

print_replication_jobs() {
  timeout -s KILL 10 find /etc/pve/ -maxdepth 1 -name replication.cfg -exec cat {} + ||
    fail "cannot read /etc/pve/replication.cfg (see systemctl status pve-cluster)"
}

# save_and_delete_job JOB HOME-ID: follows read_guest. Without --force, pvesr would also delete the disks on the lost node.
save_and_delete_job() {
  local jobs options
  jobs=$(print_replication_jobs) || return
  options=$(awk -v job="$1" '/^[a-z]+:/ { is_wanted = ($2 == job); next } is_wanted && NF > 0' <<<"$jobs")
  if [ -n "$options" ]; then
    write_pve_file "${RECEIPTS#/etc/pve/}/job-$2-$1" <<<"$guest_identity $own_id"$'\n'"$options" || return
    pvesr delete "$1" --force 1 >&2 </dev/null || return
  fi

  # Another job of the guest may have no other snapshot in common with its target.
  awk -v job="$1" -v guest="^${1%-*}-" '/^[a-z]+:/ && $2 ~ guest && $2 != job { exit 1 }' <<<"$jobs" || return 0
  destroy_job_snapshots "$1" || leave_undone "cannot remove the snapshots of replication job $1, so a rollback of guest ${1%-*} may fail"
}

# destroy_job_snapshots JOB: they would prevent the rollback to an older snapshot of the guest, and Proxmox VE removes them
# only for a guest that has a job (AbstractConfig.pm, snapshot_rollback).
destroy_job_snapshots() {
  local snapshots snapshot
  snapshots=$(timeout -s KILL 60 zfs list -H -o name -t snapshot) || return
  while read -r snapshot; do
    [[ $snapshot =~ /(vm|subvol)-${1%-*}-[^/]+@__replicate_$1_[0-9]+__$ ]] || continue
    zfs destroy "$snapshot" >&2 </dev/null || return
  done <<<"$snapshots"
}

# restore_jobs GUEST: follows read_guest, once this node's old disks are safe. The jobs are recreated as disabled ones.
restore_jobs() {
  local saved
  for saved in "$RECEIPTS/job-$own_id-${1#*:}"-*; do
    [ ! -e "$saved" ] || restore_job "$1" "${saved#"$RECEIPTS/job-$own_id-"}" "$saved" || return
  done
}

restore_job() { # GUEST JOB FILE
  local identity peer record target=$ha_node
  read -r identity peer <"$3" || return
  if [ "$guest_node" = "$ha_node" ]; then # it is back already, so the job leads to the node that had recovered it
    target=$(awk -v id="$peer" '$2 == id { print $1 }' <<<"$node_ids")
    record=$(list_records_with_datasets "$peer" "$1") || return
  fi

  if ! is_same_guest "$identity" || [ -z "$target" ]; then
    warn "replication job $2 was not recreated, because its guest or its target no longer exists"
  elif [ -n "${record-}" ]; then # that node has failed too, and has newer data now
    sed "1s/ .*/ $own_id/" "$3" | write_pve_file "${RECEIPTS#/etc/pve/}/job-$peer-$2" || return
  else
    create_job "$2" "$target" "$3" ||
      fail "cannot recreate replication job $2; correct its options in $3, or delete that file to do without the job" || return
  fi
  rm -f "$3"
}

create_job() { # JOB TARGET FILE
  local jobs saved key value options=()
  jobs=$(print_replication_jobs) || return
  if awk -v guest="^${1%-*}-" -v node="$2" '
    /^[a-z]+:/ { is_own = $2 ~ guest }
    is_own && $1 == "target" && $2 == node { found = 1 }
    END { exit !found }' <<<"$jobs"; then
    return 0 # an earlier attempt or the admin has created it
  fi

  saved=$(tail -n +2 "$3") || return
  while read -r key value; do
    case $key in
    comment) # the file has it percent-encoded
      value=${value//\\/%5C}
      printf -v value %b "${value//%/\\x}"
      options+=("--comment=$value")
      ;;
    target | source | disable | remove_job) ;; # the recovery has outdated these
    *) options+=("--$key=${value:-1}") ;;
    esac
  done <<<"$saved"
  pvesr create-local-job "$1" "$2" --disable 1 "${options[@]}" >&2 </dev/null
}
