# Shows the files of an open operation, and notes what the executor has decided about other people's changes of them.
# Needs: sections.sh

# show_files ID PATH...: records each file, and what it was when the operation began. Of a key, only the digest.
show_files() {
  local path
  check_id "$1" || return
  ENTRY=$JOURNAL/op/$1
  if [ -d "$ENTRY" ]; then
    put open 0 ''
    for path in "${@:2}"; do
      check_managed_path "$path" || return
      if [[ $path == /etc/pve/* ]]; then
        timeout -s KILL 5 test -f "$path" || continue # pmxcfs may be off, or hang
      fi
      show_file "now:$path" "$path" || return
      show_file "before:$path" "$ENTRY/before$path" || return
      run "mode:$path" stat -L -c %04a "$path"
    done
  fi
  put end 0 ''
}

show_file() { # NAME FILE
  local digest
  read_digest digest "$2" || return
  put "digest:$1" 0 "$digest"
  [[ $digest == absent || $2 == */authkey ]] || file "$1" "$2"
}

# amend ID (blob DIGEST LENGTH | accept DIGEST PATH | overwrite DIGEST PATH)...: standard input has the blobs.
amend() {
  check_id "$1" || return
  ENTRY=$JOURNAL/op/$1
  shift
  [ -d "$ENTRY/accepted" ] || mkdir "$ENTRY/accepted" || return
  while [ $# -gt 0 ]; do
    [[ $2 != *[!0-9a-z]* ]] || fail "invalid checksum $2" || return
    case $1 in
    blob) add_blob "$2" "$3" ;;
    accept) : >"$ENTRY/accepted/$2" ;;
    overwrite) accept_with_copy "$2" "$3" ;;
    esac || return
    shift 3
  done
  sync "$ENTRY/blobs"
}

add_blob() { # DIGEST LENGTH
  head -c "$2" >"$ENTRY/blob.tmp" || return
  has_digest "$ENTRY/blob.tmp" "$1" || fail "incomplete transfer of the file with checksum $1" || return
  sync "$ENTRY/blob.tmp" || return
  mv -f "$ENTRY/blob.tmp" "$ENTRY/blobs/$1"
}

accept_with_copy() { # DIGEST PATH
  local digest
  check_managed_path "$2" || return
  read_digest digest "$2" || return
  check_unchanged "$2" "$digest" "$1" || return
  [ "$digest" = absent ] || keep_overwritten "$2" || return
  : >"$ENTRY/accepted/$1"
}
