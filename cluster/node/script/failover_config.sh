# Runs the configuration tests of nginx, Apache and HAProxy. They would create logs, pid files and directories, so they
# see the local file systems read-only.

# put_config_tests OWN_NAMES TEST...: the lines of a test are the arguments of test_config.
put_config_tests() {
  local test words number=0
  for test in "${@:2}"; do
    mapfile -t words <<<"$test"
    run "config-test:$number" test_config "${words[@]}"
    number=$((number + 1))
  done
}

# test_config UNIT PROGRAM ARGUMENT...: with a unit, the program gets the arguments and the environment that it has there.
# The status is 1 if the service rejects its configuration, and its error is printed. It is 3 if there is no test for it.
test_config() {
  local unit=$1 program=$2 arguments=("${@:3}")
  if [ -n "$unit" ]; then
    read_unit_command || return 125
  fi

  case ${program##*/} in
  nginx | openresty) test_nginx ;;
  haproxy) test_haproxy ;;
  *) test_apache ;;
  esac
}

# read_unit_command: sets arguments, and enters the unit's environment and directory.
read_unit_command() {
  local properties name value command='' word words files=()
  properties=$(limited systemctl show --property ExecStart,ExecStartPre,Environment,EnvironmentFiles,WorkingDirectory -- "$unit") || return
  cd / || return
  while IFS='=' read -r name value; do
    case $name in
    Environment) export_assignments "$value" ;;
    EnvironmentFiles) files+=("${value% (*}") ;;
    WorkingDirectory) cd "/${value#*/}" || : ;;
    ExecStart*)
      if [[ $value == *" path=$program ;"* && ($name == ExecStart || -z $command) ]]; then
        command=${value#*argv\[\]=}
      fi
      ;;
    esac
  done <<<"$properties"
  export_files "${files[@]}"

  read -r -a words <<<"${command%% ; ignore_errors*}"
  for word in "${words[@]:1}"; do
    while [[ $word =~ ^(.*)\$\{?([A-Za-z_][A-Za-z0-9_]*)\}?(.*)$ ]]; do
      name=${BASH_REMATCH[2]}
      value=${!name}
      word=${BASH_REMATCH[1]}${value//\$/}${BASH_REMATCH[3]}
    done
    read -r -a words <<<"$word"
    arguments+=("${words[@]}")
  done
}

export_assignments() { # TEXT: systemctl quotes those that have a space
  local rest=$1 assignment='^ *("([^"]*)"|([^ ]+))(.*)'
  while [[ $rest =~ $assignment ]]; do
    rest=${BASH_REMATCH[4]}
    export "${BASH_REMATCH[2]}${BASH_REMATCH[3]}"
  done
}

export_files() { # PATH...
  local path name value
  for path; do
    [ -r "$path" ] || continue
    while IFS='=' read -r name value || [ -n "$name" ]; do
      if [[ $name =~ ^[A-Za-z_][A-Za-z0-9_]*$ ]]; then
        value=${value#[\"\']}
        export "$name=${value%[\"\']}"
      fi
    done <"$path"
  done
}

# keep_options LETTERS: leaves only these options in arguments, with their values.
keep_options() {
  local word previous='' kept=()
  for word in "${arguments[@]}"; do
    if [[ $word == -["$1"]* || $previous == -["$1"] ]]; then
      kept+=("$word")
    fi
    previous=$word
  done
  arguments=("${kept[@]}")
}

# test_nginx: after the syntax check, nginx -t fails to write its pid file. So it opens no log, and binds no port.
test_nginx() {
  local output status
  keep_options cp
  output=$(run_read_only "$program" -t "${arguments[@]}")
  status=$?
  [[ $output != *'syntax is ok'* ]] || return 0
  print_rejection "$status" "$(sed -En '/\[emerg\]/{s/.*\[emerg\] ([0-9]+#[0-9]+: )?//p;q}' <<<"$output")"
}

test_haproxy() {
  local output status
  output=$(run_read_only "$program" -c "${arguments[@]}")
  status=$?
  [[ $status != 0 && $status != 2 ]] || return 0 # 2: it is valid, and has no listener
  print_rejection "$status" "$(sed -En '/^\[ALERT\]/{s/^[^(]*\([0-9]+\) : (config : )?//p;q}' <<<"$output")"
}

test_apache() {
  local output status directory=${APACHE_CONFDIR:-/etc/apache2}
  [ ! -e /usr/sbin/start_apache2 ] || return 3 # SUSE generates a part of the configuration at each start
  keep_options dfD
  if [[ -r $directory/envvars && $program != */httpd ]]; then # as Debian's apache2ctl, which would create the two directories
    # shellcheck disable=SC1091 # it is on the node
    APACHE_CONFDIR=$directory . "$directory/envvars" >/dev/null
    export APACHE_RUN_DIR=/run APACHE_LOCK_DIR=/run
    # shellcheck disable=SC2206 # it has several
    arguments=(-d "$directory" $APACHE_ARGUMENTS "${arguments[@]}")
    program=${APACHE_HTTPD:-apache2}
  fi

  output=$(run_read_only "$program" -t "${arguments[@]}")
  status=$?
  ((status)) || return 0
  if [[ $output =~ AH02291:[^\']*\'([^\']+) && -d ${BASH_REMATCH[1]} ]]; then
    return 125 # the log directory is missing only from the copy of /var/log
  fi
  print_rejection "$status" "$(sed -En '/AH00558|AH00557|AH00112|:warn\]/d; /:$/N; s/\n/ /; p; q' <<<"$output")"
}

# print_rejection STATUS ERROR: only the first error leaves the node, because the lines after it may quote a password.
print_rejection() {
  (($1 == 1)) || return "$1"
  [ -n "$2" ] || return 125
  printf '%s\n' "${2:0:300}"
  return 1
}

# run_read_only COMMAND...: prints all its output. An unmount on the node still reaches it, so it keeps no disk busy.
run_read_only() {
  local code
  # shellcheck disable=SC2016 # the inner shell expands it
  code=$(declare -f protect_file_systems)$'\n''protect_file_systems 2>/dev/null || exit 125; exec "$@" 2>&1'
  limited unshare --mount --propagation slave bash -c "$code" bash "$@"
}

# protect_file_systems: /var/log becomes an empty copy in memory, since modules such as ModSecurity open their logs early.
protect_file_systems() {
  local mounts point type options
  mounts=$(</proc/self/mounts)
  while read -r _ point type options _; do
    [[ $options == rw* && ! $point =~ ^/var/lib/(docker|containers|kubelet)/ ]] || continue
    if [[ $point == / || $type =~ ^(ext[234]|xfs|btrfs|zfs|f2fs|gfs2|ocfs2|tmpfs|overlay)$ ]]; then
      mount -n -o remount,bind,ro "$point"
    fi
  done <<<"$mounts"
  [[ ! -w /run && ! -w /var/lib && ! -w /etc ]] || return

  (
    cd /var/log || exit
    mount -n -t tmpfs -o size=1m tmpfs /var/log || exit
    find . -xdev -maxdepth 4 -type d -printf '/var/log/%P\0' | xargs -0 mkdir -p || exit
    find . -xdev -maxdepth 4 -type l -xtype d -print0 | xargs -0 -r cp -P --parents -t /var/log
  )
}
