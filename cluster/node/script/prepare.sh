# Prepares a machine. Arguments: for each command the number of its words, and then the words. A command is a program or
# a function below. The first that fails ends this, and the end of all output is printed.
export LC_ALL=C DEBIAN_FRONTEND=noninteractive
export NEEDRESTART_SUSPEND=1 # needrestart would restart corosync after apt-get, on all nodes at once
patience=60 # seconds to wait while another package manager works; a new machine often updates itself
# What apt-get, dnf 4 (dnf/lock.py), zypper and dnf 5 say then.
locked='Could not get lock|Unable to lock|(is|already) locked by|Failed to obtain rpm transaction lock'

# packages PROGRAM...: runs a package manager. It waits while another one works.
packages() {
  local out code
  while :; do
    out=$("$@" 2>&1 </dev/null)
    code=$?
    case ${1##*/}:$code in
    *:0 | zypper:10[236]) code=0 ;; # installed; a reboot or a restart of zypper is due, or another repository is broken
    *) [[ $SECONDS -ge $patience || ! $out =~ $locked ]] || { sleep 1; continue; } ;;
    esac
    printf '%s\n' "$out"
    return "$code"
  done
}
# refresh PROGRAM...: the same, but goes on if it fails. The package may come from a source that works.
refresh() { packages "$@" || :; }

# keep_rule FILE LINE: adds a line to the configuration of nft, if nft accepts the result at boot, when no rules are there.
keep_rule() {
  set -- "$(readlink -f "$1")" "$2"
  cp -a "$1" "$1.new" && { [ -z "$(tail -c 1 "$1")" ] || echo >>"$1.new"; } && printf '%s\n' "$2" >>"$1.new" &&
    { echo 'flush ruleset'; cat "$1.new"; } | nft -c -f - && sync -f "$1.new" && mv -f "$1.new" "$1" && return
  rm -f "$1.new"
  return 1
}
# forget_rule FILE LINE: removes the line again.
forget_rule() {
  set -- "$(readlink -f "$1")" "$2"
  cp -a "$1" "$1.new" && { grep -vxF -e "$2" "$1" >"$1.new" || [ $? = 1 ]; } && sync -f "$1.new" && mv -f "$1.new" "$1"
}
# delete_rule FAMILY TABLE CHAIN RULE: removes a rule that runs.
delete_rule() {
  local line
  nft -a list chain "$1" "$2" "$3" | while read -r line; do
    [[ $line != "$4 # handle "* ]] || nft delete rule "$1" "$2" "$3" handle "${line##* }"
  done
}

out=$(
  exec 2>&1
  while [ $# -gt 0 ]; do
    "${@:2:$1}" || exit
    shift "$(($1 + 1))"
  done
)
code=$?
[ "$code" = 0 ] || printf '%s\n' "$out" | grep -v '^[[:space:]]*$' | tail -n 8 >&2
exit "$code"
