# The Ops that give a guest of a standalone Proxmox VE machine another id; see cluster/node/op/transfer.go.
# Needs: guest_state.sh guests.sh pve.sh pve_files.sh volumes.sh

# Files in the operation's directory say how far the change has got, so that it can continue or turn back from any point:
#   guest-OLD.backups   the checks have passed; it lists the backups that the operation protects
#   guest-OLD.ran       the guest was told to shut down, and has not been started since
#   guest-OLD.renaming  the guest is locked, and each of its volumes and files may have either id, also where a linked clone names it
#   guest-OLD.moved     its configuration may have the new id; without this file, a guest with that id is someone else's
#
# The id that the guest is about to get is reserved first, as qm create does it: with a locked configuration that has no settings.
# Release 1.3.0 reserved nothing, so its operations may find that id in use at any point.

op_changeguestid() {
  local type old new progress
  read_id_change
  check_standalone || return
  [ -e "$progress.backups" ] || begin_id_change || return
  set_protection 1 || return
  move_guest "$old" "$new"
}

op_restoreguestid() {
  local type old new progress current
  read_id_change
  [ -e "$progress.backups" ] || return 0
  check_standalone || return
  current=$(print_current_id) || return
  if ! has_config "$current"; then
    release_id "$old" && release_id "$new" || return
    warn "guest $new is no longer on this node, so it does not get the ID $old back"
    return
  fi
  n=1 move_guest "$new" "$old" || return
  set_protection 0 || warn "some backups of guest $old remain protected"
}

read_id_change() {
  IFS=: read -r type old new <<<"$name"
  progress=$ENTRY/guest-$old
}

check_standalone() { # in the cluster, the old id is another guest's
  if ! is_pve_writable || [ -e /etc/pve/corosync.conf ]; then
    fail "cannot change the ID of guest $old: the node's own /etc/pve is not available"
  fi
}

print_config_path() { # ID
  echo "/etc/pve/nodes/$(basename "$(readlink /etc/pve/local)")/$(print_guest_file "$type:$1")"
}

# print_current_id: around the move of the configuration, another guest may have either id. Ours is locked at that time.
print_current_id() {
  if [ ! -e "$progress.moved" ] || ! has_config "$new"; then
    echo "$old"
  elif [ ! -e "$progress.renaming" ] || ! has_create_lock "$old"; then
    echo "$new"
  elif ! has_create_lock "$new"; then
    echo "$old"
  else
    fail "guests $old and $new are both locked (create); wait until the new guest has been created, then try again"
  fi
}

has_config() { # ID
  [ -e "$(print_config_path "$1")" ] && ! is_reserved "$1"
}

has_create_lock() { # ID
  has_config "$1" && [ "$(print_setting "$type:$1" lock)" = create ]
}

is_id_taken() { # ID
  find_guest "$1" >/dev/null && ! is_reserved "$1"
}

print_reservation_note() { # Proxmox VE shows it as the guest's notes. It is read back, so do not reword it
  echo "#Reserved by clusterctl for guest $old in operation ${ENTRY##*/}"
}

is_reserved() { # ID: someone may have unlocked the reservation. Once it has a setting, it is their guest
  [ "$(grep -svxE '(lock: create)?' "$(print_config_path "$1")")" = "$(print_reservation_note)" ]
}

release_id() { # ID
  ! is_reserved "$1" || with_config_lock "$type:$1" remove_reservation "$1"
}

remove_reservation() { # ID
  ! is_reserved "$1" || rm "$(print_config_path "$1")"
}

begin_id_change() {
  local config volumes other_type='/(vzdump-lxc-|ct/)' # vzdump prunes each type by itself
  [ "$type" = vm ] || other_type='/(vzdump-qemu-|vm/)'
  config=$(print_config_path "$old")
  has_digest "$config" "$base" || fail_as_changed "guest $old was changed after the plan was made" || return
  volumes=$(list_volumes "$old" "$new") || return 1
  if find_guest "$new" >/dev/null || [ -e "/etc/pve/firewall/$new.fw" ] || grep -q "^[a-z]* $new " <<<"$volumes"; then
    fail_as_changed "guest ID $new came into use after the plan was made"
    return
  fi
  if grep '^unread backup ' <<<"$volumes" >&2; then
    fail "cannot list the backups of guest $old"
    return
  fi
  write_lines "$progress.backups" "$(sed -n "s/^backup $old //p" <<<"$volumes" | grep -vE "$other_type")"
}

set_protection() { # 1|0
  grep -q . "$progress.backups" || return 0
  run_quietly protect_backups "$1" <"$progress.backups" || return 1
}

move_guest() { # FROM TO
  local from=$1 to=$2 tool=qm current config target
  [ "$type" = vm ] || tool=pct
  current=$(print_current_id) || return
  config=$(print_config_path "$current")
  target=$(print_config_path "$to")

  if [[ $current != "$to" || -e $progress.renaming ]]; then
    [ -e "$progress.renaming" ] || check_volumes || return
    reserve_target && shut_down_if_running "$current" || return
    reserve_target || return # the shutdown may have taken minutes, and root can override a reservation
    with_config_lock "$type:$current" lock_config "$current" && flush_database || return
    list_renamed_volumes | run_quietly rename_volumes || return 1
    update_linked_clones || return 1
    move_guest_files || return 1
    forget_progress renaming || return
  fi
  [ "$to" = "$new" ] || forget_progress moved || return
  release_id "$from" || return
  start_if_it_ran
}

# check_volumes: repeats the checks of the plan before the guest is shut down. It may have got other volumes since then,
# even on storage that only the cluster has.
check_volumes() {
  local volumes obstacles
  volumes=$(
    list_renamed_volumes
    ! is_running "$current" || list_attached_volumes
  )
  [ -n "$volumes" ] || return 0
  obstacles=$(list_rename_obstacles <<<"$volumes") || fail "cannot check the volumes of guest $current" || return
  [ -z "$obstacles" ] ||
    fail "cannot give guest $from the ID $to: ${obstacles//$'\n'/; }; repair that, or remove the volume from $config, then try again"
}

list_attached_volumes() { # those that the guest needs in order to start. A name ends at a space, because only its storage matters
  sed -En '/^\[/q; s/^((ide|sata|scsi|virtio|efidisk|tpmstate|mp)[0-9]+|rootfs): *(file=|volume=)?([A-Za-z][^:,]*:[^, ]+).*/\4/p' "$config"
}

reserve_target() {
  [ "$current" = "$to" ] || with_config_lock "$type:$to" write_reservation
}

write_reservation() {
  check_target_free || return
  printf '%s\nlock: create\n' "$(print_reservation_note)" | write_pve_file "${target#/etc/pve/}"
}

check_target_free() {
  local rules=/etc/pve/firewall/$to.fw
  if is_id_taken "$to"; then
    fail "cannot give guest $from the ID $to, because a guest that was created during this operation has it"
  elif [[ -e $rules && (-e /etc/pve/firewall/$from.fw || ! -e $progress.renaming) ]]; then # otherwise they are the guest's own
    fail "cannot give guest $from the ID $to, because $rules was created during this operation"
  fi
}

is_running() { # ID
  is_listed "$type:$1" "$(list_running_guests)"
}

shut_down_if_running() { # ID
  is_running "$1" || return 0
  [ "$n" = 1 ] || fail_as_changed "guest $1 was started after the plan was made" || return
  write_lines "$progress.ran" '' || return
  shut_down_if_booting "$1"
  ! is_running "$1" || request_shutdown "$1" "$(print_guest_timeout "$type:$1")" && return
  [ "$type" = ct ] && ! is_running "$1" # pct fails if an earlier request has just taken effect
}

# shut_down_if_booting ID: a guest misses the request early in its boot, which is when a rollback finds it. So a guest that was
# started in the last two minutes is asked up to four times.
shut_down_if_booting() {
  for _ in 1 2 3 4; do
    [[ $(list_tasks_since "$type:$1" $(($(date +%s) - 120))) == *start* ]] && is_running "$1" || return 0
    request_shutdown "$1" 30 2>/dev/null
  done
}

request_shutdown() { # ID SECONDS
  run_quietly "$tool" shutdown "$1" --forceStop 0 --timeout "$2" </dev/null 8<&- || return 1
}

lock_config() { # ID: under the lock of the configuration, nobody can start the guest between the check and the write
  local lock text
  ! is_running "$1" || fail "guest $1 is still running" || return
  lock=$(print_setting "$type:$1" lock)
  [[ $lock != create || ! -e $progress.renaming ]] || return 0
  [ -z "$lock" ] || fail "guest $1 is locked ($lock); wait for its task to finish, then try again" || return
  text=$(<"$config") || return
  write_lines "$progress.renaming" '' || return
  printf 'lock: create\n%s\n' "$text" | write_pve_file "${config#/etc/pve/}"
}

VOLUME_KEYS='^((ide|sata|scsi|virtio|efidisk|tpmstate|unused|mp)[0-9]+|rootfs|vmstate):'

# with_guest_id FROM TO: a filter that does the same as InConfig in cluster/format/guestid.
with_guest_id() {
  local before='^([a-z0-9]+: *(file=|volume=)?[A-Za-z][A-Za-z0-9_.-]*:(([0-9]+/)?base[^/,]+/)?' rest='([^/,]+(,|$))'
  sed -E "/$VOLUME_KEYS/ {
    s#$before)$1/$rest#\1$2/\5#
    s#$before($2/)?(vm|base|subvol|basevol)-)$1-$rest#\1$2-\7#
  }"
}

list_renamed_volumes() { # prints both names of each volume, whichever of them the configuration has
  local first_value='s/^[^:]*: *(file=|volume=)?//; s/[,[:space:]].*//'
  paste <(with_guest_id "$to" "$from" <"$config" | sed -E "$first_value") \
    <(with_guest_id "$from" "$to" <"$config" | sed -E "$first_value") |
    awk '$1 != $2' | sort -u
}

# update_linked_clones: the clones may keep running. The path of a volume does not contain its base, and zfs rename unmounts only
# the dataset that it renames (libzfs_dataset.c, zfs_rename). The template is locked, so it gets no more clones.
update_linked_clones() {
  local volume renamed files file
  while read -r volume renamed; do
    volume=$(print_as_base "$volume")
    [[ ${volume#*:} == base* ]] || continue
    files=$(grep -rlF --include='[0-9]*.conf' -e "$volume/" "${config%/*/*}")
    [ "$?" -le 1 ] || fail "cannot look for the linked clones of guest $from" || return
    for file in $files; do
      update_linked_clone "$file" "$volume" "$(print_as_base "$renamed")" || return
    done
  done < <(list_renamed_volumes)
}

print_as_base() { # VOLUME: a template may be a linked clone itself, and its clones leave out that part of the name
  local volume_name=${1#*:}
  echo "${1%%:*}:${volume_name##*/}"
}

update_linked_clone() { # FILE OLD-BASE NEW-BASE
  local type=vm
  [[ $1 != */lxc/* ]] || type=ct
  with_config_lock "$type:$(basename "$1" .conf)" replace_base_volume "$@"
}

replace_base_volume() { # FILE OLD-BASE NEW-BASE: the clone may have been destroyed before we got its lock
  local text updated
  [ -e "$1" ] || return 0
  text=$(<"$1") && updated=$(with_base_volume "$2" "$3" <<<"$text") || return
  [ "$updated" = "$text" ] || write_pve_file "${1#/etc/pve/}" <<<"$updated"
}

# with_base_volume OLD NEW: a filter that does the same as InClone in cluster/format/guestid.
with_base_volume() {
  local line before="$VOLUME_KEYS *(file=|volume=)?"
  while IFS= read -r line; do
    [[ ! $line =~ $before"$1/" ]] || line=${line/"$1/"/"$2/"}
    printf '%s\n' "$line"
  done
}

replace_reservation() { # pmxcfs lets a rename overwrite a guest of the same node and type
  check_target_free && write_lines "$progress.moved" '' && mv "$config" "$target"
}

move_guest_files() { # the last write unlocks the guest
  local text rules=/etc/pve/firewall
  [ "$current" = "$to" ] || with_config_lock "$type:$to" replace_reservation || return
  [ "$to" = "$new" ] || forget_progress moved || return # once the guest is unlocked, only this tells it from a new guest
  if [[ -e $rules/$from.fw && ! -e $rules/$to.fw ]] && ! is_id_taken "$from"; then
    mv "$rules/$from.fw" "$rules/$to.fw" || return
  fi
  text=$(with_guest_id "$from" "$to" <"$target") || return
  sed '/^lock: create$/d' <<<"$text" | write_pve_file "${target#/etc/pve/}"
}

start_if_it_ran() {
  [ -e "$progress.ran" ] || return 0
  if is_running "$to"; then
    [ "$to" = "$new" ] || warn "guest $old is still running after a shutdown request; if it stops later, start it manually"
  elif ! run_quietly "$tool" start "$to" </dev/null 8<&- || ! is_running "$to"; then
    [ "$to" = "$new" ] || forget_progress ran # the admin is told once, and the next attempt completes the rollback
    fail "guest $to was running before, but does not start"
    return
  fi
  forget_progress ran
}

flush_database() { # pmxcfs does not flush each write
  sync /var/lib/pve-cluster/config.db*
}

forget_progress() { # ran|renaming|moved
  flush_database && rm -f "$progress.$1" && sync "$ENTRY"
}
