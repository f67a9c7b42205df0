# Finds out whether corosync could start again, while it still runs. Standard input is the corosync.conf that it would start
# with. The argument is its state directory. Nothing is changed.
tool_limit=${tool_limit:-5}
state_dir=$1
IFS= read -r -N 100000000 conf
unit=$(timeout "$tool_limit" systemctl show corosync.service 2>/dev/null) || put late 0 "$tool_limit"
put unit 0 "$unit"

# property NAME: prints the values of a property of the unit, one per line.
property() { sed -n "s/^$1=//p" <<<"$unit"; }

# missing_files: prints the programs and environment files that the unit needs and that are not there.
missing_files() {
  local path
  property 'ExecStart\(Pre\)\?' | sed -n 's/^{ path=\(\/[^ ]*\) .*ignore_errors=no.*/\1/p' | while read -r path; do
    [ -x "$path" ] || echo "$path"
  done
  property 'EnvironmentFiles\?' | sed -n 's/ (ignore_errors=no)$//p' | while read -r path; do
    [ -e "$path" ] || echo "$path"
  done
}

# unmet_conditions: prints the conditions of the unit that do not hold. systemd would skip the start and report success.
unmet_conditions() {
  local line conditions=() asserts=() triggers=()
  while read -r line; do
    case $line in
    Condition*=*%* | Assert*=*%*) ;; # only systemd can expand specifiers
    Condition*=\|*) triggers+=("$line") ;;
    Condition*=?*) conditions+=("$line") ;;
    Condition*=) conditions=() triggers=() ;;
    Assert*=[!\|]*) asserts+=("$line") ;;
    Assert*=) asserts=() ;;
    esac
  done < <(timeout "$tool_limit" systemctl cat corosync.service)
  for line in "${conditions[@]}" "${asserts[@]}"; do
    ! is_unmet "$line" || echo "$line"
  done
  [ ${#triggers[@]} = 0 ] || ! is_unmet "${triggers[@]}" || echo "${triggers[*]}"
} 2>/dev/null
is_unmet() { # CONDITION...: systemd-analyze can test them since systemd 243
  [[ $1 == 'ConditionKernelCommandLine=!nocluster' && " $(</proc/cmdline) " == *' nocluster'[\ =]* ]] ||
    [[ $(timeout "$tool_limit" systemd-analyze condition "$@" 2>&1) == *@(Conditions|Asserts)' failed'* ]]
}

# unit_makes_directory: reports whether a directory is missing that systemd creates at the start, as for corosync 3.1.10.
# corosync -t would fail without it.
unit_makes_directory() {
  local name
  for name in $(property LogsDirectory); do
    [ -d "/var/log/$name" ] || return 0
  done
  for name in $(property StateDirectory); do
    [ -d "/var/lib/$name" ] || return 0
  done
  return 1
}

# test_conf: prints what corosync -t says. It tests a copy that logs to standard error only. Otherwise "exiting normally"
# would appear in the log of the corosync that runs. The log file is opened all the same.
test_conf() {
  local dir options
  dir=$(mktemp -d /run/clusterctl.XXXXXX || mktemp -d) || return
  ln -s /etc/corosync/uidgid.d "$dir/uidgid.d"
  options=(-c "$dir/corosync.conf")
  [[ $(corosync -v) != *"version '2."* ]] || options=()
  if printf '%s\nlogging {\nto_syslog: no\nto_logfile: no\nto_stderr: yes\n}\n' "$conf" >"$dir/corosync.conf"; then
    COROSYNC_MAIN_CONFIG_FILE=$dir/corosync.conf timeout $((2 * tool_limit)) corosync -t "${options[@]}" 2>&1 |
      sed "s|$dir|/etc/corosync|g"
    echo "exit status ${PIPESTATUS[0]}"
  fi
  rm -rf "$dir"
} 2>/dev/null

put missing 0 "$(missing_files)"
put conditions 0 "$(unmet_conditions)"
required=$(property Requires)
# shellcheck disable=SC2086 # a list of units
[ -z "$required" ] || run required timeout "$tool_limit" systemctl show -p Id,LoadState -- $required
unit_makes_directory || put test 0 "$(test_conf)"
for dir in /dev/shm /run; do
  run "free:$dir" df -Pk "$dir"
done
readonly_files=
for path in "$state_dir" "$state_dir"/ringid_*; do
  [ ! -e "$path" ] || [ -w "$path" ] || readonly_files+=$path$'\n'
done
put readonly 0 "$readonly_files"
put end 0 ''
