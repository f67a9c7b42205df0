# The journal of operations: the entry points begin, end, retire and blobs, and the notes of steps.

# note WORDS: writes one line to the log of the operation. It is on the disk when this returns. If the disk is full,
# this uses the space that begin has reserved, because an undo must be noted too.
note() {
  local line
  TZ=UTC0 printf -v line '%(%FT%TZ)T %s' -1 "$*"
  append_to_log "$line" 2>/dev/null && return
  rm -f "$ENTRY/reserve" || return
  append_to_log "$line"
}

# append_to_log LINE: begins a new line first, because a power cut may have torn the one before.
append_to_log() {
  printf '\n%s\n' "$1" >>"$ENTRY/log" || return
  sync "$ENTRY/log" "$ENTRY"
}

# is_unfinished DIRECTORY: reports whether the operation has begun a step, and is not over.
is_unfinished() {
  [ -s "$1/log" ] && ! grep -qE ' (done|undone)$' "$1/log" 2>/dev/null
}

# is_done_or_rolling_back: reports whether the log has one of the phases done, undo, undid and undone. After that no
# step may go forward: a clusterctl that was suspended must not continue an operation that another one has ended.
is_done_or_rolling_back() {
  local log=''
  { IFS= read -r -d '' log <"$ENTRY/log"; } 2>/dev/null
  [[ $log == *' undo'* || $log == *' undi'* || $log == *$' done\n'* ]]
}

# begin COUNT (ID PHASE)... ID JSON-LENGTH COUNT (DIGEST LENGTH)... COUNT PATH... COUNT UNIT...
# Creates the entry of an operation. Standard input has its JSON, and then its blobs. The first list has operations
# that are over on the other nodes: this node may have missed their end.
begin() {
  local count=$1 id entry other status
  shift
  while [ "$count" -gt 0 ]; do
    note_missed_end "$1" "$2" || return
    count=$((count - 1))
    shift 2
  done
  id=$1
  for entry in "$JOURNAL"/op/.[0-9]*; do # drafts that were left behind
    [ ! -e "$entry" ] || rm -rf "$entry"
  done
  for entry in "$JOURNAL"/op/*/; do
    other=${entry%/}
    other=${other##*/}
    [ "$other" != '*' ] || continue # there is none
    [ "$other" != "$id" ] || return 0
    if is_unfinished "$entry"; then
      echo "$other" >&2
      return 76
    fi
    retire "$other" || return
  done
  create_entry "$@" && return
  status=$?
  rm -rf "$JOURNAL/op/.$id"
  return "$status"
}

note_missed_end() { # ID PHASE
  check_id "$1" || return
  ENTRY=$JOURNAL/op/$1
  if is_unfinished "$ENTRY"; then
    note "$2"
  fi
}

# create_entry: takes the arguments of begin, from ID on. It fills a draft, which gets its name when it is complete.
create_entry() {
  local id=$1 json_length=$2 draft=$JOURNAL/op/.$1 count checksums=()
  shift 2
  check_id "$id" || return
  mkdir -p "$draft/before" "$draft/blobs" || return
  head -c 4096 /dev/zero >"$draft/reserve" || return
  head -c "$json_length" >"$draft/op.json" || return

  count=$1
  shift
  while [ "$count" -gt 0 ]; do # DIGEST LENGTH
    head -c "$2" >"$draft/blobs/$1" || return
    checksums+=("$1  $draft/blobs/$1")
    count=$((count - 1))
    shift 2
  done
  if [ ${#checksums[@]} -gt 0 ]; then
    printf '%s\n' "${checksums[@]}" | sha256sum -c --status || return
  fi

  count=$1
  shift
  while [ "$count" -gt 0 ]; do # PATH
    save_with_copies "$draft" "$1" || return
    count=$((count - 1))
    shift
  done

  count=$1
  shift
  if [ "$count" -gt 0 ]; then
    save_units "$draft" "$@" || return
  fi

  sync_tree "$draft" || return
  mv "$draft" "$JOURNAL/op/$id" || return
  sync "$JOURNAL/op"
}

# save_with_copies DRAFT FILE: copies the file, its .new and its .bak to DRAFT/before.
save_with_copies() {
  local directory=$1/before${2%/*} file
  check_managed_path "$2" || return
  for file in "$2" "$2.new" "$2.bak"; do
    [ -e "$file" ] || continue
    [ -d "$directory" ] || mkdir -p "$directory" || return
    cp -a "$file" "$directory" || return
  done
}

# save_units DRAFT UNIT...: writes a line such as "corosync active enabled" for each unit to DRAFT/units.
save_units() {
  local draft=$1 unit properties key value active
  shift
  for unit; do
    check_managed_unit "$unit" || return
  done
  properties=$(systemctl show -p Id,ActiveState,UnitFileState "$@") || return
  unit=
  while IFS='=' read -r key value; do
    case $key in
    Id) unit=${value%.service} ;;
    ActiveState) active=$value ;;
    UnitFileState) printf '%s %s %s\n' "$unit" "$active" "$value" >>"$draft/units" || return ;;
    esac
  done <<<"$properties"
  return 0
}

# end ID PHASE: notes that the operation is over.
end() {
  check_id "$1" || return
  ENTRY=$JOURNAL/op/$1
  [ -d "$ENTRY" ] || return 0
  note "$2"
}

# retire ID: puts away an operation that is over here, or never did anything. The files that it installed are not kept
# twice, least of all keys. Only the last 50 operations are kept.
retire() {
  local id=$1 entry=$JOURNAL/op/$1 retired=$JOURNAL/done/$1
  check_id "$id" || return
  [ -d "$entry" ] || return 0
  if is_unfinished "$entry"; then
    fail "operation $id has not finished"
    return
  fi
  rm -rf "$entry"/{blobs,accepted,reserve,keeper,answer,network,tokens} \
    "$entry/before/etc/corosync"/{authkey*,qdevice} "$entry/before/etc/pacemaker" "$retired" || return
  mv "$entry" "$retired" || return
  sync "$JOURNAL/op" "$JOURNAL/done" || return
  set -- "$JOURNAL"/done/* # the oldest comes first
  while [ $# -gt 50 ]; do
    rm -rf "$1"
    shift
  done
}

# blobs ID: prints name, length and content of each blob, in the format of sections.sh.
blobs() {
  local directory=$JOURNAL/op/$1/blobs file
  check_id "$1" || return
  if [ ! -d "$directory" ]; then
    fail "operation $1 was not found in the journal"
    return
  fi
  for file in "$directory"/*; do
    [ -e "$file" ] || continue
    printf '%s 0 %s\n' "${file##*/}" "$(stat -c %s "$file")" || return
    cat "$file" || return
    echo || return
  done
  printf 'end 0 0\n\n'
}
