# clusterctl takes back only what it did. Before it moves a guest or shuts it down, it writes a receipt that all nodes can read:
#
#   IDENTITY PLACES STATE SINCE HOMES
#
# PLACES is the node on which the guest was left, or both nodes of a migration. HOMES are the nodes that want it back, the
# earliest first. Both are node ids with commas, so that they outlast a rename. SINCE is the time of writing. STATE is one of:
#
#   running, paused, stopped   as its owner had it
#   shutdown                   clusterctl has shut it down, with one task
#   due                        it must run, but a migration may have left it stopped or paused
#   any                        it was recovered from a lost node and not started, so its owner may start it
#
# Needs: guest_state.sh ha.sh json.sh pve.sh

RECEIPTS=/etc/pve/priv/clusterctl
# The guests that this node may want back. Without the word "receipts", release 1.0.0 has written the file, and there are none.
DISPLACED=/var/lib/clusterctl/displaced

# shellcheck disable=SC2016,SC2154 # Perl, not shell; read_ha sets ha_node
read_nodes() { # sets node_ids and own_id, and reads HA. The other functions need that
  read_ha || fail "cannot read /etc/pve/ha (see systemctl status pve-cluster)" || return
  node_ids=$(timeout -s KILL 10 cat /etc/pve/.members | json_rows 'my $nodes = $_->{nodelist}; map { [$_, $nodes->{$_}{id}] } keys %$nodes')
  own_id=$(print_node_id "$ha_node")
  [ "$own_id" != 0 ] || fail "this node is not listed in /etc/pve/.members (see systemctl status pve-cluster)"
}

print_node_id() { # NAME: 0 for a node that is parked or removed
  awk -v name="$1" '$1 == name { id = $2 } END { print id + 0 }' <<<"$node_ids"
}

# read_guest GUEST: sets guest_node and guest_identity, which are empty if there is no such guest, and guest_config. It also sets
# the variables receipt_*, which are empty without a receipt.
# shellcheck disable=SC2016 # for the inner shell
read_guest() {
  local answer
  answer=$(timeout -s KILL 20 bash -ec '
    if [ -e "$1" ]; then cat "$1"; else echo; fi
    cd /etc/pve/nodes
    for file in */"$2"; do
      [ ! -e "$file" ] || sed "1F; /^\[/Q; /^#/d" "$file"
    done
    [ -e /etc/pve/local ]' bash "$RECEIPTS/$1" "$(print_guest_file "$1")") ||
    fail "cannot read /etc/pve (see systemctl status pve-cluster)" || return
  {
    read -r receipt_identity receipt_places receipt_state receipt_since receipt_homes
    IFS=/ read -r guest_node _
    guest_config=$(cat)
  } <<<"$answer"
  [[ $receipt_since =~ ^[1-9][0-9]*$ ]] || receipt_since=0
  guest_identity=''
  [ -z "$guest_node" ] || guest_identity=$(print_identity | cksum | cut -d ' ' -f 1)
}

# Proxmox VE gives a freed id to the next new guest. Volumes are named after the id, so they do not tell the two apart.
print_identity() {
  grep -m 1 -oP '^smbios1:.*\buuid=\K[^,]+|^net\d+:.*\bhwaddr=\K[^,]+' <<<"$guest_config" ||
    grep -E '^(hostname|name|meta):' <<<"$guest_config"
}

# is_same_guest IDENTITY: follows read_guest. Proxmox VE adds a uid to an existing guest when it next writes the file.
is_same_guest() {
  [ "$1" != "$guest_identity" ] || return 0
  [ -n "$guest_node" ] || return 1
  [ "$1" = "$(print_identity | sed -E '/^meta:/{s/,?(rtime|uid)=[^,]*//g; /^meta: *$/d}' | cksum | cut -d ' ' -f 1)" ]
}

write_receipt() { # GUEST PLACES STATE HOMES [SINCE]
  local file=$RECEIPTS/$1
  mkdir -p "$RECEIPTS" || return
  printf '%s %s %s %(%s)T %s\n' "$guest_identity" "$2" "$3" "${5:--1}" "$4" >"$file.tmp" || return
  mv "$file.tmp" "$file"
}

drop_receipt() { # GUEST
  rm -f "$RECEIPTS/$1"
}

print_record_path() { # NODE-ID GUEST: the record of a recovery; see lost_ops.sh
  echo "$RECEIPTS/recovered-$1-$2"
}

# shellcheck disable=SC2016 # for the inner shell
list_records_with_datasets() { # NODE-ID GUEST: NODE-ID may be a pattern
  timeout -s KILL 20 bash -ec '
    for file in $1; do
      [ ! -e "$file" ] || awk "NF > 2 { print FILENAME }" "$file"
    done
    [ -e /etc/pve/local ]' bash "$(print_record_path "$1" "$2")" ||
    fail "cannot read $RECEIPTS (see systemctl status pve-cluster)"
}

is_wanted_by() { # NODE-ID
  [[ ,$receipt_homes, == *",$1,"* ]]
}

is_owed_a_start() {
  [[ $receipt_state == shutdown || $receipt_state == due ]]
}

# print_change GUEST: prints how the guest differs from its receipt, if it does. Only the guest's own node knows its state.
print_change() {
  local change state
  read -r change state <<<"$(find_change "$1")"
  case $change in
  deleted) echo 'it no longer exists' ;;
  replaced) echo 'its ID now belongs to another guest' ;;
  managed) echo 'it is now managed by HA' ;;
  moved) echo "it was moved to $guest_node outside this operation" ;;
  differs) echo "its state changed from $receipt_state to $state" ;;
  halted) echo "it was $state outside this operation" ;;
  started) echo "it was started in the meantime and is now $state" ;;
  esac
}

# find_change GUEST: is print_change for code that branches. It prints a keyword, and for some the guest's state.
find_change() {
  if [ -z "$guest_node" ]; then
    echo deleted
  elif ! is_same_guest "$receipt_identity"; then
    echo replaced
  elif ha_shows guest "$1"; then
    echo managed
  elif [[ ,0,$receipt_places, != *",$(print_node_id "$guest_node"),"* ]]; then
    echo moved
  elif [ "$guest_node" = "$ha_node" ]; then
    find_local_change "$1"
  fi
}

find_local_change() { # GUEST: the tasks show what was changed, and then changed back
  local state tasks own_stops=0
  state=$(print_guest_state "$1")
  tasks=$(list_tasks_since "$1" "$receipt_since")
  [ "$receipt_state" != shutdown ] || own_stops=1
  if grep -qE '^(qm|vz)(destroy|create|restore) ok' <<<"$tasks"; then
    echo replaced
  elif grep -qE '^(q|vz)migrate ok' <<<"$tasks"; then
    echo moved
  elif ! is_owed_a_start; then
    [[ $receipt_state == "$state" || $receipt_state == any ]] || echo "differs $state"
  elif [ "$state" = running ]; then
    return
  elif [ "$(grep -cE '^(qm|vz)(stop|shutdown|suspend|pause)' <<<"$tasks")" -gt "$own_stops" ]; then
    echo "halted $state"
  elif [[ $receipt_state == shutdown && $tasks == *'start ok'* ]]; then
    echo "started $state"
  fi
}

# claim_guest GUEST: follows read_guest, and adds this node to receipt_homes. A receipt that no longer holds does not count.
claim_guest() {
  if [[ -z $receipt_state || -n $(print_change "$1") ]]; then
    receipt_state='' receipt_homes=$own_id
  elif ! is_wanted_by "$own_id"; then
    receipt_homes+=,$own_id
  fi
}

# release_guest GUEST: follows read_guest for a guest that is back. Nodes that were drained before this one still want it.
release_guest() {
  local earlier=,$receipt_homes,
  earlier=${earlier%%",$own_id,"*}
  if [ -n "$earlier" ]; then
    write_receipt "$1" "$own_id" "$(print_guest_state "$1")" "${earlier#,}"
  else
    drop_receipt "$1"
  fi
}

add_lines() { # FILE LINES
  write_lines "$1" "$(sort -u - <(cat "$1" 2>/dev/null) <<<"$2")"
}

list_guests_in() { # FILE
  grep -sxE '(vm|ct):[0-9]+' "$1"
}

adopt_displaced() {
  [ -e "$DISPLACED" ] || return 0
  ! grep -qx receipts "$DISPLACED" || return 0
  op_writable && read_nodes && adopt_guests "$DISPLACED" || return 1
  add_lines "$DISPLACED" receipts || return 1
}

# adopt_guests FILE: writes receipts for the guests in a list of release 1.0.0, which says only that they ran on this node.
adopt_guests() {
  local guest listed created state since
  listed=$(stat -c %Y "$1") || return
  for guest in $(list_guests_in "$1"); do
    read_guest "$guest" || return
    [ -n "$guest_node" ] || continue
    created=$(grep -m 1 -oP '^meta:.*\bctime=\K\d+' <<<"$guest_config")
    [ "${created:-0}" -le "$listed" ] || guest_identity=unknown
    state=running since=''
    if [ "$guest_node" != "$ha_node" ]; then
      [[ $guest == vm:* ]] || since=$listed # only the tasks show that a container is a new one
    elif list_tasks_since "$guest" "$listed" | grep -qE '(destroy|create|restore) ok'; then
      guest_identity=unknown
    elif [[ $(print_guest_state "$guest") != stopped || $(list_tasks_since "$guest" "$listed") == *'migrate ok'* ]]; then
      state=due
    else
      state=shutdown since=$listed
    fi
    is_wanted_by "$own_id" || write_receipt "$guest" "$(print_node_id "$guest_node")" "$state" "$own_id" "$since" || return
  done
}
