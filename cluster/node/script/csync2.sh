# Reads the configuration of csync2, with which crmsh copies the cluster's files. It starts no process.

# put_csync2_file PATH DEPTH: records a file and those that it includes. Files outside /etc are skipped, because they may
# be on a mount that hangs.
put_csync2_file() {
  local path=$1 depth=$2 line include='(^|[[:space:];{}])config[[:space:]]+([^[:space:];]+)(.*)'
  [[ $path == /etc/* && $path != *[[:space:]]* && -f $path && $depth -le 10 ]] || return 0
  [[ $csync2_seen != *" $path "* ]] || return 0
  csync2_seen+=" $path "

  file "csync2:$path" "$path"
  if [[ -L $path || ! -w $path ]]; then
    put "csync2-fixed:$path" 0 ''
  fi

  while IFS= read -r line || [ -n "$line" ]; do
    line=${line%%#*}
    while [[ $line == *config[[:space:]]* && $line =~ $include ]]; do
      line=${BASH_REMATCH[3]}
      put_csync2_file "${BASH_REMATCH[2]}" $((depth + 1))
    done
  done 2>/dev/null <"$path"
}

put_csync2() {
  local path csync2_seen=''
  for path in /etc/{,csync2/}csync2{,_*}.cfg; do
    # A link from one of the two directories to the other is the same configuration.
    if [[ -L $path && /etc/${path##*/} -ef /etc/csync2/${path##*/} ]]; then
      [[ -L /etc/${path##*/} && -L /etc/csync2/${path##*/} ]] || continue
    fi
    put_csync2_file "$path" 0
  done
}

put_csync2
