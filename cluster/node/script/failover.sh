# Reads what a node has of the things that Pacemaker's resources need. It starts nothing. Agents are asked only for their
# metadata: validate-all may change the node, and fails wherever the shared storage is not mounted.
set -o pipefail
PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin

limited() {
  timeout -k 1 $((2 * ${tool_limit:-5})) "$@"
}

# put_machine OWN_NAMES WORD...: a word is "cib", the path of an OCF agent, or a unit.
put_machine() {
  local word listeners units=()
  export OWN_NAMES="$1 $HOSTNAME"
  for word in "${@:2}"; do
    case $word in
    cib) run cib print_cib ;;
    /*) run "agent:$word" print_agent "$word" ;;
    *) units+=("$word") ;;
    esac
  done
  run units print_units "${units[@]}"
  run links limited ip -o link show
  run addresses limited ip -o address show
  run routes limited ip -o route show table all
  run mounts print_mounts
  run disks print_disks
  run selinux print_selinux
  filter
  file nonlocal /proc/sys/net/ipv4/ip_nonlocal_bind
  listeners=$(limited ss -Hltunp 2>/dev/null)
  put listeners $? "$listeners"
  run owners print_owners "$listeners"
  run servers print_servers "$listeners"
}

print_cib() {
  timeout 30 cibadmin --query | filter_cib
}

print_agent() { # PATH
  OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_TYPE=${1##*/} limited "$1" meta-data | filter_agent "$1"
}

# print_units UNIT...: also prints the units that they require.
print_units() {
  local text name line words due=("$@") properties=Id,Names,LoadState,ActiveState,FragmentPath,DropInPaths,Requires,Requisite,BindsTo
  local -A seen=()
  properties+=,ExecCondition,ExecStartPre,ExecStart,ExecStartPost,Environment,EnvironmentFiles,User,Group,SupplementaryGroups
  properties+=,DynamicUser,WorkingDirectory,RootDirectory,ReadWritePaths,What,Where
  properties+=,StateDirectory,LogsDirectory,RuntimeDirectory,CacheDirectory,ConfigurationDirectory
  while ((${#due[@]})); do
    text=$(limited systemctl show --property "$properties" -- "${due[@]}" | filter_units) || return
    printf '%s\n\n' "$text"
    due=()
    while IFS='=' read -r name line; do
      [[ $name == Requires || $name == Requisite || $name == BindsTo ]] || continue
      line=${line//\\\\/\\}
      read -r -a words <<<"${line//\"/}"
      for name in "${words[@]}"; do
        [[ -n ${seen[$name]} || $name == *.slice || $name == sysinit.target || $name == -.mount ]] || due+=("$name")
        seen[$name]=1
      done
    done <<<"$text"
  done
}

# print_mounts: prints the mount point, the type, and the address of the server.
print_mounts() {
  sed -E 's/^\S+ (\S+ \S+ )(\S*,addr=([^, ]+))?.*/\1\3/' /proc/mounts
}

# print_disks: prints the read-only mounts, and the free blocks and inodes of the local file systems.
print_disks() {
  local types=(ext2 ext3 ext4 xfs btrfs zfs tmpfs overlay)
  sed -En 's/^\S+ (\S+) \S+ ro[, ].*/\1 read-only/p' /proc/mounts
  limited df -k --output=target,avail,itotal,iavail "${types[@]/#/--type=}"
}

# print_selinux: prints its mode, the booleans that are on, and what the admin has added to the policy.
print_selinux() {
  local path state
  [ -e /sys/fs/selinux/enforce ] || return 0
  echo "enforce $(</sys/fs/selinux/enforce)"
  for path in /sys/fs/selinux/booleans/*; do
    read -r state _ <"$path"
    [ "$state" != 1 ] || echo "boolean ${path##*/}"
  done
  for path in /{var/lib,etc}/selinux/*/active/{modules/[34]00/*,ports.local}; do
    if [ -d "$path" ]; then
      echo "module ${path##*/}"
    elif [ -f "$path" ]; then
      sed -n 's/^portcon /port /p' "$path" || return
    fi
  done
}

# print_servers LISTENERS: prints the address and port of each server to which this node has a connection.
print_servers() {
  {
    printf '%s\n' "$1"
    limited ss -Htn state established
  } | awk '
    function port(socket) { sub(/.*:/, "", socket); return socket }
    $1 == "tcp" { listens[port($5)] = 1 }
    /^[0-9]/ && !(port($3) in listens) && !seen[$4]++ { print $4 }'
}

# print_owners LISTENERS: prints the control group of each process, and the resource whose agent has started it.
print_owners() {
  local pid groups=() environments=()
  while read -r pid; do
    groups+=("/proc/${pid#pid=}/cgroup")
    environments+=("/proc/${pid#pid=}/environ")
  done < <(grep -oE 'pid=[0-9]+' <<<"$1" | sort -u)
  grep -sHE '^0::|name=systemd' /dev/null "${groups[@]}"
  limited grep -sHaz '^OCF_RESOURCE_INSTANCE=' /dev/null "${environments[@]}" | tr '\0' '\n'
  (($? <= 2)) # a process may have exited
}

# put_things OWN_NAMES: reads lines of the form "KIND NAME", and records what the node has of each. Below a path of
# the kind "shared", nothing is touched: that could hang, or trigger an automount. The same holds for a mount of the
# kind "server" that does not answer.
put_things() {
  local kind name paths=() hosts=() shared=()
  export OWN_NAMES="$1 $HOSTNAME"
  while read -r kind name; do
    case $kind in
    shared) shared+=("$name") ;;
    server)
      timeout -k 1 "${tool_limit:-5}" stat -f -- "$name" </dev/null &>/dev/null
      (($? < 124)) || { put "hangs:$name" 0 '' && shared+=("$name"); }
      ;;
    path) is_shared "$name" || paths+=("$name") ;;
    host) hosts+=("$name") ;;
    program) put_status "$kind:$name" has_file_in_path "$name" ;;
    user) run "$kind:$name" limited id -- "$name" ;;
    group) run "$kind:$name" has_group "$name" ;;
    condition) run "$kind:$name" limited systemd-analyze condition -- "$name" ;;
    podman-image | docker-image) run "$kind:$name" "has_${kind/-/_}" "$name" ;;
    postgres) run "$kind:$name" print_synchronous_standbys "$name" ;;
    volume-group) run "$kind:$name" limited vgs --readonly --foreign --noheadings -o vg_name -- "$name" ;;
    esac
  done
  resolve "${hosts[@]}"
  run paths print_paths "${paths[@]}"
  run libraries print_missing_libraries "${paths[@]}"
  run roots printf '%s\n' /*
}

# put_shared_files OWN_NAMES PATH...: reads the configuration files on the shared storage that this node has mounted.
# If that hangs, the reader may not even be killed, so nobody waits for it.
put_shared_files() {
  local text shared=()
  export OWN_NAMES="$1 $HOSTNAME"
  mapfile -t shared < <(awk '$3 == "autofs" { print $2 }' /proc/mounts)
  if IFS= read -r -d '' -t $((2 * ${tool_limit:-5})) text < <(print_shared_files "${@:2}"); then
    put shared 0 "$text"
  else
    put shared $(($? > 128 ? 124 : 1)) ''
  fi
}

print_shared_files() { # PATH...
  local fd path inner paths=("$@")
  exec </dev/null 2>/dev/null
  for fd in /proc/"$BASHPID"/fd/*; do # it must hold neither the connection nor the lock
    fd=${fd##*/}
    ((fd < 3)) || exec {fd}>&-
  done
  for path; do
    for inner in $path "$path"/postgresql{,.auto}.conf "$path"/my.cnf; do # a pattern, or the data directory of a database
      [[ -f $inner && $inner != "$path" ]] || continue
      printf 'mention\t%s\t%s\n' "$path" "$inner"
      paths+=("$inner")
    done
  done
  print_paths "${paths[@]}" && printf '\0'
}

# print_synchronous_standbys USER,BINDIR,HOST,PORT: asks the local PostgreSQL as its agent does.
print_synchronous_standbys() {
  local user bindir host port
  IFS=, read -r user bindir host port <<<"$1"
  limited runuser -u "$user" -- "$bindir/psql" -XqAtw --host="$host" --port="$port" --dbname=postgres \
    -c "select current_setting('synchronous_standby_names') where current_setting('synchronous_commit') not in ('off', 'local')" </dev/null
}

# print_missing_libraries PATH...: ldd is safe only for programs that root owns.
print_missing_libraries() {
  local path start programs=()
  for path; do
    if [[ -f $path && -x $path && -O $path ]] && read -r -n 4 start <"$path" && [ "$start" = $'\x7fELF' ]; then
      programs+=("$path")
    fi
  done
  ((${#programs[@]})) || return 0
  limited ldd /dev/null "${programs[@]}" | awk '/:$/ { program = substr($0, 1, length($0) - 1) } / => not found/ { print program, $1 }'
  (($? <= 1)) # a static program has none
}

has_file_in_path() {
  type -P -- "$1" >/dev/null && [ -x "$(type -P -- "$1")" ]
}

is_shared() { # PATH
  local top
  for top in "${shared[@]}"; do
    [[ $1/ != "$top"/* ]] || return 0
  done
  return 1
}

has_podman_image() { # podman would create its storage
  [ -d /var/lib/containers/storage ] && limited podman image exists -- "$1"
}

has_docker_image() { # a request would start the daemon
  systemctl -q is-active docker && limited docker image inspect -- "$1" >/dev/null
}

has_group() {
  limited getent group -- "$1" >/dev/null
}

# print_paths PATH...: also prints the paths that configuration files and local scripts mention, four levels deep.
print_paths() {
  local path kind from word text level texts fresh due=("$@")
  local -A seen=()
  for level in 1 2 3 4 5; do
    texts=() fresh=()
    for path in "${due[@]}"; do
      [[ -n $path && -z ${seen[$path]} ]] || continue
      ! is_shared "$path" || continue
      seen[$path]=1
      fresh+=("$path")
      ! is_worth_reading "$path" || texts+=("$path")
    done
    describe_paths "${fresh[@]}" || return
    ((level < 5 && ${#texts[@]})) || return 0
    text=$(printf '%s\n' "${texts[@]}" | filter_files) || return
    due=()
    while IFS=$'\t' read -r kind from word; do
      path=${word#[+>]}
      case $path in
      /etc/*\** | /*\**.conf | /*\**.cnf | /*.d/\*)
        if is_shared "$path"; then # put_shared_files reads them
          printf 'mention\t%s\t%s\n' "$from" "$path"
          continue
        fi
        for path in $path; do
          [ -e "$path" ] || continue
          printf 'include\t%s\t%s\n' "$from" "$path"
          due+=("$path")
        done
        continue
        ;;
      *\** | /proc/* | /sys/*) continue ;;
      /*)
        is_shared "$path" || [[ $path =~ ^/[^/]+ && -d ${BASH_REMATCH[0]} ]] || continue # a part of a URL, or a password
        due+=("${path%/}" "${path%/*}")
        ;;
      esac
      printf '%s\t%s\t%s\n' "$kind" "$from" "${word%/}"
    done <<<"$text"
  done
}

# is_worth_reading PATH: leaves out keys, the files that describe the machine itself, and the programs of packages.
is_worth_reading() {
  local start
  [[ -f $1 && -r $1 ]] || return # on NFS, root may not read everything
  case $1 in
  *key | *.pem | *.crt | *.db | *.keytab | *passw* | *shadow* | *secret* | *mime.types | */magic | *.html) return 1 ;;
  /etc/host* | /etc/group | /etc/?*tab | /etc/machine-id | /etc/resolv.conf | /etc/localtime | /etc/*[-_]release | /etc/*_version) return 1 ;;
  /etc/ssl/* | /etc/pki/* | /etc/ssh/* | /etc/iscsi/* | /etc/corosync/* | /etc/alternatives/* | */systemd/*) return 1 ;;
  /run/* | /var/run/* | /proc/* | /sys/* | /bin/* | /sbin/* | /usr/bin/* | /usr/sbin/* | /usr/libexec/* | /usr/share/*) return 1 ;;
  /usr/lib/ocf/lib/* | */resource.d/heartbeat/* | */resource.d/pacemaker/* | */resource.d/linbit/* | */resource.d/suse/*) return 1 ;;
  /etc/* | *.conf | *.cfg | *.cnf | *.ini | *.env | *.yml | *.yaml | *.toml | *.xml | *.sh) return 0 ;;
  esac
  read -r -n 2 start <"$1" && [ "$start" = '#!' ]
}

# describe_paths PATH...: prints where each leads, and the details of those that exist. Only the part of a path that exists
# becomes an argument of a program.
describe_paths() {
  local path part text label='' index=0 parts=() present=() real=()
  (($#)) || return 0
  for path; do
    part=$path
    if [ -e "$path" ]; then
      present+=("$path")
    else
      describe_paths_with_spaces "$path" "$path "* || return
    fi
    until [[ -z $part || -e $part || -L $part ]]; do
      part=${part%/*}
    done
    parts+=("${part:-/}")
  done
  text=$(limited realpath -m -- "${parts[@]}") || return
  mapfile -t real <<<"$text"
  for path; do
    printf 'real\t%s\t%s\n' "$path" "${real[index]}${path#"${parts[index]}"}"
    index=$((index + 1))
  done
  [ ! -e /sys/fs/selinux/enforce ] || label='label\t%p\t%Z\n'
  limited find -L / "${present[@]}" -maxdepth 0 -printf "$label"'file\t%p\t%y\t%m\t%u\t%g\t' \( -empty -printf 'empty\n' -o -printf '\n' \)
  (($? <= 1)) # a file may have gone
}

# describe_paths_with_spaces START PATH...: the filters end a path at a space, since a password may follow. So this prints a
# checksum of the names of all files that may have been meant.
describe_paths_with_spaces() {
  local sum
  [ -e "$2" ] || return 0
  sum=$(limited find -H "${@:2}" -xdev -maxdepth 4 ! -name '*.log' ! -name '*.pid' ! -type s | LC_ALL=C sort | cksum) || return
  printf 'spaced\t%s\t%s\t%s\n' "$1" "$2" "$sum"
}
