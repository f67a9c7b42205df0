# Replaces files, so that none is ever half-written and no change of other people is lost.

# sync FILE...: flushes the files or directories. Only GNU's sync does just that. That of uutils flushes all file
# systems, and would hang on a dead NFS mount, so it is told to flush only those that have the files. Its option -d is
# not enough, because it may lose the mode of a key.
# shellcheck disable=SC2032 # sync_tree means the program
sync() {
  find_sync_option
  command sync ${SYNC_OPTION:+"$SYNC_OPTION"} "$@"
}

sync_tree() { # DIRECTORY: a link is flushed with its directory, and sync would fail if it dangles
  find_sync_option
  # shellcheck disable=SC2033 # the program, not the function
  find "$1" -depth ! -type l -exec sync ${SYNC_OPTION:+"$SYNC_OPTION"} {} +
}

# find_sync_option: sets SYNC_OPTION, unless that is known already. lock.sh has asked for the version.
find_sync_option() {
  [ -z "${SYNC_OPTION+known}" ] || return 0
  if [[ ${SYNC_VERSION-$(exec sync --version 2>&1)} == *'(GNU coreutils)'* ]]; then
    SYNC_OPTION=
  else
    SYNC_OPTION=-f
  fi
}

# read_digest VARIABLE FILE: sets the variable to the SHA-256 of the file, or to "absent".
read_digest() {
  local checksum_line=absent status=0
  if [ -e "$2" ]; then
    checksum_line=$(exec sha256sum <"$2")
    status=$?
  fi
  printf -v "$1" %s "${checksum_line%% *}"
  return "$status"
}

has_digest() { # FILE DIGEST
  local digest
  read_digest digest "$1" && [ "$digest" = "$2" ]
}

# check_unchanged FILE DIGEST PLANNED: refuses if the digest of the file is not the one that the plan was made from.
# Without PLANNED, any file will do that the journal knows.
check_unchanged() {
  local file=$1 digest=$2 planned=$3
  if [ -n "$planned" ]; then
    [ "$digest" = "$planned" ]
  else
    is_known "$file" "$digest"
  fi || fail_as_changed "$file was modified outside this operation"
}

check_known() { # FILE
  check_unchanged "$1" '' ''
}

# is_known FILE [DIGEST]: reports whether nobody's change is lost if the file is replaced. Its content was there when the
# operation began, or is from the operation, or the executor has dealt with it: see foreign.sh. Admins edit only in /etc.
is_known() {
  local known=${2-}
  [[ $1 == /etc/* && $1 != /etc/pve/* && -f $1 ]] || return 0
  [ -n "$known" ] || read_digest known "$1" || return
  [[ -e $ENTRY/blobs/$known || -e $ENTRY/accepted/$known ]] || grep -qsF "$known" "$ENTRY/op.json" ||
    has_digest "$ENTRY/before$1" "$known" || has_digest "$ENTRY/before${1%.bak}" "$known"
}

# keep_overwritten PATH: keeps a copy outside the journal's entry, which is deleted some day.
keep_overwritten() {
  local copy=$JOURNAL/overwritten/${ENTRY##*/}$1
  mkdir -p "${copy%/*}" || return
  cp -RLT --backup=numbered "$1" "$copy" || return
  sync_tree "$JOURNAL/overwritten"
}

# commit_file FILE: flushes FILE.tmp and renames it. The caller flushes the directory.
commit_file() {
  sync "$1.tmp" || return
  mv -f "$1.tmp" "$1"
}

is_key() { # FILE
  [[ $1 == */authkey* ]]
}

has_same_permissions() { # FILE FILE
  local both
  both=$(exec stat -c %a:%u:%g "$1" "$2") || return
  [ "${both%$'\n'*}" = "${both#*$'\n'}" ]
}

write_lines() { # FILE LINE...
  local file=$1
  shift
  printf '%s\n' "$@" >"$file.tmp" || return
  commit_file "$file" || return
  sync "${file%/*}"
}

# make_backup FILE: makes FILE.bak what the file was when the operation began.
make_backup() {
  local original=$ENTRY/before$1 backup=$1.bak
  [ -e "$original" ] || return 0
  if cmp -s "$1" "$original"; then # an admin may have changed its permissions since
    original=$1
  fi
  cp -a "$original" "$backup.tmp" || return
  protect_if_key "$backup.tmp" || return
  commit_file "$backup"
}

# protect_if_key FILE: nobody else may read a key, whatever its mode was.
protect_if_key() {
  if is_key "$1"; then
    chmod go= "$1"
  fi
}

is_exact_copy() { # FILE FILE: in content, mode and owner
  cmp -s "$1" "$2" && has_same_permissions "$1" "$2"
}

# make_corosync_directory DIRECTORY: makes it as the first start of corosync does (3.1.10). corosync -t needs it.
make_corosync_directory() {
  [ ! -d "$1" ] || return 0
  install -d -m 0755 "$1" || return
  if command -v restorecon >/dev/null; then
    restorecon "$1"
  fi
}
