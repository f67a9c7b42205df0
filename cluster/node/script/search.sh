# Searches a node for names or addresses. The first argument names an entry point.

# read_cib: a node without Pacemaker has an empty one.
read_cib() {
  local saved=/var/lib/pacemaker/cib/cib.xml
  if active pacemaker; then
    put live 0 ''
    run cib timeout $((6 * ${tool_limit:-5})) cibadmin --query --scope configuration
  elif [ -e "$saved" ]; then
    file cib "$saved"
  else
    put cib 0 '<configuration/>'
  fi
}

# search_files PATTERN SOURCE...: a source is a path or a unit that a resource names. The section "source:N" has the
# files of the one with that index. All of it has one time limit, because even a test for a file may hang on NFS.
search_files() {
  local output status
  tr a a </dev/null || exit # below, its error would be lost
  output=$(timeout -k 2 $((6 * ${tool_limit:-5})) bash -c "$(declare -f); search_all \"\$@\"" bash "$@" 2>/dev/null </dev/null)
  status=$?
  if [ "$status" = 0 ]; then
    printf '%s\n' "$output"
  else
    put lines "$status" ''
  fi
}

search_all() {
  local pattern=$1 source index=0 files path paths=(/etc/)
  shift
  set -o pipefail
  for source; do
    files=$(list_source "$source") || return
    put "source:$((index++))" 0 "$files"
    while IFS= read -r path; do
      [ ! -f "$path" ] || paths+=("$path")
    done <<<"$files"
  done
  for path in /var/lib/{linstor.d,glusterd/peers,iscsi,pcsd/known-hosts} /var/spool/cron /root/.ssh/authorized_keys \
    "$(getent passwd "${SUDO_USER:-root}" | cut -d: -f6)/.ssh/authorized_keys"; do
    [ ! -e "$path" ] || paths+=("$path")
  done
  while IFS= read -r -d '' path; do
    [ ! -e "$path" ] || paths+=("$path")
  done < <(list_outward_links)
  run lines twice grep_lines "$pattern" "${paths[@]}"
  put searched 0 yes # the caller would drop the last newline of an empty record
}

# twice COMMAND...: grep fails if a file vanishes, as the temporary ones in /etc/pve do.
twice() {
  local output status
  for _ in 1 2; do
    output=$("$@")
    status=$?
    [ "$status" = 2 ] || break
  done
  printf '%s\n' "$output"
  return "$status"
}

# list_outward_links: prints the symbolic links that lead from /etc to the admin's own files, since grep follows none.
list_outward_links() {
  find /etc/ -name alternatives -prune -o -type l -lname '/*' ! -lname '/etc/*' ! -lname '/lib*' ! -lname '/*bin/*' ! -lname '/proc/*' \
    ! -lname '/dev/*' ! -lname '*/run/*' ! -lname '/var/lib/*' ! -lname '/var/log/*' \
    \( ! -lname '/usr/*' -o -lname '/usr/local/*' \) -print0
}

# grep_lines PATTERN PATH...: prints the file, a tab, the line's number, a colon and the line; and what grep complains of.
grep_lines() {
  grep -rIHniZE --line-buffered --devices=skip --exclude-dir=.git -e "$1" -- "${@:2}" 2>&1 | tr '\0' '\t' | head -c 16000000
}

# list_source PATH|UNIT: prints its files, and those that they include. Of a directory, which may hold any amount of
# data, only configuration files count.
list_source() {
  local path unit
  if [[ $1 != /* ]]; then
    unit=$(systemctl show -p FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart,ExecStartPre -- "$1") || return
    paths_in <<<"$unit"
  elif [ -d "$1" ]; then
    printf '%s\n' "$1"/{,conf/,conf.d/}*.{conf,cnf,cfg,ini,pcmk,properties,toml,yaml,yml}
  else
    printf '%s\n' "$1"
  fi | while IFS= read -r path; do
    [[ -f $path && $path != /proc/* && $path != /sys/* && $path != /var/log/* && $path != *.log ]] || continue
    printf '%s\n' "$path"
    list_includes "$path"
  done
}

# list_includes FILE: an include may be relative, and may be a directory or a pattern. Copies in there do not count.
list_includes() {
  local keyword rest target targets
  while read -r keyword rest; do
    read -ra targets <<<"${rest%%#*}"
    for target in "${targets[@]}"; do
      [[ $target == /* ]] || target=${1%/*}/$target
      [[ ! -d $target || ${keyword,,} != *include* ]] || target=${target%/}/'*'
      compgen -G "$target" | grep -vE '^/(proc|sys|var/log)/|(~|\.(log|bak|old|orig|save|dpkg-\w+|ucf-\w+|rpm\w+))$' || true
    done
  done < <(head -c 1000000 "$1" | grep -IiE '^\s*(!?include\w*|source|\.)[[:blank:]=]' | tr "=;\"'\r" ' ')
}

paths_in() {
  grep -oE "(^|[ =\"'])/[^ ;\"'*]+" | sed 's|^[^/]||' || true
}
