# Changes a node. The first argument names a function below, and the others are its
# arguments.
# A new file is written beside the old one, flushed to the disk and renamed.
# Everything can be repeated without harm. Each process costs time, so bash does
# what it can itself, and one process does the work of two.
# Exit status: 75 another clusterctl holds the lock, 76 an operation is unfinished,
# 77 something was changed meanwhile, 78 another clusterctl has ended the operation.
export LC_ALL=C
umask 077
J=/var/lib/clusterctl

fail() { echo "$*" >&2; return 1; }
# sync FILE...: flushes the files or directories. Only the sync of GNU does just that. That of uutils flushes all file
# systems, and would hang on a dead NFS mount, so it is told to flush only those that have the files. Its option -d is not
# enough, because it may lose the mode of a key.
sync() {
  find_sync_option
  command sync ${sync_option:+"$sync_option"} "$@"
}
sync_tree() { # DIRECTORY
  find_sync_option
  find "$1" -depth -exec sync ${sync_option:+"$sync_option"} {} +
}
find_sync_option() {
  [ -z "${sync_option+known}" ] || return 0
  sync_option=-f
  [[ $(exec sync --version 2>&1) != *'(GNU coreutils)'* ]] || sync_option=
}
# digest FILE: sets sum to its SHA-256, or to absent.
digest() { if [ -e "$1" ]; then sum=$(exec sha256sum <"$1") && sum=${sum%% *}; else sum=absent; fi; }
# is FILE DIGEST: reports whether FILE has this digest, and sets sum.
is() { digest "$1" && [ "$sum" = "$2" ]; }
# note WORDS: writes one line to the journal. It is on the disk when this returns.
# Each entry begins a new line, because a power cut may have torn the one before. If
# the disk is full, this uses the space that begin has reserved, because an undo
# must be noted too.
note() {
  local line
  TZ=UTC0 printf -v line '%(%FT%TZ)T %s' -1 "$*"
  { printf '\n%s\n' "$line" >>"$E/log" && sync "$E/log" "$E"; } 2>/dev/null ||
    { rm -f "$E/reserve" && printf '\n%s\n' "$line" >>"$E/log" && sync "$E/log" "$E"; }
}
over() { grep -qE ' (done|undone)$' "$1/log" 2>/dev/null; }

# retire ID: puts away an operation that is over here, or never did anything. The
# files that it put in place are not kept twice, least of all keys. Only the last 50
# operations are kept.
retire() {
  local entry=$J/op/$1
  managed_id "$1" || return
  [ -d "$entry" ] || return 0
  [ ! -s "$entry/log" ] || over "$entry" || { fail "operation $1 is not over"; return; }
  rm -rf "$entry"/{blobs,reserve,keeper,answer,network,tokens} "$entry/before/etc/corosync"/{authkey*,qdevice} "$J/done/$1" &&
    mv "$entry" "$J/done/$1" && sync "$J/op" "$J/done" || return
  set -- "$J"/done/*
  while [ $# -gt 50 ]; do rm -rf "$1"; shift; done
}

# begin COUNT ID-OVER... ID JSON-LENGTH COUNT (HASH LENGTH)... COUNT PATH... COUNT UNIT... <json+blobs
begin() {
  local id new entry other n=$1
  shift
  while [ "$n" -gt 0 ]; do # these are over on the other nodes: this node missed the end
    managed_id "$1" || return
    E=$J/op/$1
    [ ! -d "$E" ] || over "$E" || [ ! -s "$E/log" ] || note "${2}" || return
    n=$((n - 1)); shift 2
  done
  id=$1 new=$J/op/.$1
  for entry in "$J"/op/.[0-9]*; do [ ! -e "$entry" ] || rm -rf "$entry"; done
  for entry in "$J"/op/*/; do
    other=${entry%/} other=${other##*/}
    [ "$other" = '*' ] && continue
    [ "$other" = "$id" ] && return 0
    if [ ! -s "$entry/log" ] || over "$entry"; then
      retire "$other" || return
    else
      echo "$other" >&2
      return 76
    fi
  done
  fill "$@" && return
  n=$?
  rm -rf "$new"
  return $n
}
fill() { # the arguments of begin, from ID on
  local id=$1 new=$J/op/.$1 n path dir units unit active key value sums=()
  managed_id "$id" || return
  mkdir -p "$new/before" "$new/blobs" && head -c 4096 /dev/zero >"$new/reserve" && head -c "$2" >"$new/op.json" || return
  n=$3; shift 3
  while [ "$n" -gt 0 ]; do
    head -c "$2" >"$new/blobs/$1" || return
    sums+=("$1  $new/blobs/$1")
    n=$((n - 1)); shift 2
  done
  [ ${#sums[@]} = 0 ] || printf '%s\n' "${sums[@]}" | sha256sum -c --status || return
  n=$1; shift
  while [ "$n" -gt 0 ]; do
    managed_path "$1" || return
    dir=$new/before${1%/*}
    for path in "$1" "$1.new" "$1.bak"; do
      [ ! -e "$path" ] || { { [ -d "$dir" ] || mkdir -p "$dir"; } && cp -a "$path" "$dir"; } || return
    done
    n=$((n - 1)); shift
  done
  for unit in "${@:2}"; do managed_unit "$unit" || return; done
  if [ "$1" -gt 0 ]; then
    units=$(systemctl show -p Id,ActiveState,UnitFileState "${@:2}") || return
    unit=
    while IFS='=' read -r key value; do
      case $key in
      Id) unit=${value%.service} ;;
      ActiveState) active=$value ;;
      UnitFileState) printf '%s %s %s\n' "$unit" "$active" "$value" >>"$new/units" || return ;;
      esac
    done <<<"$units"
  fi
  sync_tree "$new" && mv "$new" "$J/op/$id" && sync "$J/op"
}

# journal ID: prints the entry, its log, and where they are: op, done or none.
journal() {
  local where entry
  for where in op done; do
    entry=$J/$where/$1
    [ -d "$entry" ] || continue
    put where 0 "$where"
    file op "$entry/op.json"
    file log "$entry/log"
    put end 0 ''
    return
  done
  put where 0 none
  put end 0 ''
}

# blobs ID: prints name, length and content of each.
blobs() {
  local blob
  managed_id "$1" || return
  [ -d "$J/op/$1/blobs" ] || { fail "operation $1 is not in the journal"; return; }
  for blob in "$J/op/$1/blobs/"*; do
    [ -e "$blob" ] || continue
    printf '%s 0 %s\n' "${blob##*/}" "$(stat -c %s "$blob")" && cat "$blob" && echo || return
  done
  printf 'end 0 0\n\n'
}

# A journal may be damaged or planted, and names come from other nodes. So nothing
# is done to a file or a unit that clusterctl does not manage. A name that means
# something else to a tool is refused too. The lists are those of
# cluster/node/managed.go.
managed_path() {
  case $1 in
  */corosync/ringid_*/*) ;;
  '' | /etc/corosync/corosync.conf | /etc/corosync/authkey | /etc/corosync/qdevice/net/nssdb | /var/lib/clusterctl/keyowed | /var/lib/pacemaker/cib) return 0 ;;
  /etc/network/interfaces | /etc/sysctl.d/disable-ipv6.conf) return 0 ;;
  /var/lib/corosync/ev_tracking | /var/lib/corosync/ringid_*) return 0 ;;
  /etc/pve/corosync.conf | /etc/pve/datacenter.cfg | /etc/pve/storage.cfg | /etc/pve/replication.cfg | /etc/pve/jobs.cfg) return 0 ;;
  /etc/pve/ha/groups.cfg | /etc/pve/ha/rules.cfg | /etc/pve/ha/resources.cfg | /etc/pve/priv/known_hosts | /etc/pve/priv/authorized_keys) return 0 ;;
  esac
  fail "clusterctl does not manage the file $1: the plan or its journal is damaged"
}
managed_unit() {
  case $1 in
  '' | corosync | corosync-qdevice | pacemaker | sbd | dlm | pve-cluster | pve-ha-lrm | pve-ha-crm) ;;
  *) fail "clusterctl does not manage the unit $1: the plan or its journal is damaged" ;;
  esac
}
managed_id() { case $1 in '' | *[!0-9A-Za-z-]*) fail "no operation is called '$1'" ;; esac; }
# An operation is nine words, which are the fields of Op in cluster/node/op.go. The functions
# op_... read them from the variables that read_op sets.
read_op() { kind=$1 path=$2 blob=$3 base=$4 mode=$5 unit=$6 name=$7 n=$8 version=$9; }
checked() { # OPERATION...
  local kind path blob base mode unit name n version
  while [ $# -gt 0 ]; do
    read_op "$@"
    managed_path "$path" && managed_unit "$unit" || return
    case $kind:$name in purge: | purge:.* | purge:*/* | forget:-* | reach:-* | reach:*' -'*) fail "no node is called '$name': the plan or its journal is damaged"; return ;; esac
    case $blob$base:$mode$n$version in *[!0-9a-z]*:* | *:*[!0-9]*) fail "the plan or its journal is damaged: $kind $path $blob $base $mode $n $version"; return ;; esac
    shift 9
  done
}

# step ID PHASE PHASE-AFTER STEP OPERATION...
step() {
  local after=$3 step=$4 log= kind path blob base mode unit name n version
  managed_id "$1" || return
  E=$J/op/$1
  if [ ! -d "$E" ]; then
    [ ! -s "$J/done/$1/log" ] || { fail "operation $1 was ended by another clusterctl"; return 78; }
    [ "$2" != undo ] || return 0 # nothing was done here: that would have been noted first
    fail "operation $1 is not in the journal"
    return
  fi
  { IFS= read -r -d '' log <"$E/log"; } 2>/dev/null
  case "$2 in$log" in # a clusterctl that was suspended must not continue an operation that another one has ended
  do\ in*\ und[oi]* | do\ in*\ done$'\n'*)
    fail "operation $1 was ended by another clusterctl"
    return 78
    ;;
  esac
  checked "${@:5}" && note "$2 $4" || return
  shift 4
  while [ $# -gt 0 ]; do
    read_op "$@"
    "op_$kind" || return
    shift 9
  done
  note "$after $step"
}

# end ID PHASE
end() {
  managed_id "$1" || return
  E=$J/op/$1
  [ ! -d "$E" ] || note "$2"
}

unchanged() { # PATH BASE: needs digest PATH before
  [ -z "$2" ] || [ "$sum" = "$2" ] || { fail "$1 was changed by someone else meanwhile"; return 77; }
}
install_file() { # SOURCE PATH MODE
  { [ -d "${2%/*}" ] || mkdir -p "${2%/*}"; } && install -m "$3" "$1" "$2.tmp" && sync "$2.tmp" && mv -f "$2.tmp" "$2" && sync "${2%/*}"
}
keep() { # PATH: makes PATH.bak what PATH was when the operation began
  [ ! -e "$E/before$1" ] || { cp -a "$E/before$1" "$1.bak.tmp" && secret "$1.bak.tmp" && sync "$1.bak.tmp" && mv -f "$1.bak.tmp" "$1.bak"; }
}
secret() { case $1 in */authkey*) chmod go= "$1" ;; esac; } # nobody else may read a key, whatever its mode was
folder() { # DIRECTORY: makes it as the first start of corosync does (3.1.10); corosync -t fails without it
  [ -d "$1" ] || { install -d -m 0755 "$1" && { ! command -v restorecon >/dev/null || restorecon "$1"; }; }
}
check() { # FILE
  local out
  folder /var/lib/corosync || return
  [[ $(<"$1") != */var/log/cluster/* ]] || folder /var/log/cluster || return
  out=$(exec corosync -t -c "$1" 2>&1) && return
  # corosync 2 has no -c.
  [[ $(corosync -v) == *"version '2."* ]] && out=$(COROSYNC_MAIN_CONFIG_FILE=$1 corosync -t 2>&1) && return
  fail "corosync -t refuses the new configuration: $out"
}

op_put() {
  is "$path" "$blob" && { chmod "$mode" "$path" && sync "${path%/*}"; return; } # a run that was killed may have got this far
  unchanged "$path" "$base" && keep "$path" && install_file "$E/blobs/$blob" "$path" "$mode"
}
op_write() {
  is "$path" "$blob" && return
  unchanged "$path" "$base" && install_file "$E/blobs/$blob" "$path.new" "$mode"
}
op_pending() { is "$path.new" "$blob" || unchanged "$path.new" "$base"; }
op_stage() {
  op_write || return
  [ "$sum" = "$blob" ] || check "$path.new"
}
op_test() {
  [ -n "$blob" ] || { check "$path"; return; }
  check "$E/blobs/$blob"
}
op_unstage() { rm -f "$path.new" "$path.new.tmp" "$path.tmp" "$path.bak.tmp"; }
op_swap() {
  is "$path" "$blob" && { sync "${path%/*}"; return; }
  unchanged "$path" "$base" || return
  is "$path.new" "$blob" || { fail "$path.new is not what was staged"; return 77; }
  keep "$path" && mv -f "$path.new" "$path" && sync "${path%/*}"
}
op_unswap() {
  rm -f "$path.new"
  is "$path" "$base" || return 0
  if [ -z "$blob" ] || is "$E/before$path" "$blob"; then restore "$path"; else install_file "$E/blobs/$blob" "$path" 0644; fi
}
op_aside() { # the path may be a directory
  [ ! -e "$path" ] || { { [ ! -d "$path.bak" ] || rm -rf "$path.bak"; } && secret "$path" && mv -f "$path" "$path.bak" && sync "${path%/*}"; }
}
op_restore() { # does nothing if the unit has been started since, because it runs with this file
  case ${unit:+$(systemctl is-active "$unit")} in
  active | activating | reloading) ran "$unit" || return 0 ;;
  esac
  restore "$path"
}
restore() { restore_each "$1" "$1.new" "$1.bak"; }
restore_each() { # FILE...: all are in one directory
  local file was
  for file; do
    was=$E/before$file
    rm -rf "$file.tmp" || return
    if [ ! -e "$was" ]; then
      rm -rf "$file" || return
    elif [ -d "$was" ]; then
      cp -a "$was" "$file.tmp" && sync_tree "$file.tmp" && rm -rf "$file" && mv "$file.tmp" "$file" || return
    elif ! cmp -s "$was" "$file" || [ "$(stat -c %a:%u:%g "$was")" != "$(stat -c %a:%u:%g "$file")" ]; then
      cp -a "$was" "$file.tmp" && sync "$file.tmp" && mv -f "$file.tmp" "$file" || return
    fi
  done
  sync "${1%/*}"
}
start() { # UNIT OPTION...
  systemctl reset-failed "$1" 2>/dev/null
  systemctl start "${@:2}" "$1" 2>/dev/null && { [ "$1" != corosync ] || restore_votes; return; }
  fail "systemctl start $1 failed; its journal ends:
$(journalctl -q -o cat --no-pager -n 12 _SYSTEMD_UNIT="$1.service" + UNIT="$1.service" + _COMM="$1")"
}
restore_votes() { # systemd ends corosync-qdevice with corosync, but does not start it with corosync
  command -v corosync-qdevice >/dev/null || return 0
  ! { systemctl -q is-enabled corosync-qdevice || ran corosync-qdevice; } 2>/dev/null || systemctl -q is-active corosync-qdevice || start corosync-qdevice || :
}
is_up() { case $(systemctl is-active "$1") in active | activating | reloading | deactivating) ;; *) return 1 ;; esac; } # UNIT
stop() { # UNIT
  if is_up "$1"; then
    systemctl stop "$1"
  elif [ "$1" = corosync ] && command -v corosync-qdevice >/dev/null; then # it would start corosync again, and may just have done so
    stop corosync-qdevice && { ! is_up corosync || systemctl stop corosync; }
  fi
}
ran() { grep -q "^$1 active " "$E/units"; } # UNIT: reports whether it ran when the operation began
op_start() { start "$unit"; }
op_stop() { # the name "off" also disables the unit, at the same time, because that takes a while too
  local off=
  [ "$name" != off ] || { op_disable & off=$!; }
  stop "$unit" && { [ -z "$off" ] || wait "$off"; }
}
op_enable() { systemctl -q is-enabled "$unit" 2>/dev/null || systemctl -q enable "$unit"; } # enabling takes 0.3 s
op_disable() { case $(systemctl is-enabled "$unit" 2>/dev/null) in enabled*) systemctl -q disable "$unit" ;; esac; }
op_reset() {
  op_boot || return
  if ! grep -q "^$unit " "$E/units"; then
    return 0
  elif ran "$unit"; then
    systemctl is-active -q "$unit" || start "$unit"
  else
    stop "$unit"
  fi
}
op_boot() {
  local enabled
  enabled=$(sed -n "s/^$unit [^ ]* //p" "$E/units")
  case $enabled in enabled | disabled) [ "$(systemctl is-enabled "$unit")" = "$enabled" ] || systemctl -q "${enabled%d}" "$unit" ;; esac
}
op_again() { # the name is a step; pacemaker stops before corosync, and starts again after it
  local paced=
  [ -z "$name" ] || grep -q " do $name$" "$E/log" || return 0
  ! systemctl -q is-active pacemaker || paced=pacemaker
  [ -z "$paced" ] || stop pacemaker || return
  stop "$unit" && start "$unit" || return
  [ -z "$paced" ] || start pacemaker
}
op_revive() { ! ran "$unit" || systemctl -q is-active "$unit" || start "$unit"; }
totem() { # sets what corosync runs with: now (its config_version), own (its node id), error (of the last reload), joined (how many members it sees); and more, the seconds that a change may take longer than usual, as Runtime.MoreTime
  local out key value token=0 consensus=0
  now= own= error= joined=0
  out=$(exec corosync-cmapctl config.reload_error_message totem.config_version runtime.config.totem.{token,consensus} runtime.members. runtime.votequorum.this_node_id 2>/dev/null)
  while read -r key _ _ value; do
    case $key in
    totem.config_version) now=$value ;;
    config.reload_error_message) error=$value ;;
    runtime.votequorum.this_node_id) own=$value ;;
    runtime.members.*.status) [ "$value" != joined ] || joined=$((joined + 1)) ;;
    runtime.config.totem.token) token=$value ;;
    runtime.config.totem.consensus) consensus=$value ;;
    esac
  done <<<"$out"
  more=$(((3 * token + 2 * consensus) / 1000 - 20))
  [ "$more" -gt 0 ] || more=0
  [ -n "$own" ]
}
op_reload() {
  local out now own error joined more end=
  while :; do
    out=$(exec corosync-cfgtool -R 2>&1)
    case $out in
    *TRY_AGAIN* | *"rror 6"*) ;; # a membership is forming
    *"Could not"* | *"Errors in app"* | *ERROR*) break ;;
    *) return 0 ;;
    esac
    [ -n "$end" ] || { totem; end=$((SECONDS + 10 + more)); }
    [ "$SECONDS" -lt "$end" ] || break
    sleep 0.5
  done
  fail "corosync-cfgtool -R: $out"
}
op_expect() { # also ends wait_for_all, or the partition would continue to wait for nodes that it no longer expects
  local out
  out=$(corosync-quorumtool -e "$n" 2>&1) || { [ "$name" = try ] && return; fail "corosync-quorumtool -e $n: $out"; return; }
  [ "$(cmap -g runtime.votequorum.wait_for_all_status)" != 1 ] || corosync-cmapctl -s quorum.cancel_wait_for_all u8 1 ||
    fail "corosync goes on waiting for all nodes"
}
op_votes() { corosync-quorumtool -n "$n" -v "$name" >/dev/null 2>&1 || return 0; }
op_rekey() { # the corosync that runs must have this function of knet, or the reload fails (totemknet.c); the installed one does not count
  local pid
  pid=$(systemctl show -p MainPID --value corosync)
  [ "${pid:-0}" = 0 ] || grep -qa knet_handle_crypto_use_config "/proc/$pid/exe" ||
    fail "corosync was built without what it takes to change the key while it runs"
}
op_hasten() {
  local out
  out=$(exec corosync-cmapctl -s totem.miss_count_const u32 1 2>&1) || ! systemctl -q is-active corosync || fail "corosync-cmapctl -s totem.miss_count_const: $out"
}
cmap() { local out; out=$(exec corosync-cmapctl "$@" 2>/dev/null); echo "${out##* }"; }
settled() { # knet may stall for ten seconds if the key changes while it looks for the MTU, which it does after each reload
  local end=$((SECONDS + 6))
  while [ "$SECONDS" -lt "$end" ] && journalctl -q -o cat --since -3s _SYSTEMD_UNIT=corosync.service + _COMM=corosync 2>/dev/null | grep -q 'Config reload requested'; do sleep 0.3; done
}
op_reread() {
  local file='' now own error joined more members tokens='' reloaded='' late end key value
  totem || systemctl -q is-active corosync || return 0
  late=$((SECONDS + 8)) end=$((SECONDS + 60 + more)) members=$joined
  while read -r key value; do [ "$key" != config_version: ] || file=$value; done </etc/corosync/corosync.conf
  [ "$name" != again ] || { read -r tokens <"$E/tokens"; } 2>/dev/null # from before the reload, whose message makes the token come round at once
  # A corosync that was started between the two swaps has the new version, but the old key.
  until [ "$now" = "$file" ] && [ -z "$error" ] && [[ $reloaded || $name:$own != "first:$n" ]]; do
    [ $SECONDS -lt $end ] || { fail "it runs config_version $now, not $file"; return; }
    # In a partition of its own, or after a reload that failed, the node asks for a
    # reload itself.
    if [ "$own" = "$n" ] || [ $SECONDS -ge $late ]; then
      [ -n "$name" ] || settled
      op_reload || return
      reloaded=yes
    else
      sleep 0.03
    fi
    totem
  done
  is "$path" "$blob" || { fail "$path was changed by someone else meanwhile"; return 77; }
  # Members that do not hear each other lose the token at once. It comes round again
  # when those that hear each other have formed a membership. Until then everything
  # looks as before.
  [ "$members" != 1 ] || return 0
  [ "$name" != first ] || { received_tokens >"$E/tokens"; return 0; }
  [ -n "$tokens" ] || tokens=$(received_tokens)
  end=$((SECONDS + 30 + more))
  until value=$(received_tokens) && ((value - tokens >= 2)); do
    ((${value:-tokens} >= tokens)) || tokens=0 # corosync was restarted
    [ $SECONDS -lt $end ] || { fail "no token has come round since it took the key: some member has another one"; return; }
    sleep 0.1
  done
}
received_tokens() { cmap -m stats -g stats.srp.orf_token_rx; }
answers() { # ADDRESS: a ping, ARP, or TCP port 22, which may be closed
  local out
  ping -q -c 1 -i 0.2 -w 3 "$1" && return
  out=$(timeout 2 bash -c ': <"/dev/tcp/$0/22"' "$1" 2>&1) && return
  [[ $out == *refused* ]] || has_answered_arp "$1"
} >/dev/null 2>&1 </dev/null
# has_answered_arp ADDRESS: reports whether the machine has answered ARP, or the like for IPv6, when packets were just sent to
# it. The firewall of Proxmox VE drops everything else in a network until corosync.conf has a link there.
has_answered_arp() {
  local end=$((SECONDS + 6))
  while [ "$SECONDS" -lt "$end" ]; do
    case $(ip neigh show to "$1") in
    *REACHABLE*) return 0 ;;
    *DELAY* | *PROBE*) sleep 0.2 ;; # Linux checks an old entry five seconds after it was used
    *) return 1 ;;
    esac
  done
  return 1
}
op_reach() {
  local addr silent
  silent=$(for addr in $name; do answers "$addr" || echo "$addr" & done; wait)
  [ -z "$silent" ] || fail "no answer from" $silent "(ping, ARP, TCP port 22): check the network, and what a firewall lets through"
}
op_owe() {
  local hash names one
  { read -r hash && read -r names; } <"$path" 2>/dev/null
  [ "$hash" = "$blob" ] || names=
  for one in $name; do
    case " $names " in *" $one "*) ;; *) names="$names $one" ;; esac
  done
  printf '%s\n%s\n' "$blob" "${names# }" >"$path.tmp" && sync "$path.tmp" && mv -f "$path.tmp" "$path" && sync "$J"
}
op_ids() { # remembers the highest node id and config_version of cluster $name, which are not used again
  local cluster highest latest
  { read -r cluster; read -r highest; read -r latest; } <"$J/ids" 2>/dev/null
  [ "$cluster" = "$name" ] || highest=0 latest=0
  set -- "$name" "$((n > ${highest:-0} ? n : highest))" "$((version > ${latest:-0} ? version : latest))"
  [ "$2 $3" = "$highest $latest" ] && return
  printf '%s\n' "$@" >"$J/ids.tmp" && sync "$J/ids.tmp" && mv -f "$J/ids.tmp" "$J/ids" && sync "$J"
}
