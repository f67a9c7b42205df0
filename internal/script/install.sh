# Installs a file from the journal, with the right owner and mode.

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
