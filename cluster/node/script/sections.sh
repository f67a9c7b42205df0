# What the scripts that read a node have in common. An answer consists of records. Each record is a line with its name,
# an exit status and a length in bytes, followed by the bytes and a newline.
# Bash does what it can without other programs, because each process costs time.
# tool_limit is set only if the admin has chosen a timeout for tools, in seconds.
export LC_ALL=C
[ ! -x /usr/bin/gnutimeout ] || hash -p /usr/bin/gnutimeout timeout # see ssh/loop.sh

# put NAME STATUS TEXT: prints a record.
put() {
  printf '%s %s %s\n%s\n' "$1" "$2" "${#3}" "$3"
}

# put_status NAME COMMAND...: records the exit status of a command that prints nothing.
put_status() {
  "${@:2}"
  put "$1" $? ''
}

# run NAME COMMAND...: records the exit status and the output of a command.
run() {
  local name=$1 output
  shift
  output=$("$@" 2>/dev/null </dev/null)
  put "$name" $? "$output"
}

# run_tool NAME COMMAND...: like run, with a time limit. If the command fails, the record "error:NAME" has what it wrote
# to standard error, so do not use it for a command that may print a secret there. It sets tool_output and tool_status.
run_tool() {
  local name=$1 limit=${tool_limit:-5} answer errors separator=$'\036'
  shift
  answer=$(
    exec 3>&1
    errors=$(exec timeout -k 1 "$limit" "$@" 2>&1 >&3 3>&- </dev/null)
    printf '%s' "$separator$? ${errors//$separator/}"
  )
  tool_output=${answer%"$separator"*}
  answer=${answer:${#tool_output}+1}
  tool_output=${tool_output%$'\n'}
  tool_status=${answer%% *}
  errors=${answer#* }

  put "$name" "$tool_status" "$tool_output"
  if [[ $tool_status == 124 || $tool_status == 137 ]]; then
    put "limit:$name" 0 "$limit"
  elif ! has_program "$1"; then
    put "error:$name" 0 ''
  elif [ "$tool_status" != 0 ]; then
    put "error:$name" 0 "$errors"
  fi
}

# file NAME PATH: records a whole file. A NUL byte ends it early, which its hash then reveals.
file() {
  local content=''
  if { IFS= read -r -d '' content <"$2" || [ -r "$2" ]; } 2>/dev/null; then
    put "$1" 0 "$content"
  else
    put "$1" 1 ''
  fi
}

has_program() {
  command -v "$1" >/dev/null
}

# active UNIT: reports whether a unit is active. After facts.sh, systemd is not asked again.
active() {
  if [[ -v active_units ]]; then
    [[ $active_units == *" $1 "* ]]
  else
    systemctl -q is-active "$1" 2>/dev/null
  fi
}

# Tools run in parallel: start_tool starts one, and read_tool or put_tool collects its output later. A missing tool has
# no output.
declare -A tool_fds=() tool_pids=() tool_commands=()

# start_tool NAME COMMAND...
start_tool() {
  local fd pid command
  exec {fd}< <(
    echo "$BASHPID"
    exec "${@:2}" 2>/dev/null </dev/null
  )
  IFS= read -r -u "$fd" pid
  tool_fds[$1]=$fd
  tool_pids[$1]=$pid
  printf -v command '%q ' "${@:2}"
  tool_commands[$1]=$command
}

# read_tool NAME [SECONDS]: sets tool_output to the whole output of a tool. It fails if the time runs out.
# Give a time only for short output: with -t or -d, read takes one byte at a time (bash 4.2 always does).
read_tool() {
  local fd=${tool_fds[$1]} limit=${2-} status
  IFS= read -r ${limit:+"-t$limit"} -N 1000000000 -u "$fd" tool_output
  status=$?
  exec {fd}<&-
  tool_output=${tool_output%$'\n'}
  ((status <= 128))
}

# put_tool NAME: records the output of a tool, without its exit status.
put_tool() {
  local tool_output
  read_tool "$1"
  put "$1" 0 "$tool_output"
}

# rerun_tool NAME: runs a started tool again with run_tool, to learn why it has failed. start_tool keeps neither the exit
# status nor the errors, because that would cost two more processes for each tool that works.
rerun_tool() {
  eval "run_tool \"\$1\" ${tool_commands[$1]}"
}

# put_required NAME PATTERN: records the output of a started tool, and sets tool_output and tool_status. If the tool times
# out, or its output does not match the pattern, the reason is recorded as in run_tool.
put_required() {
  local name=$1 pattern=$2 limit=${tool_limit:-5}
  # shellcheck disable=SC2053 # it is a pattern
  if ! read_tool "$name" "$limit"; then
    kill "${tool_pids[$name]}" 2>/dev/null
    tool_output=''
    tool_status=124
    put "$name" 124 ''
    put "limit:$name" 0 "$limit"
  elif [[ $tool_output == $pattern ]]; then
    tool_status=0
    put "$name" 0 "$tool_output"
  else
    rerun_tool "$name"
    if [[ $tool_status == 0 && $tool_output != $pattern ]]; then # for example, the program is an empty file
      tool_status=1
      put "error:$name" 0 'unexpected output'
    fi
  fi
}

# resolve NAME...: records the addresses of each name, once. All names are looked up in parallel, because each lookup
# uses up its time if no DNS server answers. A name that times out is not found.
declare -A resolved_names=()
resolve() {
  local name fd addresses index names=() fds=() is_unresolved=''
  for name; do
    if [ -z "$name" ] || [ -n "${resolved_names[$name]}" ]; then
      continue
    fi
    resolved_names[$name]=1
    exec {fd}< <(exec timeout "${tool_limit:-5}" getent ahosts "$name" 2>/dev/null </dev/null)
    names+=("$name")
    fds+=("$fd")
  done
  for index in "${!names[@]}"; do
    fd=${fds[index]}
    addresses=''
    IFS= read -r -d '' -u "$fd" addresses
    exec {fd}<&-
    if [ -n "$addresses" ]; then
      put "resolve:${names[index]}" 0 "$addresses"
    else
      put "resolve:${names[index]}" 1 ''
      is_unresolved=yes
    fi
  done
  if [ -n "$is_unresolved" ]; then # an address needs no DNS, so this tests getent itself
    run_tool resolver getent ahosts 127.0.0.1
  fi
}

# filter [SECTION]: records the packet filters. nft does not list those of the legacy iptables, which Proxmox VE's
# firewall uses. The status is 124 if any tool timed out: then rules may be missing.
# shellcheck disable=SC2120 # the argument is optional
filter() {
  local limit=${tool_limit:-5} rules='' status=0 family program
  if has_program nft; then
    rules=$(timeout "$limit" nft -a list ruleset 2>/dev/null </dev/null)
    status=$?
  elif has_program iptables; then
    rules=$(timeout "$limit" iptables -S 2>/dev/null </dev/null)
    status=$?
  fi
  for family in ip ip6; do
    program=${family}tables-legacy
    has_program "$program" || continue
    # Asking for a table that is not in use would load its kernel module.
    grep -qsx filter "/proc/net/${family}_tables_names" || continue
    rules+=$'\n'"# rules of $program"$'\n'
    rules+=$(timeout "$limit" "$program" -w -S 2>/dev/null </dev/null)
    [ $? != 124 ] || status=124
  done
  put "${1:-filter}" "$status" "$rules"
}
