# Reads the logs of a node for the command events. It follows sections.sh; call.sh calls one of its functions.
# SINCE and UNTIL are seconds since 1970 on the node's clock. TEXTS and FLOODS have one fixed string on each line.

# select_lines LIMIT TEXTS FLOODS: prints the last lines that contain one of TEXTS. A text of FLOODS is logged again and
# again. Of its lines, five in ten seconds are printed, and after the first 500 only one in a minute or in 100 seconds.
select_lines() {
  local limit=$1 texts=$2 floods=$3
  # shellcheck disable=SC2016 # awk expands it
  local thin_out='
    BEGIN { count = split(ENVIRON["floods"], flood, "\n") }
    {
      for (i = 1; i <= count; i++) {
        if (!index($0, flood[i])) continue
        is_long = printed[i] >= 500
        width = 9 - is_long
        if (match(substr($0, 1, 20), /[0-9]:[0-9][0-9]:[0-9]/)) width = RSTART + RLENGTH - 1 - is_long
        if (substr($0, 1, width) != window[i]) in_window[i] = 0
        window[i] = substr($0, 1, width)
        if (++in_window[i] > (is_long ? 1 : 5)) next
        printed[i]++
      }
      print substr($0, 1, 1200)
    }'
  grep -aF -- "$texts" | floods=$floods awk "$thin_out" | tail -n "$limit"
}

journal() {
  journalctl -q --no-pager -o short-unix "$@" 2>/dev/null </dev/null
}

# put_boots SINCE: records the times of the first and the last line of each boot, the newest first. The lines of
# systemd show whether this user may read the system's journal.
put_boots() {
  local since=$1 boots='' offset first last
  if [ "$EUID" != 0 ] && [ -z "$(journal -n 1 _PID=1)" ]; then
    return
  fi
  for ((offset = 0; offset > -100; offset--)); do
    read -r first _ < <(journal -b "$offset") || break
    [[ $first == [0-9]*.* ]] || break
    last=$first
    if ((offset < 0)); then
      read -r last _ < <(journal -b "$offset" -n 1)
    fi
    boots+="$first $last"$'\n'
    ((${first%.*} >= since)) || break
  done
  put boots 0 "$boots"
  if [ -z "$boots" ]; then
    run_tool journalctl journalctl -q -n 0
  fi
}

# put_operations SINCE: records when each operation of clusterctl began and last made progress, how its entry begins,
# and its last note. It also records the ids and names in earlier files, by which removed nodes are known.
put_operations() {
  local since=$1 log entry head count=0 confs=(/etc/corosync/corosync.conf.bak)
  # shellcheck disable=SC2016 # awk expands it
  local ids_and_names='
    $1 == "nodeid:" { id = $2 }
    $1 == "name:" || $1 == "ring0_addr:" && name == "" { name = $2 }
    /[{}]/ { if (id != "" && name != "" && !seen[id]++) print id, name; id = name = "" }'
  while read -r log; do
    entry=${log%/log}
    head=''
    IFS= read -r -N 2000 head <"$entry/op.json"
    put "op:$((count++))" 0 "$(stat -c %.3Y "$entry/op.json" "$log" && tail -n 1 "$log")"$'\n'"$head"
    confs+=("$entry/before/etc/corosync/corosync.conf")
  done 2>/dev/null < <(find /var/lib/clusterctl/{done,op} -maxdepth 2 -name log -newermt "@$since" 2>/dev/null)
  put names 0 "$(cat "${confs[@]}" 2>/dev/null | awk "$ids_and_names")"
}

# check_filters: fails if a tool that selects lines or finds files does not work. Its empty output would mean "no events".
check_filters() {
  [ "$(echo test | select_lines 1 test '' | sort | cat)" = test ] && find / -maxdepth 0 >/dev/null && stat / >/dev/null
}

# read_journal SINCE UNTIL LIMIT TEXTS FLOODS MATCH...
read_journal() {
  local since=$1 until=$2 limit=$3 texts=$4 floods=$5 lines
  shift 5
  check_filters || exit
  put_boots "$since"
  put persistent 0 "$(compgen -G '/var/log/journal/*/system.journal')"
  lines=$(
    journal --since "@$since" --until "@$until" "$@" | select_lines "$limit" "$texts" "$floods"
    exit "${PIPESTATUS[0]}"
  ) || put journal-failed 0 $?
  put journal 0 "$lines"
  put_operations "$since"
  put end 0 ''
}

print_log_file() {
  case $1 in
  *.gz) gzip -dc -- "$1" ;;
  *.xz) xz -dc -- "$1" ;;
  *.bz2) bzip2 -dc -- "$1" ;;
  *.zst) zstd -dc -- "$1" ;;
  *) cat -- "$1" ;;
  esac
}

# select_boots: prints the lines with which the kernel boots, and the times and hosts of the lines before each. Services may
# have logged some of those in the new boot.
select_boots() {
  # shellcheck disable=SC2016 # awk expands it
  local shorten='
    / kernel: .*Linux version / { print substr($0, 1, 200); next }
    { print $1, $2, ($1 ~ /^[0-9]/ ? "" : $3 " " $4), "-:" }'
  tr -d '\000' | grep -a -B 500 --no-group-separator ' kernel: .*Linux version [0-9]' | awk "$shorten" | uniq | tail -n 20000
}

# put_log_file SINCE LIMIT TEXTS FLOODS PATH: records a log file and its rotated copies, the newest first. It counts
# the records in the variable records. The first line of a record has the time of the last change, how many more lines may be
# sent, and PATH. The first line of the file and the selected lines follow, and then an empty line and the boots.
put_log_file() {
  local since=$1 limit=$2 texts=$3 floods=$4 path=$5 changed copy first lines boots
  while ((limit > 0)) && read -r changed copy; do
    [ -r "$copy" ] || continue
    first=$(print_log_file "$copy" | head -n 1 | head -c 200)
    lines='' boots=''
    if ((changed >= since)); then
      lines=$(print_log_file "$copy" | select_lines "$limit" "$texts" "$floods")
      [[ $path == */messages || $path == */syslog ]] && boots=$(print_log_file "$copy" | select_boots)
    fi
    limit=$((limit - $(grep -c . <<<"$lines")))
    [[ $lines == "$first"* ]] || lines=$first$'\n'$lines
    put "file:$((records++))" 0 "$changed $limit $path"$'\n'"$lines"$'\n\n'"$boots"
    ((changed >= since)) || break
  done 2>/dev/null < <(stat -Lc '%Y %n' -- "$path" "$path".* "$path"-* 2>/dev/null | sort -srn -k 1,1)
}

# read_log_files SINCE LIMIT TEXTS FLOODS PATH...
read_log_files() {
  local since=$1 limit=$2 texts=$3 floods=$4 path records=0
  shift 4
  for path; do
    put_log_file "$since" "$limit" "$texts" "$floods" "$path"
  done
  run zone base64 /etc/localtime
  run offset date +%z
  put end 0 ''
}
