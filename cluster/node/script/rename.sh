# The Ops of rename.
# Needs: busy_guests.sh pmxcfs.sh pmxcfs_service.sh pve.sh

op_hostname() { # an Op before it has written /etc/hostname
  local daemon
  if [ "$(uname -n)" != "$name" ]; then
    hostname "$name" 2>/dev/null || hostnamectl --transient set-hostname "$name" || return 1
  fi
  if command -v restorecon >/dev/null; then
    restorecon -i /etc/hostname /etc/hosts
  fi
  is_pve || return 0
  if [ "$(timeout -s KILL 5 readlink /etc/pve/local)" != "nodes/${name%%.*}" ]; then
    check_pmxcfs_can_start || return
    lend_login_keys
    stop_pmxcfs || return 1
    start_pmxcfs || return 1
  fi
  take_login_keys_back
  for daemon in pve-firewall pvestatd pvescheduler pvedaemon spiceproxy pveproxy; do # each reads the name when it starts
    timeout 30 systemctl -q try-reload-or-restart "$daemon" 2>/dev/null
  done
  return 0
}

op_keptname() {
  local now was=${name,,}
  now=$(uname -n) || return 1
  case ${now,,} in
  "$was") ;;
  "${was%%.*}" | "${was%%.*}".*) warn "the host name is now $now instead of $name; DRBD and the LVM system ID use the domain too" ;;
  *) fail "the node came back up with the host name $now instead of $name" ;;
  esac
}

# --- Pacemaker ---

op_editcib() {
  local before after action xml
  keep_member_entries || return 1
  while IFS=$'\t' read -r before after action xml; do
    edit_cib "$before" "$after" "$action" "$xml" </dev/null || return 1
  done <"$ENTRY/blobs/$blob"
  [ -n "$name" ] || return 0
  purge_cached_name && keep_member_entries || return 1
  rm -f "$ENTRY"/node{,_state}.xml
}

# keep_member_entries: copies the entries of the member that gets another name, or restores earlier copies with that name.
# The controller of Pacemaker 3 answers their edit by writing its cached name back, and the purge then deletes them.
keep_member_entries() {
  local id new_name
  read -r id new_name < <(sed -nE 's|.*\t<node id="([0-9]+)" uname="([[:alnum:]._-]+)"/>$|\1 \2|p' "$ENTRY/blobs/$blob") || return 0
  keep_cib_entry status node_state "$id" "$new_name" || return # first: Pacemaker fences a node that has no state
  keep_cib_entry nodes node "$id" "$new_name"
}

keep_cib_entry() { # SECTION TAG ID NAME
  local entry status copy=$ENTRY/$2.xml no_such_object=105
  entry=$(timeout 20 cibadmin --query --xpath "//$1/$2[@id='$3']" 2>/dev/null)
  status=$?
  if [[ $status != 0 && $status != "$no_such_object" ]]; then
    fail 'cibadmin cannot read the CIB'
  elif [ ! -e "$copy" ]; then
    [ "$status" != 0 ] || write_lines "$copy" "$entry"
  elif [[ $status != 0 || $2 == node && $entry != *'<nvpair'* ]]; then # a controller may have made an empty one
    sed "1s/ uname=\"[^\"]*\"/ uname=\"$4\"/" "$copy" | timeout 20 cibadmin --modify --allow-create --scope "$1" --xml-pipe
  fi
}

# edit_cib XPATH-BEFORE XPATH-AFTER modify|delete XML: a rollback leaves alone what someone else has changed since.
edit_cib() {
  local before=$1 after=$2 action=$3 xml=$4 output no_such_object=105
  output=$(timeout 20 cibadmin --query --no-children --xpath "$before" 2>&1)
  case $?:$action in
  0:modify | 0:delete) timeout 20 cibadmin "--$action" --xml-text "$xml" ;;
  "$no_such_object":*)
    [ "${phase-}" = undo ] || timeout 20 cibadmin --query --no-children --xpath "$after" >/dev/null 2>&1 ||
      fail "the CIB was modified outside this operation and no longer contains $before"
    ;;
  *) fail "cibadmin cannot read the CIB: $output" ;;
  esac
}

# purge_cached_name: a controller keeps the first name that it has learnt for a node id. crm_node also deletes a node of
# that name from the CIB, with its attributes, and so it comes after the edits.
purge_cached_name() {
  local nodes deadline=$((SECONDS + 30))
  until timeout 10 crm_node --force -R "$name" >/dev/null 2>&1 && nodes=$(timeout 10 crm_node -l) &&
    [[ $nodes != *[0-9]" $name "* ]]; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out after 30s waiting for Pacemaker to remove the node name $name (see crm_node -l)"
      return
    fi
    sleep 0.5
  done
}

# --- Proxmox VE ---

# HA_REHOME is a Perl program that prints HA's status with another name for a node. A frozen guest waits for the
# pve-ha-lrm of the node that the status names, wherever its configuration is.
# shellcheck disable=SC2016
HA_REHOME='
  my ($from, $to) = @ARGV;
  my $status = decode_json(do { local $/; <STDIN> });
  for my $nodes (grep { $_ && exists $_->{$from} } @$status{qw(node_status node_request)}) {
    my $value = delete $nodes->{$from};
    $nodes->{$to} //= $value;
  }
  $status->{master_node} = $to if $status->{master_node} eq $from;
  while (my ($id, $guest) = each %{ $status->{service_status} // {} }) {
    my ($number) = $id =~ /(\d+)$/;
    my $has_stayed = grep { -e "/etc/pve/nodes/$from/$_/$number.conf" } qw(qemu-server lxc);
    $guest->{$_} = $to for grep { !$has_stayed && $guest->{$_} eq $from } qw(node maintenance_node failed_node);
  }
  print encode_json($status);
'

op_rehome() { # the lock is that of HA's master, which would overwrite the status
  local words lock=/etc/pve/priv/lock/ha_manager_lock
  read -r -a words <<<"$name"
  retry_in_pve "$lock" try_to_rehome "$lock" "${words[@]}"
}

try_to_rehome() { # LOCK FROM TO GUEST...
  local lock=$1 status
  shift
  if ! is_pve_writable; then
    fail "cannot write to /etc/pve: pmxcfs has no quorum or is not running"
    return
  fi
  take_pve_lock "$lock" || return
  move_home "/etc/pve/nodes/$1" "/etc/pve/nodes/$2" "${@:3}" && rehome_in_ha "$1" "$2"
  status=$?
  rmdir "$lock"
  return "$status"
}

# move_home FROM TO GUEST...: pmxcfs renames no directory that has files, and copies no guest. Other files are copied,
# unless TO has them, so a rollback finds them in their old place.
move_home() {
  local from=$1 to=$2 busy file
  shift 2
  [ -d "$from" ] || return 0
  if [ "${phase-}" = 'do' ]; then
    busy=$(list_busy_guests "$from") || return 1
    [ -z "$busy" ] || fail_as_changed "these guests are now locked by a task: $busy" || return
  fi
  mkdir -p "$to"/{qemu-server,lxc,priv} || return
  while read -r file; do
    case $file in
    qemu-server/* | lxc/*) [[ " $* " == *" $file "* ]] || mv "$from/$file" "$to/$file" ;;
    *) [ -e "$to/$file" ] || copy_in_pve "$from/$file" "$to/$file" ;;
    esac || return
  done < <(find "$from" -type f -printf '%P\n')
}

copy_in_pve() { # FROM TO
  mkdir -p "${2%/*}" || return
  cat "$1" >"$2.clusterctl" || return
  mv "$2.clusterctl" "$2"
}

rehome_in_ha() { # FROM TO
  local file=/etc/pve/ha/manager_status
  [ -s "$file" ] || return 0
  perl -MJSON::PP -e "$HA_REHOME" "$1" "$2" <"$file" >"$file.clusterctl" || return
  mv -f "$file.clusterctl" "$file"
}

op_nodecert() {
  update_pve_certificates
}

# --- What each node keeps of the old name ---

# op_dropname leaves the old name in the comments of SSH's host keys: a subscription of Proxmox VE is bound to the
# checksum of ssh_host_rsa_key.pub.
op_dropname() {
  local old=${name% *} new=${name#* } statistics target
  [ "$old" != "$new" ] || return 0 # the lock below is in use, and without it HA's watchdog resets the node
  rename_for_pcs "$old" "$new" || return 1
  is_pve || return 0
  rmdir "/etc/pve/priv/lock/ha_agent_${old}_lock" 2>/dev/null
  grep -ls " root@$old\$" /root/.ssh/id_rsa.pub |
    xargs -r sed -i "s/ root@$old\$/ root@$new/" || return 1
  for statistics in /var/lib/rrdcached/db/pve*-{node,storage}*/"$old"; do
    [ -e "$statistics" ] || continue
    target=${statistics%/*}/$new
    if [[ $n == 0 && -e $target ]]; then
      target=$statistics.bak
    fi
    mv -T --backup=numbered "$statistics" "$target"
  done
  return 0
}

# rename_for_pcs OLD NEW: pcs finds the token and the address of a node under its name. The address changes only to a
# name that resolves. The file has secrets, so it is edited on the node.
rename_for_pcs() {
  local old=${1//./\\.} new=$2 file=/var/lib/pcsd/known-hosts edits address renamed
  grep -qs "\"$old\": *{" "$file" || return 0
  ! grep -qF "\"$new\":" "$file" || return 0
  edits="s/\"$old\":\( *{\)/\"$new\":\1/"
  while read -r address; do
    renamed=$new${address#"$1"}
    ! getent hosts "$renamed" >/dev/null || edits+=";s/\(\"addr\": *\)\"$address\"/\1\"$renamed\"/"
  done < <(grep -oE "\"addr\": *\"$old(\.[0-9A-Za-z.-]+)?\"" "$file" | cut -d '"' -f 4)
  sed -i.bak "$edits" "$file" || return
  sync "$file" "${file%/*}"
}
