# Changes a node. The first argument names a function below, and the others are its
# arguments.
# A new file is written beside the old one, flushed to the disk and renamed.
# Everything can be repeated without harm. Each process costs time, so bash does
# what it can itself, and one process does the work of two.
# Exit status: 75 another clusterctl holds the lock, 76 an operation is unfinished,
# 77 something was changed meanwhile, 78 another clusterctl has ended the operation.
export LC_ALL=C
umask 077
own_version=
J=/var/lib/clusterctl

fail() { echo "$*" >&2; return 1; }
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
  local id=$1 new=$J/op/.$1 n path dir units unit active key value
  managed_id "$id" || return
  mkdir -p "$new/before" "$new/blobs" && head -c 4096 /dev/zero >"$new/reserve" && head -c "$2" >"$new/op.json" || return
  n=$3; shift 3
  while [ "$n" -gt 0 ]; do
    head -c "$2" >"$new/blobs/$1" && is "$new/blobs/$1" "$1" || return
    n=$((n - 1)); shift 2
  done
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
  find "$new" -depth -exec sync {} + && mv "$new" "$J/op/$id" && sync "$J/op"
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
  : "${own_version:=$(corosync -v)}"
  case $own_version in
  *"version '2."*) out=$(COROSYNC_MAIN_CONFIG_FILE=$1 corosync -t 2>&1) ;;
  *) out=$(exec corosync -t -c "$1" 2>&1) ;;
  esac || fail "corosync -t refuses the new configuration: $out"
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
      cp -a "$was" "$file.tmp" && find "$file.tmp" -exec sync {} + && rm -rf "$file" && mv "$file.tmp" "$file" || return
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
stop() { # UNIT
  case $(systemctl is-active "$1") in active | activating | reloading | deactivating) systemctl stop "$1" ;; esac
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
    out=$(corosync-cfgtool -R 2>&1)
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
op_certify() { # the blob has a line for each node: the SHA-256 of its request, and the certificate in base64
  local new=$J/request request=qdevice-net-node.crq line out
  digest "$path/$request"
  if ! grep -q "^$sum " "$E/blobs/$blob"; then
    digest "$new/$request"
    line=$(grep "^$sum " "$E/blobs/$blob") || { fail "its request for a certificate has been replaced meanwhile"; return 77; }
    out=$({ base64 -d <<<"${line#* }" >"$new/certificate" && certutil -A -d "$new" -f "$new/pwdfile.txt" -t u,u,u -n 'Cluster Cert' -i "$new/certificate" &&
      certutil -V -d "$new" -n 'Cluster Cert' -u C; } 2>&1) || { fail "its new certificate is not valid: $out"; return; }
    rm -rf "$path.tmp" && mkdir -p "${path%/*}" && cp -a "$new" "$path.tmp" && find "$path.tmp" -exec sync {} + && op_aside && mv "$path.tmp" "$path" && sync "${path%/*}" || return
    ! command -v restorecon >/dev/null || restorecon -R "$path"
  fi
  rm -rf "$new"
}
op_unregister() { # stops corosync-qdevice for good; corosync goes on showing its device until it is told to forget it
  stop "$unit"
  systemctl reset-failed "$unit" 2>/dev/null
  ! systemctl -q is-active corosync || corosync-quorumtool -f >/dev/null 2>&1 || :
}
op_expect() { # also ends wait_for_all, or the partition would continue to wait for nodes that it no longer expects
  local out
  out=$(corosync-quorumtool -e "$n" 2>&1) || { [ "$name" = try ] && return; fail "corosync-quorumtool -e $n: $out"; return; }
  [ "$(cmap -g runtime.votequorum.wait_for_all_status)" != 1 ] || corosync-cmapctl -s quorum.cancel_wait_for_all u8 1 ||
    fail "corosync goes on waiting for all nodes"
}
op_votes() { corosync-quorumtool -n "$n" -v "$name" >/dev/null 2>&1 || return 0; }
op_forget() { # by name and by node id, because pacemaker may know the node by another name
  local out end=$((SECONDS + 30))
  until # crm_node reports success even if one of the daemons did not get the message
    out=$({ timeout 10 crm_node --force -R "$name" && timeout 10 crm_node --force -R "$n"; } 2>&1) &&
      out=$(timeout 10 crm_node -l 2>&1) && [[ $'\n'$out != *$'\n'"$n "* ]] &&
      out=$(timeout 10 cibadmin -Q -o nodes 2>&1) && [[ $out != *"<node id=\"$n\""* ]]
  do
    [ "$SECONDS" -lt "$end" ] || { fail "pacemaker has not forgotten $name (crm_node --force -R $name): ${out##*$'\n'}"; return; }
    sleep 0.5
  done
}
op_online() { # waits until pacemaker has joined the others, if its tools are installed to show that
  local id end=$((SECONDS + 60))
  command -v cibadmin >/dev/null || return 0
  id=$(corosync-cmapctl -g runtime.votequorum.this_node_id) id=${id##* }
  until timeout 5 cibadmin -Q --xpath "//node_state[@id='$id'][@join='member']" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$end" ] || { fail "pacemaker has not joined the others after a minute; its journal ends:
$(journalctl -q -o cat --no-pager -n 12 -u pacemaker)"; return; }
    sleep 0.2
  done
}
op_rekey() { # the corosync that runs must have this function of knet, or the reload fails (totemknet.c); the installed one does not count
  local pid
  pid=$(systemctl show -p MainPID --value corosync)
  [ "${pid:-0}" = 0 ] || grep -qa knet_handle_crypto_use_config "/proc/$pid/exe" ||
    fail "corosync was built without what it takes to change the key while it runs"
}
op_hasten() {
  local out
  out=$(corosync-cmapctl -s totem.miss_count_const u32 1 2>&1) || ! systemctl -q is-active corosync || fail "corosync-cmapctl -s totem.miss_count_const: $out"
}
op_quiet() { # the unit is one of HA. If it is killed, it leaves the watchdog running, which then resets the node
  case $(systemctl is-active "$unit") in active | activating | reloading | deactivating) ;; *) return 0 ;; esac
  timeout 300 systemctl stop "$unit" || fail "$unit has not ended after five minutes; what it waits for: ha-manager status"
}
op_rouse() { # if the unit is still stopping, it starts after that
  ran "$unit" || return 0
  timeout 60 systemctl start "$unit" || [ $? = 124 ] || fail "systemctl start $unit failed: HA does not watch over the guests there"
}
op_disarmed() { # the marker disappears a moment after the last client
  local end=$((SECONDS + 5))
  while [ -e /run/watchdog-mux.active ]; do
    [ "$SECONDS" -lt "$end" ] || { fail "its watchdog is held, and would reset it (journalctl -u watchdog-mux)"; return; }
    sleep 0.2
  done
}
writable() { # pmxcfs runs, and has quorum or needs none (the tools of Proxmox VE test the same)
  local mode
  mode=$(timeout -s KILL 5 stat -c %a /etc/pve/local 2>/dev/null) && [ $((0$mode & 0200)) != 0 ] && mounted
}
op_writable() { # pmxcfs looks for corosync every six seconds, and then catches up
  local end=$((SECONDS + 30))
  until writable; do
    [ "$SECONDS" -lt "$end" ] || { fail "/etc/pve cannot be written after half a minute (systemctl status pve-cluster)"; return; }
    sleep 0.2
  done
}
mounted() { grep -q ' /etc/pve fuse' /proc/mounts; }
op_publish() { # if the node has the file already, pmxcfs does not copy it, and does not reload
  if ! is /etc/corosync/corosync.conf "$blob"; then # pmxcfs would put the file on all nodes, and reload
    [ -z "$base" ] || fail "it does not have what is to be put into /etc/pve"
    return
  fi
  path=/etc/pve/corosync.conf
  op_share
}
op_purge() {
  local own
  own=$(uname -n)
  [ "${own%%.*}" != "$name" ] || { fail "it is $name itself"; return; }
  persist '' purge "/etc/pve/nodes/$name" "$J/purged/${E##*/}"
}
purge() { # DIRECTORY KEPT
  local name=${1##*/}
  writable || { fail "$1 cannot be removed: pmxcfs has no quorum, or does not run"; return; }
  [ -e "$1" ] || return 0
  ! compgen -G "$1/qemu-server/*" >/dev/null && ! compgen -G "$1/lxc/*" >/dev/null || { fail "there are guests in $1: move them first"; return 77; }
  [ -e "$2/$name" ] || { mkdir -p "$2" && rm -rf "$2/$name.tmp" && cp -a "$1" "$2/$name.tmp" && find "$2/$name.tmp" -depth -exec sync {} + && mv "$2/$name.tmp" "$2/$name" && sync "$2"; } || return
  # Files of guests stay, even if they came meanwhile. Then rmdir fails, because the
  # directory is not empty.
  find "$1" ! -type d ! -path "$1/qemu-server/*" ! -path "$1/lxc/*" -delete && find "$1" -depth -type d -exec rmdir {} +
}
op_share() {
  local file=${path#/etc/pve/} lock
  case $file in ha/*) lock=domain-ha ;; *) lock=file-${file//[.\/]/_} ;; esac # the lock of the tools of Proxmox VE (Cluster.pm, cfs_lock); they change known_hosts and authorized_keys without one (Setup.pm)
  lock=/etc/pve/priv/lock/$lock
  persist "$lock" publish "$path" "$lock" "$blob" "$base" "$name"
}
persist() { # LOCK COMMAND...: repeats COMMAND until /etc/pve accepts the change
  local out code end=$((SECONDS + 30)) late=$((SECONDS + 130))
  while :; do # COMMAND fails: EACCES without quorum, EPERM after it was lost, EBUSY soon after it is back, ENOENT in between
    out=$("${@:2}" 2>&1)
    code=$?
    case $code in 0 | 77) break ;; esac
    [ "$SECONDS" -lt "$end" ] || [ -d "$1" ] && [ "$SECONDS" -lt "$late" ] || break # a lock that was left behind expires on its own
    sleep 0.3
  done
  [ $code = 0 ] || { fail "$out"; return $code; }
}
publish() { # FILE LOCK BLOB BASE HOW
  local code
  mounted || { fail "pmxcfs does not run"; return; }
  is "$1" "$3" && return
  [ "$5" != back ] || [ "$sum" = "$4" ] || return 0 # nothing to undo: this was not written, or others have changed it since
  writable || { fail "$1 cannot be written: pmxcfs has no quorum, or does not run"; return; }
  [ -d "${2%/*}" ] || mkdir -p "${2%/*}" || return
  mkdir "$2" 2>/dev/null || {
    touch -d @0 "$2" 2>/dev/null # this asks pmxcfs to remove the lock if it has expired
    fail "another change of Proxmox VE's holds $2"
    return
  }
  digest "$1"
  unchanged "$1" "$4" && { [ "$sum" = absent ] || cat "$1" >"$1.bak"; } &&
    if [ "$3" = absent ]; then rm -f "$1"; else cat "$E/blobs/$3" >"$1.clusterctl" && mv -f "$1.clusterctl" "$1"; fi
  code=$?
  rmdir "$2"
  [ $code = 0 ] || return $code
  is "$1" "$3" || fail "$1 is not what was written"
}
database() { # FROM TO: copies the database of pmxcfs, with the latest writes
  local name
  for name in config.db config.db-wal config.db-shm; do
    rm -f "$2/$name" && { [ ! -e "$1/$name" ] || { cp -a "$1/$name" "$2" && sync "$2/$name"; }; } || return
  done
  sync "$2"
}
op_pmxcfs() { # the unit of pmxcfs wants that of corosync, which must not start here
  local dir=/var/lib/pve-cluster saved=/var/lib/pve-cluster/backup/clusterctl-${E##*/} end out
  [ "$name" != back ] || [ -e "$saved" ] || return 0 # the operation has not got this far
  pmxcfs_ends || return
  [ -e "$saved" ] || { install -d -m 0700 "${saved%/*}" "$saved.tmp" && database "$dir" "$saved.tmp" && mv "$saved.tmp" "$saved" && sync "${saved%/*}"; } || return
  case $name in
  off) return 0 ;;
  back) database "$saved" "$dir" ;;
  fresh) rm -f "$dir/config.db" "$dir/config.db-wal" "$dir/config.db-shm" ;;
  alone) by_itself rm -f /etc/pve/corosync.conf ;;
  keep) by_itself cp "$E/blobs/$blob" /etc/pve/corosync.conf ;;
  esac || return
  timeout 30 systemctl start --job-mode=ignore-dependencies pve-cluster 2>/dev/null || stop pve-cluster # pmxcfs may hang
  start pve-cluster --job-mode=ignore-dependencies || return
  case $name in back | alone) return 0 ;; esac
  end=$((SECONDS + 60)) # pmxcfs looks for corosync every six seconds
  until writable && is /etc/pve/corosync.conf "$blob"; do
    [ "$SECONDS" -lt "$end" ] || { fail "pmxcfs has not joined after a minute; its journal ends:
$(journalctl -q -o cat --no-pager -n 12 -u pve-cluster)"; return; }
    sleep 0.2
  done
  command -v pvecm >/dev/null || return 0
  out=$(cd / && timeout 100 pvecm updatecerts --force 2>&1) || { fail "pvecm updatecerts: ${out##*$'\n'}"; return; }
  systemctl -q try-reload-or-restart pvedaemon pveproxy 2>/dev/null || :
}
pmxcfs_ends() { # also ends a pmxcfs that was started without its unit, but none in a container
  local each name pids=() pid end=$((SECONDS + 20))
  stop pve-cluster || return
  for each in /proc/[0-9]*; do
    { read -r name <"$each/comm"; } 2>/dev/null && [ "$name" = pmxcfs ] && [ "$each/ns/pid" -ef /proc/self/ns/pid ] || continue
    [[ $(readlink "$each/exe") != */pmxcfs* ]] || pids+=("${each##*/}")
  done
  for pid in "${pids[@]}"; do
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do # pmxcfs may hang while it ends; its unit kills it after the same time
      [ "$SECONDS" -lt $((end - 10)) ] || kill -KILL "$pid" 2>/dev/null
      [ "$SECONDS" -lt "$end" ] || { fail "pmxcfs (process $pid) does not end"; return; }
      sleep 0.1
    done
  done
}
by_itself() { # COMMAND...: runs it while pmxcfs is in local mode, so that it changes the database of this node alone
  local code try
  for try in 1 2 3 ''; do # pmxcfs may hang; when it is told to end, it finishes what it has begun
    [ -n "$try" ] || { fail "pmxcfs -l does not start"; return; }
    timeout -k 5 20 pmxcfs -l && break
  done
  "$@"
  code=$?
  pmxcfs_ends && return $code
}
cmap() { local out; out=$(corosync-cmapctl "$@" 2>/dev/null); echo "${out##* }"; }
settled() { # knet may stall for ten seconds if the key changes while it looks for the MTU, which it does after each reload
  local end=$((SECONDS + 6))
  while [ "$SECONDS" -lt "$end" ] && journalctl -q -o cat --since -3s _SYSTEMD_UNIT=corosync.service + _COMM=corosync 2>/dev/null | grep -q 'Config reload requested'; do sleep 0.3; done
}
op_reread() {
  local file='' now own error joined more members tokens='' late end key value
  totem || systemctl -q is-active corosync || return 0
  late=$((SECONDS + 8)) end=$((SECONDS + 60 + more)) members=$joined
  while read -r key value; do [ "$key" != config_version: ] || file=$value; done </etc/corosync/corosync.conf
  [ "$name" != again ] || { read -r tokens <"$E/tokens"; } 2>/dev/null # from before the reload, whose message makes the token come round at once
  until [ "$now" = "$file" ] && [ -z "$error" ]; do
    [ $SECONDS -lt $end ] || { fail "it runs config_version $now, not $file"; return; }
    # In a partition of its own, or after a reload that failed, the node asks for a
    # reload itself.
    if [ "$own" = "$n" ] || [ $SECONDS -ge $late ]; then
      [ -n "$name" ] || settled
      op_reload || return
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
answers() { # ADDRESS: a ping, or TCP port 22, which may be closed
  local out
  ping -q -c 1 -i 0.2 -w 3 "$1" && return
  out=$(timeout 2 bash -c ': <"/dev/tcp/$0/22"' "$1" 2>&1) || [[ $out == *refused* ]]
} >/dev/null 2>&1 </dev/null
op_reach() {
  local addr silent
  silent=$(for addr in $name; do answers "$addr" || echo "$addr" & done; wait)
  [ -z "$silent" ] || fail "no answer from" $silent "(ping, TCP port 22): check the network, and what a firewall lets through"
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
