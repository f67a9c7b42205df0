# Deals with the local volumes that a recovered guest has left on its lost node, because it starts without them; see lost_ops.sh.
#
# A guest migrates only if its node has every volume that its configuration names. So those lines wait in the file
# volumes-NODE-GUEST beside the receipts, where NODE is the id of the lost node. Each line there has these words:
#
#   IDENTITY SECTION KEY: VALUE
#
# SECTION is @ for the current configuration, or a snapshot such as @[name]TIME. With the word cloudinit in its place, a
# cloud-init drive follows. Its line stays in the configuration, because Proxmox VE creates the drive anew.
# Needs: guest_receipts.sh guest_state.sh pve_files.sh

print_own_config_path() { # GUEST: below /etc/pve
  echo "nodes/$ha_node/$(print_guest_file "$1")"
}

# print_with_sections GUEST: puts the SECTION before each line. The time tells a snapshot from a later one with its name.
print_with_sections() {
  local file
  file=/etc/pve/$(print_own_config_path "$1")
  awk '
    FNR == 1 { section = "" }
    /^\[/ { section = $1 }
    NR == FNR { if (section != "" && $1 == "snaptime:") time[section] = $2; next }
    { print "@" section time[section], $0 }' "$file" "$file"
}

# select_volume_lines 1|0 VOLUMES: a filter for print_with_sections. It keeps the lines of these volumes, or all others.
select_volume_lines() {
  awk -v wanted="$1" -v volumes=" $2 " '
    {
      is_left = 0
      if ($2 ~ /^[a-z]+[0-9]*:$/ && ($1 != "@" || $2 ~ /^unused/)) {
        count = split($3, parts, ",")
        for (i = 1; i <= count; i++) {
          sub(/^(file|volume)=/, "", parts[i])
          if (parts[i] !~ /-cloudinit/ && index(volumes, " " parts[i] " ")) is_left = 1
        }
      }
    }
    is_left == wanted'
}

# leave_volumes GUEST HOME-ID VOLUMES: follows read_guest, and needs the lock of the configuration.
# shellcheck disable=SC2154 # read_guest sets the variables
leave_volumes() {
  local config lines volume list=$RECEIPTS/volumes-$2-$1
  config=$(print_with_sections "$1") || return
  lines=$(
    [ ! -e "$list" ] || cat "$list" || exit
    select_volume_lines 1 "$3" <<<"$config" | sed "s/^/$guest_identity /"
    for volume in $3; do
      [[ $volume != *-cloudinit* ]] || echo "$guest_identity cloudinit $volume"
    done
  ) || return
  awk 'NF > 0 && !seen[$0]++' <<<"$lines" | write_pve_file "${list#/etc/pve/}" || return
  [ -e "$ENTRY/config-$1" ] || cp "/etc/pve/$(print_own_config_path "$1")" "$ENTRY/config-$1" || return
  select_volume_lines 0 "$3" <<<"$config" | cut -d ' ' -f 2- | write_pve_file "$(print_own_config_path "$1")"
}

has_local_volume() { # GUEST VOLUME: the status is 2 if the storage does not answer
  local volumes
  volumes=$(timeout -s KILL 60 pvesm list "${2%%:*}" --vmid "${1#*:}" </dev/null) || return 2
  awk -v volume="$2" '$1 == volume { found = 1 } END { exit !found }' <<<"$volumes"
}

# free_old_cloudinit GUEST: follows read_guest for a guest on another node. A migration would collide with the drive.
free_old_cloudinit() {
  local identity section volume list=$RECEIPTS/volumes-$own_id-$1
  [ -e "$list" ] || return 0
  while read -r identity section volume; do
    [ "$section" = cloudinit ] || continue
    is_same_guest "$identity" || continue
    has_local_volume "$1" "$volume"
    case $? in
    0) run_quietly pvesm free "$volume" </dev/null || return ;;
    2) fail "cannot look for the old cloud-init drive $volume (see pvesm status)" || return ;;
    esac
  done <"$list"
}

# restore_volumes GUEST: needs the lock of the configuration.
restore_volumes() {
  local identity section key value volume list=$RECEIPTS/volumes-$own_id-$1
  read_guest "$1" || return
  while read -r identity section key value; do
    [ "$section" != cloudinit ] || continue
    volume=$(grep -oP '(^|,)(file=|volume=)?\K[\w.-]+:[^,]+' <<<"$value" | head -n 1)
    if [ "$guest_node" != "$ha_node" ] || ! is_same_guest "$identity"; then
      warn "volume $volume remains on this node without a guest, because $1 has not returned"
      continue
    fi
    has_local_volume "$1" "$volume"
    case $? in
    0) restore_line "$1" "$section" "$key" "$value" || return ;;
    1) warn "volume $volume was not returned to $1, because this node no longer has it" ;;
    *) fail "cannot look for volume $volume of $1 (see pvesm status)" || return ;;
    esac
  done <"$list"
  rm -f "$list"
}

restore_line() { # GUEST SECTION KEY VALUE
  local config number=0 key=$3
  config=$(print_with_sections "$1") || return
  if [ "$2" = @ ]; then
    # The admin may have added the volume again, and another one may have its key by now.
    ! awk '$1 == "@" { print $3 "," }' <<<"$config" | grep -qF "${4%%,*}," || return 0
    while grep -q "^@ $key " <<<"$config"; do
      key=unused$((number++)):
    done
    config="@ $key $4"$'\n'$config
  elif grep -qF "$2 $key " <<<"$config"; then
    return 0
  elif grep -qF "$2 [" <<<"$config"; then
    config=$(line="$2 $key $4" awk -v section="$2" '{ print } $1 == section && $2 ~ /^\[/ { print ENVIRON["line"] }' <<<"$config")
  else
    warn "volume ${4%%,*} of $1 remains on this node, although its snapshot has been deleted"
    return
  fi
  cut -d ' ' -f 2- <<<"$config" | write_pve_file "$(print_own_config_path "$1")"
}
