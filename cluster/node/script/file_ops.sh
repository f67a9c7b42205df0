# The Ops on files.
# Needs: install.sh units.sh

op_put() {
  local digest
  if read_digest digest "$path" && [ "$digest" = "$blob" ]; then # a run that was killed may have got this far
    if is_key "$path"; then
      chmod "$mode" "$path" || return
      set_owner "$path" || return
    fi
    sync "${path%/*}"
    return
  fi
  check_unchanged "$path" "$digest" "$base" || return
  make_backup "$path" || return
  install_blob "$blob" "$path" "$mode"
}

op_write() {
  local digest
  read_digest digest "$path" && [ "$digest" = "$blob" ] && return
  check_unchanged "$path" "$digest" "$base" || return
  install_blob "$blob" "$path.new" "$mode"
}

op_stage() {
  local digest
  read_digest digest "$path" && [ "$digest" = "$blob" ] && return
  check_unchanged "$path" "$digest" "$base" || return
  install_blob "$blob" "$path.new" "$mode" || return
  test_config "$path.new"
}

op_pending() {
  local digest
  read_digest digest "$path.new" && [ "$digest" = "$blob" ] && return
  check_unchanged "$path.new" "$digest" "$base"
}

op_test() {
  if [ -n "$blob" ]; then
    test_config "$ENTRY/blobs/$blob"
  else
    test_config "$path"
  fi
}

test_config() { # FILE
  local file=$1 output
  make_corosync_directory /var/lib/corosync || return
  if [[ $(<"$file") == */var/log/cluster/* ]]; then
    make_corosync_directory /var/log/cluster || return
  fi
  output=$(exec corosync -t -c "$file" 2>&1) && return
  if [[ $(corosync -v) == *"version '2."* ]]; then # it has no -c
    output=$(COROSYNC_MAIN_CONFIG_FILE=$file corosync -t 2>&1) && return
  fi
  fail "corosync -t rejected the new configuration: $output"
}

op_unstage() {
  case $name in
  aside)
    has_digest "$path.new" "$blob" || return 0
    mv -fT --backup=numbered "$path.new" "$path.unapplied" || return
    sync "${path%/*}"
    ;;
  applied) ! has_digest "$path.unapplied" "$blob" || rm -f "$path.unapplied" ;;
  *)
    ! is_known "$path.new" || rm -f "$path.new" || return
    rm -f "$path.new.tmp" "$path.tmp" "$path.bak.tmp"
    ;;
  esac
}

op_swap() {
  local digest
  if read_digest digest "$path" && [ "$digest" = "$blob" ]; then # a run that was killed may have got this far
    sync "${path%/*}"
    return
  fi
  check_unchanged "$path" "$digest" "$base" || return
  if ! has_digest "$path.new" "$blob"; then
    fail_as_changed "$path.new has changed since it was staged"
    return
  fi
  # An admin may have changed the permissions since the file was staged, or an older release may have staged it.
  if [ -f "$path" ] && ! is_key "$path" && ! has_same_permissions "$path" "$path.new"; then
    install_blob "$blob" "$path.new" 0600 || return
  fi
  make_backup "$path" || return
  mv -f "$path.new" "$path" || return
  sync "${path%/*}"
}

op_unswap() {
  check_known "$path" || return
  ! is_known "$path.new" || rm -f "$path.new"
  has_digest "$path" "$base" || return 0
  if [ -z "$blob" ] || has_digest "$ENTRY/before$path" "$blob"; then
    restore_with_copies "$path"
  else
    install_blob "$blob" "$path" 0644
  fi
}

op_aside() { # the path may be a directory
  [ -e "$path" ] || return 0
  check_known "$path" || return
  if [ -d "$path.bak" ]; then
    rm -rf "$path.bak" || return
  fi
  protect_if_key "$path" || return
  mv -f "$path" "$path.bak" || return
  sync "${path%/*}"
}

op_restore() { # does nothing if the unit has been started since, because it runs with this file
  if [ -n "$unit" ]; then
    case $(systemctl is-active "$unit") in
    active | activating | reloading) was_active "$unit" || return 0 ;;
    esac
  fi
  if [ "$name" = pending ]; then
    restore_files "$path.new"
    return
  fi
  if [ -e "$path/cib.xml" ] && ! cmp -s "$path/cib.xml" "$ENTRY/before$path/cib.xml"; then # an admin may have changed it too
    local digest
    read_digest digest "$path/cib.xml" || return
    [ -e "$ENTRY/blobs/$digest" ] || keep_overwritten "$path/cib.xml" || return
  fi
  restore_with_copies "$path"
}

op_owe() { # the file has two lines: the digest of a key, and the nodes that have left with it
  local key_digest nodes node
  { read -r key_digest && read -r nodes; } <"$path" 2>/dev/null
  [ "$key_digest" = "$blob" ] || nodes=
  for node in $name; do
    [[ " $nodes " == *" $node "* ]] || nodes+=" $node"
  done
  write_lines "$path" "$blob" "${nodes# }"
}

op_keyversion() { # the file has two lines: the digest of a key, and the first config_version that ran with it
  write_lines "$path" "$blob" "$version"
}

op_ids() { # remembers the highest node id and config_version of cluster $name, which are not used again
  local cluster old_id old_version new_id new_version
  {
    read -r cluster
    read -r old_id
    read -r old_version
  } <"$JOURNAL/ids" 2>/dev/null
  if [ "$cluster" != "$name" ]; then
    old_id=0
    old_version=0
  fi
  if [ "${old_id:-0}" -gt 65535 ]; then # older releases also remembered ids that were derived from addresses
    old_id=0
  fi
  new_id=$((n > ${old_id:-0} ? n : old_id))
  new_version=$((version > ${old_version:-0} ? version : old_version))
  [ "$new_id $new_version" != "$old_id $old_version" ] || return 0
  write_lines "$JOURNAL/ids" "$name" "$new_id" "$new_version"
}
