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
# the kind "shared", nothing is touched: that could hang, or trigger an automount.
put_things() {
  local kind name paths=() hosts=() shared=()
  export OWN_NAMES="$1 $HOSTNAME"
  while read -r kind name; do
    case $kind in
    shared) shared+=("$name") ;;
    path) is_shared "$name" || paths+=("$name") ;;
    host) hosts+=("$name") ;;
    program) put_status "$kind:$name" has_file_in_path "$name" ;;
    user) run "$kind:$name" limited id -- "$name" ;;
    group) run "$kind:$name" has_group "$name" ;;
    condition) run "$kind:$name" limited systemd-analyze condition -- "$name" ;;
    podman-image | docker-image) run "$kind:$name" "has_${kind/-/_}" "$name" ;;
    volume-group) run "$kind:$name" limited vgs --readonly --foreign --noheadings -o vg_name -- "$name" ;;
    esac
  done
  resolve "${hosts[@]}"
  run paths print_paths "${paths[@]}"
  run libraries print_missing_libraries "${paths[@]}"
  run roots printf '%s\n' /*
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
      /etc/*\**)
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
  [ -f "$1" ] || return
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
  local path part text index=0 parts=() present=() real=()
  (($#)) || return 0
  for path; do
    part=$path
    [ ! -e "$path" ] || present+=("$path")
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
  limited find -L / "${present[@]}" -maxdepth 0 -printf 'file\t%p\t%y\t%m\t%u\t%g\t' \( -empty -printf 'empty\n' -o -printf '\n' \)
  (($? <= 1)) # a file may have gone
}
