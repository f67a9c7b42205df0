# The Ops by which a machine of Proxmox VE brings its guests into a cluster.
# Needs: pmxcfs.sh pve.sh pve_files.sh units.sh

# In all of them, name is the machine's directory in /etc/pve/nodes. The blob has the items that op/transfer.go describes.

# each_item KIND COMMAND...: runs the command for each item of a kind, with the arguments FILE ID TEXT-IN-BASE64.
each_item() {
  local wanted=$1 item_kind file id text
  shift
  while read -r item_kind file id text; do
    [ "$item_kind" = "$wanted" ] || continue
    if ! is_transferable "$item_kind" "$file"; then
      fail "refusing to transfer $file: the plan or its journal is corrupt"
      return
    fi
    "$@" "$file" "$id" "$text" </dev/null || return
  done <"$ENTRY/blobs/$blob"
}

is_transferable() { # KIND FILE
  [[ $2 != *..* ]] || return
  case $1:$2 in
  source:* | home:"nodes/$name" | key:priv/authorized_keys | oldkey:priv/authorized_keys) ;;
  own:"nodes/$name/"*.conf | guest:"nodes/$name/"*.conf | firewall:firewall/[0-9]*.fw) ;;
  secret:priv/storage/* | secret:priv/ceph/* | secret:priv/zfs/*) ;;
  entry:storage.cfg | entry:jobs.cfg | extend:storage.cfg | list:storage.cfg | list:jobs.cfg) ;;
  entry:ha/resources.cfg | entry:ha/rules.cfg | entry:ha/groups.cfg) ;;
  entry:replication.cfg | renamed:storage.cfg) ;;
  file:"nodes/$name/"* | file:priv/acme/*) ;;
  lines:user.cfg | lines:priv/shadow.cfg | lines:priv/token.cfg) ;;
  *) return 1 ;;
  esac
}

# find_unlisted_guest KINDS: prints the id of a guest in the machine's directory that is no item of these kinds, or fails.
find_unlisted_guest() {
  local file
  for file in "/etc/pve/nodes/$name"/{qemu-server,lxc}/*.conf; do
    if [ -e "$file" ] && ! grep -qE "^($1) ${file#/etc/pve/} " "$ENTRY/blobs/$blob"; then
      basename "$file" .conf
      return
    fi
  done
  return 1
}

while_writable() { # COMMAND...
  if ! is_pve_writable; then
    fail "cannot write to /etc/pve: pmxcfs has no quorum or is not running"
    return
  fi
  "$@"
}

# --- Sections of storage.cfg and jobs.cfg ---

# edit_locked FILTER FILE ID TEXT: passes a file through a filter, under the lock of Proxmox VE's tools.
edit_locked() {
  local lock
  lock=$(print_lock_of "$2")
  retry_in_pve "$lock" while_writable with_pve_lock "$lock" filter_pve_file "$@"
}

filter_pve_file() { # FILTER FILE ID TEXT
  local filter=$1 file=$2 old=/etc/pve/$2 text
  shift
  [ -e "$old" ] || old=/dev/null
  text=$("$filter" "$@" <"$old" && echo .) || return # the dot preserves the last newlines
  text=${text%.}
  if printf %s "$text" | cmp -s - "$old"; then
    return 0
  elif [ -n "$text" ]; then
    printf %s "$text" | write_pve_file "$file"
  else
    rm "/etc/pve/$file"
  fi
}

has_entry() { # FILE ID
  [ -e "/etc/pve/$1" ] && awk -v id="$2" '/^[^ \t#]+:/ && $2 == id { found = 1 } END { exit !found }' "/etc/pve/$1"
}

# print_options ID: a filter that prints a section in a form that survives a rewrite by Proxmox VE, which reorders keys and lists.
# Each line has a key and one word of its value.
print_options() {
  awk -v id="$1" '
    /^[^ \t#]+:/ { is_wanted = ($2 == id) }
    is_wanted && NF > 0 && $1 !~ /^#/ {
      gsub(/[,;]/, " ")
      if (NF == 1) $2 = 1
      for (i = 2; i <= NF; i++) print $1, $i
    }' | sort -u
}

is_imported_entry() { # FILE ID TEXT: its nodes do not count, and Proxmox VE writes out the default content
  local ignored='^(nodes?|content) '
  [ "$(print_options "$2" <"/etc/pve/$1" | grep -vE "$ignored")" = "$(base64 -d <<<"$3" | print_options "$2" | grep -vE "$ignored")" ]
}

is_for_one_node() { # TEXT
  base64 -d <<<"$1" | grep -qE '^\s+nodes?\s'
}

# is_needed_job FILE ID TEXT: it runs on all nodes, still has its storage, and lists a guest that stays in the cluster.
is_needed_job() {
  local options guest
  [ "$1" = jobs.cfg ] && ! is_for_one_node "$3" || return
  options=$(base64 -d <<<"$3" | print_options "$2")
  has_entry storage.cfg "$(sed -n 's/^storage //p' <<<"$options")" || return
  while read -r guest; do
    ! is_on_other_node "$guest" || return 0
  done < <(sed -n 's/^vmid //p' <<<"$options")
  return 1
}

is_on_other_node() { # GUEST
  local found
  found=$(find_guest "$1") && [[ $found != "/etc/pve/nodes/$name/"* ]]
}

is_pin() { # FILE
  [[ $1 == ha/rules.cfg || $1 == ha/groups.cfg ]]
}

# is_needed_pin FILE ID TEXT: its guest is still under HA, or it has other nodes by now. ID is pin-GUEST or pin-GUEST-NODE.
is_needed_pin() {
  local guest=${2#pin-}
  is_pin "$1" || return
  has_entry ha/resources.cfg "${guest%%-*}" || ! has_list "$1" "$2" nodes "$(base64 -d <<<"$3" | awk '$1 == "nodes" { print $2 }')"
}

withdraw_pin() { # FILE ID TEXT
  ! is_pin "$1" || edit_locked without_entry "$@"
}

without_entry() { # FILE ID TEXT
  if ! has_entry "$1" "$2" || ! is_imported_entry "$@" || is_needed_job "$@" || is_needed_pin "$@"; then
    cat
  elif is_for_one_node "$3" && ! is_pin "$1"; then
    keep_withdrawn_copy "$1" && without_node "$@"
  else
    keep_withdrawn_copy "$1" && edit_node_list "$2" drop
  fi
}

# is_left_to_admin FILE ID TEXT: the guest of an HA resource or a pin is under HA already, with settings that must stay.
is_left_to_admin() {
  local guest=${2#pin-}
  [[ $1 == ha/* ]] && has_entry ha/resources.cfg "${guest%%-*}"
}

warn_if_missing_pin() { # FILE ID TEXT
  local guest=${2#pin-}
  if is_pin "$1" && ! has_entry "$1" "$2"; then
    warn "guest ${guest%%-*} was under HA already, so it was not restricted to the nodes that have its disks or devices"
  fi
}

with_entry() { # FILE ID TEXT
  local file=$1 id=$2 text=$3
  if is_left_to_admin "$@"; then
    cat
  elif ! has_entry "$file" "$id"; then
    awk '{ print } END { if (NR > 0) print "" }' && base64 -d <<<"$text"
  elif is_imported_entry "$@" && { ! is_for_one_node "$text" || print_options "$id" <"/etc/pve/$file" | grep -qxE "nodes? $name"; }; then
    cat
  else
    fail_as_changed "$id was added to /etc/pve/$file outside this operation"
  fi
}

with_node() { # FILE ID
  if ! has_entry "$1" "$2"; then
    fail_as_changed "$2 was removed from /etc/pve/$1 outside this operation"
    return
  fi
  edit_node_list "$2" add
}

without_node() { # FILE ID
  edit_node_list "$2" remove
}

# edit_node_list ID add|remove|drop: a filter. A section that is dropped or has no node left is removed, with the empty line before it.
edit_node_list() {
  awk -v id="$1" -v action="$2" -v node="$name" '
    function flush() {
      if (!is_dropped && !(is_wanted && action == "drop")) printf "%s", section
      section = ""
      is_dropped = is_wanted = 0
    }
    NF == 0 { flush() }
    /^[^ \t#]+:/ { is_wanted = ($2 == id) }
    is_wanted && /^[ \t]+nodes?[ \t]/ {
      count = split($0, words, /[ \t,;]+/)
      list = ""
      for (i = 3; i <= count; i++)
        if (words[i] != node && words[i] != "") list = list "," words[i]
      if (action == "add") list = list "," node
      is_dropped = (list == "")
      $0 = "\t" $1 " " substr(list, 2)
    }
    { section = section $0 "\n" }
    END { flush() }'
}

with_new_list() { # FILE ID TEXT
  local key before after
  read -r key before after < <(base64 -d <<<"$3")
  if has_list "$1" "$2" "$key" "$before" || has_list "$1" "$2" "$key" "$after"; then
    set_list "$1" "$2" "$key" "$after"
  else
    fail_as_changed "$2 in /etc/pve/$1 was changed outside this operation"
  fi
}

with_old_list() { # FILE ID TEXT
  local key before after needed
  read -r key before after < <(base64 -d <<<"$3")
  if ! has_list "$1" "$2" "$key" "$after"; then
    cat
    return
  fi
  needed=$(list_needed_words "$@" </dev/null | paste -s -d ,)
  if [ -z "$needed" ]; then
    set_list "$1" "$2" "$key" "$before"
  elif [[ $before == - || $before == none ]]; then
    set_list "$1" "$2" "$key" "$needed"
  else
    set_list "$1" "$2" "$key" "$before,$needed"
  fi
}

# list_needed_words FILE ID TEXT: prints what the import has added to a list, and what a guest or a job still depends on.
list_needed_words() {
  local key before after word
  read -r key before after < <(base64 -d <<<"$3")
  for word in ${after//,/ }; do
    [[ ,$before, != *",$word,"* ]] || continue
    case $key in
    content) is_content_in_use "$2" "$word" "$before" || continue ;;
    exclude) is_on_other_node "$word" || continue ;; # the job would prune its backups
    *) continue ;;
    esac
    echo "$word"
  done
}

# is_content_in_use STORAGE TYPE LIST: a use does not count if the LIST of types allows it anyway.
is_content_in_use() {
  [[ ,$3, != *",$2,"* ]] || return 1
  local storage=${1//./\\.}
  local volume="^[a-z][a-z0-9]*:(.*[ =])?$storage:"
  case $2 in
  backup) grep -qsE "^\s+storage\s+$storage\s*$" /etc/pve/jobs.cfg ;;
  images) is_content_in_use "$1" vm-vol "$3" || is_content_in_use "$1" vm-state "$3" ;;
  vm-vol) grep -qsP "^(?!vmstate:)$volume([0-9]+/|vm-|base-)" /etc/pve/nodes/*/qemu-server/*.conf ;;
  vm-state) grep -qsE "^vmstate: *$storage:|^vmstatestorage: *$storage$" /etc/pve/nodes/*/qemu-server/*.conf ;;
  rootdir | ct-vol) grep -qsE "$volume([0-9]+/|vm-|base|subvol-)" /etc/pve/nodes/*/lxc/*.conf ;;
  *) grep -qsE "$volume$2/" /etc/pve/nodes/*/{qemu-server,lxc}/*.conf ;;
  esac
}

has_list() { # FILE ID KEY LIST
  has_entry "$1" "$2" && [ "$(print_options "$2" <"/etc/pve/$1" | sed -n "s/^$3 //p")" = "$(tr , '\n' <<<"${4#-}" | sort -u)" ]
}

set_list() { # FILE ID KEY LIST: a filter. A key that exists keeps its place
  local is_new=0
  ! has_list "$1" "$2" "$3" - || is_new=1
  awk -v id="$2" -v key="$3" -v list="$4" -v is_new="$is_new" '
    { is_head = /^[^ \t#]+:/ }
    is_head { is_wanted = ($2 == id) }
    !is_wanted || $1 != key { print }
    is_wanted && (is_new ? is_head : $1 == key) && list != "-" { print "\t" key " " list }'
}

# --- Lines of user.cfg, and of the files with passwords and tokens ---

with_lines() { # FILE ID TEXT
  awk -v file="$1" '
    function subject(line, fields) {
      split(line, fields, /[: ]/)
      if (file != "user.cfg") return fields[1]
      return fields[1] == "acl" ? line : fields[1] ":" fields[2]
    }
    !is_new { known[subject($0)] = $0 }
    !is_new || !(subject($0) in known) { print; next }
    known[subject($0)] != $0 { exit 1 }' - is_new=1 <(base64 -d <<<"$3") ||
    fail_as_changed "a name that $name brings was added to /etc/pve/$1 outside this operation"
}

without_lines() { # FILE ID TEXT: the machine has them, so no copy is kept
  grep -avxFf <(base64 -d <<<"$3")
  [ $? -le 1 ]
}

# --- On a member ---

# The guests come first. That reserves their ids, so that no other guest gets their firewall rules.
op_importguests() {
  retry_in_pve '' while_writable create_guest_files || return
  each_item entry edit_locked with_entry || return
  each_item entry warn_if_missing_pin || return
  each_item extend edit_locked with_node || return
  each_item list edit_locked with_new_list || return
  each_item lines edit_locked with_lines || return
  each_item oldkey edit_locked without_old_key
}

without_old_key() { # FILE KEY: a filter
  ! grep -qsF -- "$2" "/etc/pve/$1" || archive=$JOURNAL/purged/${ENTRY##*/} keep_withdrawn_copy "$1" || return
  without_key "$@"
}

with_old_key() { # FILE KEY TEXT: a filter
  awk -v key="$2" '{ print } $2 == key { found = 1 } END { exit !found }' || base64 -d <<<"$3"
}

create_guest_files() {
  each_item guest create_guest || return
  each_item firewall create_pve_file || return
  each_item file create_pve_file || return
  each_item secret create_pve_file
}

create_guest() { # FILE ID TEXT
  local found
  if found=$(find_guest "$2") && [ "$found" != "/etc/pve/$1" ]; then
    fail_as_changed "guest ID $2 is now in use by $found"
    return
  fi
  create_pve_file "$@"
}

create_pve_file() { # FILE ID TEXT
  local file=$1 text=$3
  if [ ! -e "/etc/pve/$file" ]; then
    base64 -d <<<"$text" | write_pve_file "$file"
  elif ! base64 -d <<<"$text" | cmp -s - "/etc/pve/$file"; then
    fail_as_changed "/etc/pve/$file was created outside this operation"
  fi
}

# What other people have begun to use stays: a guest on another node, storage that they have given to more nodes, and
# any entry or user that they have changed. So do the backup jobs and content types that a remaining guest needs.
op_withdrawguests() {
  local archive=$JOURNAL/purged/${ENTRY##*/}
  each_item oldkey edit_locked with_old_key || return
  each_item lines edit_locked without_lines || return
  each_item extend edit_locked without_node || return
  each_item entry edit_locked without_entry || return
  each_item entry withdraw_pin || return # it was needed until its resource was gone
  retry_in_pve '' while_writable remove_guest_files || return
  each_item list edit_locked with_old_list || return
  each_item entry warn_if_kept_entry || return
  each_item list warn_of_kept_words || return
  each_item lines warn_of_changed_logins || return
  each_item guest warn_if_in_cluster
}

remove_guest_files() {
  each_item guest archive_pve_file || return
  each_item firewall remove_unused_firewall || return
  each_item secret remove_unused_secret || return
  each_item file remove_unchanged_file || return
  each_item home remove_home || return
  each_item key filter_pve_file without_key
}

archive_pve_file() { # FILE: moves it from /etc/pve to the archive
  [ -e "/etc/pve/$1" ] || return 0
  keep_withdrawn_copy "$1" && rm "/etc/pve/$1"
}

keep_withdrawn_copy() { # FILE
  local copy=$archive/withdrawn/$1
  mkdir -p "${copy%/*}" || return
  cp --backup=numbered "/etc/pve/$1" "$copy" || return
  sync_tree "$archive"
}

remove_unused_firewall() { # FILE GUEST
  find_guest "$2" >/dev/null || archive_pve_file "$1"
}

remove_unused_secret() { # FILE STORAGE TEXT
  has_entry storage.cfg "$2" || remove_unchanged_file "$@"
}

remove_unchanged_file() { # FILE ID TEXT: the machine has it, so no copy is kept
  if base64 -d <<<"$3" | cmp -s - "/etc/pve/$1"; then
    rm "/etc/pve/$1"
  fi
}

remove_home() { # DIRECTORY
  find_unlisted_guest guest >/dev/null || try_to_purge "/etc/pve/$1" "$archive"
}

without_key() { # FILE KEY: a filter
  awk -v key="$2" '$2 != key'
}

warn_if_kept_entry() { # FILE ID TEXT
  has_entry "$1" "$2" || return 0
  if ! is_imported_entry "$@"; then
    warn "$2 remains in /etc/pve/$1, because it was added or changed outside this operation"
  elif is_needed_job "$@"; then
    warn "backup job $2 remains in /etc/pve/$1, because it covers a guest that stays in the cluster; remove the other guests from it"
  elif is_needed_pin "$@"; then
    warn "$2 remains in /etc/pve/$1, because its guest is still under HA or its nodes were changed"
  fi
}

warn_of_kept_words() { # FILE ID TEXT
  local key word
  has_entry "$1" "$2" || return 0
  read -r key _ < <(base64 -d <<<"$3")
  for word in $(list_needed_words "$@"); do
    if [[ $'\n'$(print_options "$2" <"/etc/pve/$1")$'\n' == *$'\n'"$key $word"$'\n'* ]]; then
      warn "$2 keeps \"$key $word\" in /etc/pve/$1, because a guest or a backup job in the cluster depends on it"
    fi
  done
}

warn_of_changed_logins() { # FILE ID TEXT
  local login
  [ "$1" = user.cfg ] || return 0
  while read -r login; do
    ! grep -qsF -- "$login" /etc/pve/user.cfg || warn "$login remains in /etc/pve/user.cfg, because it was added or changed outside this operation"
  done < <(base64 -d <<<"$3" | awk -F : '$1 == "user" || $1 == "token" { print $2 }')
}

warn_if_in_cluster() { # FILE ID
  local found
  if found=$(find_guest "$2"); then
    warn "$found remains in the cluster; if this is guest $2 from $name, do not run it in both places"
  fi
}

# --- On the machine ---

op_checktransfer() {
  local backup=/var/lib/pve-cluster/backup/clusterctl-${ENTRY##*/}
  if [ "${n-}" = 1 ]; then
    each_item own check_guest_arrived || return
    each_item entry check_entry_arrived
    return
  fi
  # op_pmxcfs follows in the same step, and checks again just before it stops pmxcfs.
  CHECK_OWN_GUESTS=check_sources TRANSFER_HOME=$name TRANSFER_BLOB=$blob
  if [ -e "$backup.files" ] && { ! is_pve_mounted || [ -e /etc/pve/corosync.conf ]; }; then
    return 0 # the step is repeated, and the machine's own database is no longer in use
  fi
  check_sources
}

check_guest_arrived() { # FILE ID
  find_guest "$2" >/dev/null || fail_as_changed "guest $2 was removed from the cluster's /etc/pve outside this operation"
}

check_entry_arrived() { # FILE ID
  has_entry "$1" "$2" || fail_as_changed "$2 was removed from the cluster's /etc/pve/$1 outside this operation"
}

check_sources() {
  local name=$TRANSFER_HOME blob=$TRANSFER_BLOB id
  while_writable each_item source check_source || return
  if id=$(find_unlisted_guest own); then
    fail_as_changed "guest $id was created after the plan was made and would be lost"
  fi
}

check_source() { # FILE DIGEST
  has_digest "/etc/pve/$1" "$2" || fail_as_changed "/etc/pve/$1 was changed after the plan was made"
}

# An admin may have used the guests between an interruption and the rollback. Their old configuration could then lack
# a disk or a snapshot, or start a guest that runs on another node.
op_saveguests() {
  local backup=/var/lib/pve-cluster/backup/clusterctl-${ENTRY##*/} id
  local saved=$backup.guests
  [ -e "$backup" ] || return 0
  if ! is_pve_mounted; then
    warn "pmxcfs is not running, so the guests will revert to their configuration from before the join;" \
      "check that no guest has been changed or migrated since then"
    return
  fi
  if [ -e /etc/pve/corosync.conf ]; then
    if is_pve_writable; then
      each_item own check_guest_at_home || return
      if id=$(find_unlisted_guest 'own|resident'); then
        fail "guest $id belongs to the cluster but is on $name; migrate it to another node, then retry the rollback"
        return
      fi
    elif id=$(find_unlisted_guest 'own|resident'); then
      warn "guest $id belongs to the cluster and will lose its configuration on $name; stop it on $name before starting it elsewhere"
    fi
  elif [ ! -e "$saved/returned" ]; then
    return 0 # this is the old database, and what was saved is newer
  fi
  mkdir -p "$saved" || return
  each_item own save_guest || return
  rm -f "$saved/returned" || return
  sync_tree "$saved"
}

check_guest_at_home() { # FILE ID
  local found lock
  found=$(find_guest "$2") || return 0
  if [ "$found" != "/etc/pve/$1" ]; then
    fail "guest $2 has moved to $found; migrate it back to $name, then retry the rollback"
    return
  fi
  lock=$(sed -n '/^\[/q; s/^lock: *//p' "$found")
  [[ $lock == '' || $lock == suspended ]] ||
    fail "guest $2 is locked ($lock); wait for its task to finish or unlock it, then retry the rollback"
}

save_guest() { # FILE ID
  local file=/etc/pve/$1 id=$2
  if [ -e "$file" ]; then
    rm -f "$saved/$id".{fw,moved} || return
    [ ! -e "/etc/pve/firewall/$id.fw" ] || cat "/etc/pve/firewall/$id.fw" >"$saved/$id.fw" || return
    cat "$file" >"$saved/$id.tmp" || return
    each_item renamed restore_storage_name "$saved/$id.tmp" || return
    mv "$saved/$id.tmp" "$saved/$id.conf"
  elif find_guest "$id" >/dev/null; then # without quorum, it cannot be migrated back
    : >"$saved/$id.moved"
  else
    warn "guest $id is missing from /etc/pve, so its old configuration will be restored; delete it if you destroyed the guest"
  fi
}

# restore_storage_name CONFIG FILE OWN-NAME CLUSTER-NAME-IN-BASE64: the reverse of withStorageName in pve/transfer_names.go.
restore_storage_name() {
  local config=$1 own=$3 theirs
  local keys='^((ide|sata|scsi|virtio|efidisk|tpmstate|unused|mp)[0-9]+|rootfs|cdrom|vmstate|hookscript|cicustom):'
  theirs=$(base64 -d <<<"$4") || return
  theirs=${theirs//./\\.}
  sed -E -i "/$keys/s/([ =])$theirs:/\1$own:/g; s/^(vmstatestorage: *)$theirs\$/\1$own/" "$config"
}

op_returnguests() {
  local backup=/var/lib/pve-cluster/backup/clusterctl-${ENTRY##*/}
  local saved=$backup.guests
  [ -e "$saved" ] || return 0
  while_writable each_item own return_guest || return
  : >"$saved/returned"
}

return_guest() { # FILE ID
  local file=$1 id=$2 firewall=firewall/$2.fw
  if [ -e "$saved/$id.moved" ]; then
    warn "guest $id has moved to another node and will stay in the cluster; its old configuration is in $backup.files"
    rm -f "/etc/pve/$file"
    return
  fi
  [ -e "$saved/$id.conf" ] || return 0
  if ! cmp -s "$saved/$id.conf" "/etc/pve/$file"; then
    warn "guest $id was modified in the cluster and will keep those changes; its old configuration is in $backup.files"
    write_pve_file "$file" <"$saved/$id.conf" || return
  fi
  if [ ! -e "$saved/$id.fw" ]; then
    rm -f "/etc/pve/$firewall"
  elif ! cmp -s "$saved/$id.fw" "/etc/pve/$firewall"; then
    write_pve_file "$firewall" <"$saved/$id.fw"
  fi
}
