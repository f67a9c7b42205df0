# Finds out whether corosync could start again, while it still runs. Standard input is the corosync.conf that it would
# start with. The argument is its state directory. Nothing is changed.
tool_limit=${tool_limit:-5}

# property NAME: prints the values of a property of the unit, one per line.
property() {
  sed -n "s/^$1=//p" <<<"$unit_properties"
}

# missing_files: prints the programs and environment files that the unit needs and that do not exist.
missing_files() {
  local path
  property 'ExecStart\(Pre\)\?' | sed -n 's/^{ path=\(\/[^ ]*\) .*ignore_errors=no.*/\1/p' | while read -r path; do
    [ -x "$path" ] || echo "$path"
  done
  property 'EnvironmentFiles\?' | sed -n 's/ (ignore_errors=no)$//p' | while read -r path; do
    [ -e "$path" ] || echo "$path"
  done
}

# is_unmet CONDITION...: systemd-analyze can test conditions since systemd 243.
is_unmet() {
  local answer
  if [[ $1 == 'ConditionKernelCommandLine=!nocluster' && " $(</proc/cmdline) " == *' nocluster'[\ =]* ]]; then
    return 0
  fi
  answer=$(timeout "$tool_limit" systemd-analyze condition "$@" 2>&1)
  [ $? != 124 ] || exit 124
  [[ $answer == *@(Conditions|Asserts)' failed'* ]]
}

# unmet_conditions: prints the unit's conditions that do not hold. systemd would skip the start and report success.
# If a tool fails it exits, so run it in a subshell.
unmet_conditions() {
  local text line conditions=() asserts=() triggers=()
  text=$(timeout "$tool_limit" systemctl cat corosync.service) || exit
  while read -r line; do
    case $line in
    Condition*=*%* | Assert*=*%*) ;; # only systemd can expand specifiers
    Condition*=\|*) triggers+=("$line") ;;
    Condition*=?*) conditions+=("$line") ;;
    Condition*=)
      conditions=()
      triggers=()
      ;;
    Assert*=[!\|]*) asserts+=("$line") ;;
    Assert*=) asserts=() ;;
    esac
  done <<<"$text"
  for line in "${conditions[@]}" "${asserts[@]}"; do
    if is_unmet "$line"; then
      echo "$line"
    fi
  done
  if [ ${#triggers[@]} != 0 ] && is_unmet "${triggers[@]}"; then
    echo "${triggers[*]}"
  fi
} 2>/dev/null

# unit_makes_directory: reports whether a directory is missing that systemd creates at the start, as for
# corosync 3.1.10. corosync -t would fail without it.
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

# test_conf CONF: prints what corosync -t says. It tests a copy that logs to standard error only. Otherwise "exiting
# normally" would appear in the log of the corosync that runs. The log file is opened all the same.
test_conf() {
  local conf=$1 dir options
  dir=$(mktemp -d /run/clusterctl.XXXXXX || mktemp -d) || { echo untested && return; }
  ln -s /etc/corosync/uidgid.d "$dir/uidgid.d"
  options=(-c "$dir/corosync.conf")
  if [[ $(corosync -v) == *"version '2."* ]]; then
    options=()
  fi
  if printf '%s\nlogging {\nto_syslog: no\nto_logfile: no\nto_stderr: yes\n}\n' "$conf" >"$dir/corosync.conf"; then
    COROSYNC_MAIN_CONFIG_FILE=$dir/corosync.conf timeout $((2 * tool_limit)) corosync -t "${options[@]}" 2>&1 |
      sed "s|$dir|/etc/corosync|g"
    # Do not reword: cluster/node/startable.go parses this.
    echo "exit status ${PIPESTATUS[0]}"
  else
    echo untested
  fi
  rm -rf "$dir"
} 2>/dev/null

put_required_units() {
  local required
  required=$(property Requires)
  if [ -n "$required" ]; then
    # shellcheck disable=SC2086 # a list of units
    run required timeout "$tool_limit" systemctl show -p Id,LoadState -- $required
  fi
}

# put_readonly_files STATE-DIRECTORY
put_readonly_files() {
  local path paths=''
  for path in "$1" "$1"/ringid_*; do
    if [ -e "$path" ] && [ ! -w "$path" ]; then
      paths+=$path$'\n'
    fi
  done
  put readonly 0 "$paths"
}

IFS= read -r -N 100000000 next_conf
sed -n '' </dev/null || exit # without it, the unit would seem to need nothing
if ! unit_properties=$(timeout "$tool_limit" systemctl show corosync.service 2>/dev/null); then
  put late 0 "$tool_limit"
fi
put unit 0 "$unit_properties"
put missing 0 "$(missing_files)"
run conditions unmet_conditions
put_required_units
if ! unit_makes_directory; then
  put test 0 "$(test_conf "$next_conf")"
fi
run free:/dev/shm df -Pk /dev/shm
run free:/run df -Pk /run
put_readonly_files "$1"
put end 0 ''
