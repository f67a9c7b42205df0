# Reads how Pacemaker fences, and lets the fence agents log in. Nothing is switched, and passwords stay on the node.
agent_directory=/usr/sbin
secret_directory=/var/lib/pacemaker/lrm/secrets

# put_fence_answers QUESTION...: answers all questions in parallel, and records each under its number. The lines of a
# question are the name of a function answer_NAME, and its arguments.
put_fence_answers() {
  local question fd fds=() words record
  for question; do
    mapfile -t words <<<"$question"
    exec {fd}< <(run "answer:${#fds[@]}" "answer_${words[0]}" "${words[@]:1}")
    fds+=("$fd")
  done
  for fd in "${fds[@]}"; do
    IFS= read -r -N 1000000000 -u "$fd" record
    printf %s "$record"
  done
}

# edit_configuration SED_OPTION...: prints the CIB's configuration without comments. Each element has a line of its own.
edit_configuration() {
  timeout "${tool_limit:-10}" cibadmin --query --scope configuration |
    sed -E -e '/<!--/{:more' -e '/-->/!{N;bmore' -e '};d}' "$@"
  return "${PIPESTATUS[0]}"
}

# answer_configuration PATTERN: prints the configuration, with only the values whose names match. The attributes of nodes
# stay, for the fencing levels. Of a command that prints a password, only the path of the program stays.
answer_configuration() {
  edit_configuration -e '/<(alerts|acls|constraints)>/,/<\/(alerts|acls|constraints)>/d' \
    -e 's/ (description|options|run-command)="[^"]*"//g' \
    -e '/<nodes>/,/<\/nodes>/{/ name="[^"]*(pass|secret|token)/I!b' -e '}' \
    -e '/ name="passw(or)?d[_-]script"/{/ value="\//{s/( value="[^" ]*)[^"]*/\1/;b' -e '}}' \
    -e "/ name=\"($1)\"| value=\"lrm:\/\/\"/!s/ value=\"[^\"]*\"//"
}

# answer_registered: prints the devices that this node may use. Unlike --list, this makes no agent log in.
answer_registered() {
  timeout "${tool_limit:-10}" stonith_admin --list-registered
}

# answer_able NODE: prints the devices with which this node would fence another. An agent may log in, to list its targets.
answer_able() {
  timeout "${tool_limit:-30}" stonith_admin --list "$1"
}

answer_agent() { # AGENT
  [ -x "$agent_directory/$1" ]
}

answer_metadata() { # AGENT
  echo action=metadata | timeout -k 1 "${tool_limit:-20}" "$agent_directory/$1"
}

answer_plugin() { # PLUGIN, of cluster-glue
  local path
  for path in /usr/lib{,64,/*-linux-*}/stonith/plugins/{"$1","stonith2/$1.so"}; do
    [ ! -e "$path" ] || return 0
  done
  return 1
}

answer_program() { # NAME or PATH
  [ -x "$(PATH=$PATH:/usr/sbin:/sbin type -P -- "$1")" ]
}

answer_file() { # PATH
  timeout "${tool_limit:-5}" test -e "$1"
}

answer_secret() { # DEVICE/PARAMETER
  [ -e "$secret_directory/$1" ]
}

# answer_route HOST: prints the route to the first address of a host that has one. The status is 1 if none has.
answer_route() {
  local addresses=$1 address
  has_program ip || return 127
  if [[ $1 == *[!0-9.]* && $1 != *:* ]]; then
    addresses=$(timeout "${tool_limit:-5}" getent ahosts -- "$1")
    [ $? != 124 ] || return 124
  fi
  while read -r address _; do
    if [ -n "$address" ] && ip route get "$address"; then
      return 0
    fi
  done <<<"$addresses"
  return 1
}

# answer_bmc: prints the address of this machine's own BMC. It goes through the kernel's driver, which needs no login.
answer_bmc() {
  [ -c /dev/ipmi0 ] && timeout "${tool_limit:-5}" ipmitool -I open lan print | sed -n 's/^IP Address *: *//p'
}

answer_header() { # DISK, of sbd
  timeout -k 1 "${tool_limit:-5}" sbd -d "$1" dump
}

# answer_keys PROGRAM STORE DISK...: prints this node's key for each disk, as fence_scsi or fence_mpath has noted it below
# STORE, and then the disk's keys and reservation. Without disks, it takes those that the agent has noted and that still exist.
answer_keys() {
  local disk key own='' what notes=$2/mpath.devices disks=("${@:3}") ask=(timeout -k 1 "${tool_limit:-5}" "$1")
  local -A keys=()
  if [[ $1 == *sg_persist ]]; then
    notes=$2/fence_scsi ask+=(--no-inquiry --readonly)
    [ -e "$notes.key" ] || notes=$2 # Debian's path
    read -r own <"$notes.key" || return
    notes+=.dev
  fi
  while read -r disk key; do
    [ ! -e "$disk" ] || keys[$disk]=$key
  done <"$notes" || return
  ((${#disks[@]})) || disks=("${!keys[@]}")
  for disk in "${disks[@]}"; do
    echo "own-key ${keys[$disk]:-${own:-none}} $disk"
    for what in -k -r; do # the status 6 is a unit attention, which a disk reports once
      "${ask[@]}" -i $what -d "$disk" || { [ $? = 6 ] && "${ask[@]}" -i $what -d "$disk"; } || return
    done
  done
}

# answer_pending: prints the fencings that are pending. Before Pacemaker 2.0.2 there is no XML.
answer_pending() {
  local history ask=(timeout "${tool_limit:-5}" stonith_admin --history '*' --verbose)
  history=$("${ask[@]}" --output-as=xml || "${ask[@]}") || return
  grep -E 'status="pending"| wishes to ' <<<"$history" || true
}

# answer_login SECONDS ACTION AGENT DEVICE IPMITOOL PARAMETER...: runs an agent, and prints its list of plugs if it has
# one. A parameter is NAME=VALUE, or NAME@ID for the value of an nvpair. IPMITOOL is "" unless the agent uses it.
# The agent's messages may quote a password, so they are dropped. The status is 125 if the agent was not run.
answer_login() {
  local limit=${tool_limit:-$1} action=$2 agent=$3 device=$4 ipmitool=$5
  local input='' password='' password_script='' pending list status
  case $action in
  status | monitor | list | list-status) ;;
  *) return 125 ;;
  esac
  read_agent_input "$device" "${@:6}" || return 125
  if [ -n "$password_script" ]; then
    password=$(timeout -k 1 "$limit" sh < <(printf '%s\n' "$password_script") | sed 's/[[:space:]]*$//')
  fi
  if [ -n "$ipmitool" ] && [ -n "$password" ]; then
    hide_ipmi_password "$ipmitool" || return 125
  fi
  if ! pending=$(answer_pending) || [ -n "$pending" ]; then
    return 125
  fi
  # The fencer's agents have the environment of its unit, with the proxy for a cloud's API.
  # An agent in Python logs out after SIGINT, but not after SIGTERM.
  list=$(export_fencer_environment && printf 'action=%s\n%s' "$action" "$input" | timeout -s INT -k 3 "$limit" "$agent_directory/$agent")
  status=$?
  if [[ $status == 0 && $action == list* ]]; then
    printf %s "$list"
  fi
  return "$status"
}

export_fencer_environment() {
  local path name value
  export PCMK_service=pacemaker-fenced # the agents then have no timeouts of their own
  for path in /etc/default/pacemaker /etc/sysconfig/pacemaker /etc/default/sbd /etc/sysconfig/sbd; do
    [ -r "$path" ] || continue
    while IFS='=' read -r name value; do
      if [[ $name =~ ^[A-Za-z_][A-Za-z0-9_]*$ ]]; then
        value=${value#[\"\']}
        export "$name=${value%[\"\']}"
      fi
    done <"$path"
  done
}

# read_agent_input DEVICE PARAMETER...: sets input, password and password_script.
# No value has a line break, so none can add an action.
read_agent_input() {
  local device=$1 pairs parameter name value pair attribute=' value="([^"]*)"'
  pairs=$(edit_configuration -e '/<nvpair /!d') || return
  for parameter in "${@:2}"; do
    name=${parameter%%[=@]*}
    value=${parameter:${#name}+1}
    if [[ $parameter == "$name"@* ]]; then
      [[ $pairs =~ \<nvpair[^\<]*" id=\"$value\""[^\<]* ]] || return
      pair=${BASH_REMATCH[0]}
      [[ $pair =~ $attribute ]] || continue
      value=${BASH_REMATCH[1]}
      if [[ $value == lrm:// ]]; then
        value=$(sed 's/[[:space:]]*$//' "$secret_directory/$device/$name") || return
      elif [[ $value == *'&'* ]]; then
        value=$(printf %s "$value" | sed "s/&lt;/</g; s/&gt;/>/g; s/&quot;/\"/g; s/&apos;/'/g; s/&amp;/\&/g")
      fi
    fi
    [[ $value != *[$'\r\n']* ]] || return
    if [[ $name == password || $name == passwd ]]; then
      password=$value
    elif [[ -n $ipmitool && $name == passw*d?script ]]; then
      password_script=$value
      continue
    fi
    input+=$name=$value$'\n'
  done
}

# hide_ipmi_password IPMITOOL: fence_ipmilan puts the password on the command line of ipmitool. So it gets a placeholder,
# and a wrapper that passes the real one in a private file. The wrapper needs a file system without noexec.
hide_ipmi_password() {
  local parent wrapper
  private_directories=("$(mktemp -d /dev/shm/clusterctl.XXXXXX)") || return
  trap 'rm -rf "${private_directories[@]}"' EXIT
  if [[ $password == \"*\" ]]; then # the agent removes these quotes
    password=${password:1:-1}
  fi
  printf '%s\n' "$password" >"${private_directories[0]}/password" || return
  for parent in /dev/shm /tmp /var/lib; do
    wrapper=$(mktemp -d "$parent/clusterctl.XXXXXX") || continue
    private_directories+=("$wrapper")
    wrapper+=/ipmitool
    printf '#!/bin/bash\nexec %q "$@" -f %q\n' "$1" "${private_directories[0]}/password" >"$wrapper" || continue
    if chmod 700 "$wrapper" && [ -x "$wrapper" ]; then
      input+=$'passwd=hidden\n'ipmitool_path=$wrapper$'\n'
      return
    fi
  done
  return 1
}
