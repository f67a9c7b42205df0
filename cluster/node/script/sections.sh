# What the scripts that read a node have in common. Every answer is one record: name, exit status, length in bytes, newline, the
# bytes, newline. Bash itself does what it can, since each process costs time.
export LC_ALL=C
put() { printf '%s %s %s\n%s\n' "$1" "$2" "${#3}" "$3"; }
run() {
  local name=$1 out
  shift
  out=$("$@" 2>/dev/null </dev/null)
  put "$name" $? "$out"
}
# Tools run at the same time: start_tool starts one, and put_tool later makes a record of its output. A missing tool
# has no output.
declare -A tools=()
pids=()
start_tool() { # NAME COMMAND...
  local fd pid
  exec {fd}< <(echo "$BASHPID"; exec "${@:2}" 2>/dev/null </dev/null)
  IFS= read -r -u "$fd" pid
  tools[$1]=$fd pids+=("$pid")
}
read_tool() { # NAME: sets out to the whole output of the tool
  local fd=${tools[$1]}
  IFS= read -r -N 1000000000 -u "$fd" out # not -d or -t, which read byte by byte (bash 4.2 always does)
  exec {fd}<&-
  out=${out%$'\n'}
}
put_tool() { # NAME
  local out
  read_tool "$1"
  put "$1" 0 "$out"
}
# Whether a unit is active.
active() { systemctl -q is-active "$1" 2>/dev/null; }
# Resolves names, each once, and all at the same time: where no DNS server answers, each takes all the time it has. One that
# takes longer is not found.
declare -A asked=()
resolve() {
  local name fd out names=() fds=()
  for name; do
    [ -z "$name" ] || [ -n "${asked[$name]}" ] && continue
    asked[$name]=1
    exec {fd}< <(exec timeout "${tool_limit:-5}" getent ahosts "$name" 2>/dev/null </dev/null)
    names+=("$name") fds+=("$fd")
  done
  for name in "${names[@]}"; do
    out='' fd=${fds[0]} fds=("${fds[@]:1}")
    IFS= read -r -d '' -u "$fd" out
    exec {fd}<&-
    [ -n "$out" ]
    put "resolve:$name" $? "$out"
  done
}
# The rules of the packet filters. nft does not list those of the legacy iptables, which Proxmox VE's firewall uses.
filter() {
  local rules='' family program
  if command -v nft >/dev/null; then
    rules=$(timeout 5 nft -a list ruleset 2>/dev/null </dev/null)
  elif command -v iptables >/dev/null; then
    rules=$(timeout 5 iptables -S 2>/dev/null </dev/null)
  fi
  for family in ip ip6; do
    program=${family}tables-legacy
    command -v "$program" >/dev/null || continue
    # Asking for a table that is not in use would load its kernel module.
    grep -qsx filter "/proc/net/${family}_tables_names" || continue
    rules+=$'\n'"# rules of $program"$'\n'$(timeout 5 "$program" -w -S 2>/dev/null </dev/null)
  done
  put filter 0 "$rules"
}
# A whole file; a NUL in it ends it early, which its hash then gives away.
file() {
  local out=
  if { IFS= read -r -d '' out <"$2" || [ -r "$2" ]; } 2>/dev/null; then put "$1" 0 "$out"; else put "$1" 1 ''; fi
}
