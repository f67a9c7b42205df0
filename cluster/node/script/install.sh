# Installs or restores a file from the journal, with the right owner and mode.

# install_blob DIGEST FILE MODE: MODE applies to keys and to new files. Other files keep their permissions.
install_blob() {
  local digest=$1 file=$2 mode=$3 directory=${2%/*}
  case $directory in
  /etc/pacemaker | /etc/sysconfig | /etc/corosync/uidgid.d) make_corosync_directory "$directory" || return ;;
  *) [ -d "$directory" ] || mkdir -p "$directory" || return ;;
  esac
  write_replacement "$ENTRY/blobs/$digest" "$file.tmp" "${file%.new}" "$mode" || return
  set_owner "$file.tmp" || return
  commit_file "$file" || return

  # SELinux labels some files by name, such as /etc/hosts, and a rename does not relabel them.
  if [[ $file != *.new ]] && command -v restorecon >/dev/null; then
    restorecon "$file" 2>/dev/null
  fi
  sync "$directory"
}

# write_replacement SOURCE TARGET OLD MODE: copies SOURCE to TARGET, with the owner, mode, ACL and extended attributes of
# OLD, the file that it will replace. It never makes an inline key world-readable, not even briefly.
write_replacement() {
  local source=$1 target=$2 old=$3 mode=$4 old_mode
  [ -e "$old" ] || old=$ENTRY/before$old # this operation may have set it aside
  if is_key "$old"; then
    install -m "$mode" "$source" "$target"
    return
  fi

  if [ ! -f "$old" ]; then
    if has_new_inline_key "$source" /dev/null; then
      mode=0600
    fi
    install -m "$mode" "$source" "$target"
    return
  fi

  if [ -L "$old" ]; then
    old=$(exec readlink -f "$old") || return
  fi
  if has_new_inline_key "$source" "$old"; then
    old_mode=$(exec stat -c %a "$old") || return
    if [[ $old_mode != *0 ]]; then
      install -m 0600 "$source" "$target" || return
      chown --reference="$old" "$target"
      return
    fi
  fi

  if [[ -e $target || -L $target ]]; then
    rm -f "$target" || return
  fi
  cp -a "$old" "$target" || return
  cat "$source" >"$target"
}

# has_new_inline_key NEW OLD: reports whether the file NEW sets a totem.key that the file OLD does not contain.
has_new_inline_key() {
  local line pattern='^[[:space:]]*(totem\.)?key[[:space:]]*:[[:space:]]*(.*[^[:space:]])'
  while IFS= read -r line || [ -n "$line" ]; do
    if [[ $line == *key* && $line =~ $pattern && $(<"$2") != *"${BASH_REMATCH[2]}"* ]]; then
      return 0
    fi
  done <"$1"
  return 1
}

# set_owner FILE: Pacemaker's daemons do not run as root, and must read their key.
set_owner() {
  if [[ $1 == /etc/pacemaker/authkey* ]]; then
    chown hacluster:haclient "$1"
  fi
}

restore_with_copies() { # FILE
  check_known "$1" || return
  restore_files "$1" "$1.new" "$1.bak"
}

# restore_files FILE...: makes them what they were when the operation began. All are in one directory. A .new or
# a .bak that someone else has written stays.
restore_files() {
  local file original
  for file; do
    original=$ENTRY/before$file
    [[ $file != *.new && $file != *.bak ]] || is_known "$file" || continue
    rm -rf "$file.tmp" || return
    if [ ! -e "$original" ]; then
      rm -rf "$file" || return
    elif [ -d "$original" ]; then
      cp -a "$original" "$file.tmp" || return
      sync_tree "$file.tmp" || return
      rm -rf "$file" || return
      mv "$file.tmp" "$file" || return
    elif would_expose_key "$original" "$file"; then
      write_replacement "$original" "$file.tmp" "$file" 0600 || return
      commit_file "$file" || return
    elif ! is_exact_copy "$original" "$file"; then
      cp -a "$original" "$file.tmp" || return
      commit_file "$file" || return
    fi
  done
  [ -d "${1%/*}" ] || return 0
  sync "${1%/*}"
}

# would_expose_key ORIGINAL FILE: reports whether ORIGINAL is world-readable and has the inline key that FILE now keeps private.
would_expose_key() {
  local original=$1 file=$2
  [[ $file == */corosync.conf* && -f $file ]] || return 1
  has_new_inline_key "$file" /dev/null || return 1
  ! has_new_inline_key "$file" "$original" || return 1
  [[ $(stat -c %a "$file") == *0 && $(stat -c %a "$original") != *0 ]]
}
