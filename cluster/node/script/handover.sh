# Reads what a new node takes over from the members. The first argument names an entry point (look_at_member,
# look_at_new_node or put_packages). A record is left out if there is no such thing.

# put_content NAME PATH: records a file in base64, because a key has NUL bytes. It ends the script if that fails.
put_content() {
  local content
  [ -f "$2" ] || return 0
  content=$(exec base64 <"$2") || exit
  put "$1" 0 "$content"
}

# put_if_exists NAME PATTERN: the caller's shell expands the pattern.
put_if_exists() {
  if [ -e "$2" ]; then
    put "$1" 0 ''
  fi
}

put_uidgid_files() {
  local path name
  for path in /etc/corosync/uidgid.d/*; do
    name=${path##*/}
    if [[ $name != *[!A-Za-z0-9_.@+-]* ]]; then
      put_content "uidgid:$name" "$path"
    elif [ -f "$path" ]; then
      put unusual 0 "$path"
    fi
  done
}

put_sbd_drop_ins() { # their paths, in base64
  local paths=(/etc/systemd/system/sbd.service.d/*.conf)
  if [ -e "${paths[0]}" ]; then
    put dropins 0 "$(printf '%s\n' "${paths[@]}" | base64)"
  fi
}

# put_disk NAME PATH: records the header of an sbd disk, which has its UUID.
put_disk() {
  if [ -b "$2" ]; then
    put "$1" 0 "$(timeout "${tool_limit:-5}" head -c 64 "$2" 2>/dev/null | base64)"
  fi
}

# put_questions KIND:NAME...: records under its position each watchdog, disk, user and group that exists.
put_questions() {
  local question name position=0
  for question; do
    name=${question#*:}
    case $question in
    watchdog:*) [ ! -c "$name" ] || put "answer:$position" 0 '' ;;
    disk:*) put_disk "answer:$position" "$name" ;;
    uid:*) ! getent passwd -- "$name" >/dev/null || put "answer:$position" 0 '' ;;
    gid:*) ! getent group -- "$name" >/dev/null || put "answer:$position" 0 '' ;;
    esac
    position=$((position + 1))
  done
}

look_at_member() { # KIND:NAME...
  put_content key /etc/pacemaker/authkey
  if [ -e /etc/default/sbd ]; then
    put_content sbd /etc/default/sbd
  else
    put_content sbd /etc/sysconfig/sbd
  fi
  put_uidgid_files
  put_if_exists pcs /var/lib/pcsd/known-hosts
  put_if_exists booth /etc/booth/*.conf
  put_sbd_drop_ins
  put_questions "$@"
}

look_at_new_node() { # KIND:NAME...
  put_if_exists debian /etc/debian_version
  put_uidgid_files
  put_sbd_drop_ins
  put_questions "$@"
}

list_debian_packages() {
  set -o pipefail
  # shellcheck disable=SC2016 # dpkg-query expands them
  dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p'
}

put_packages() { # the names of all installed packages
  if [ -e /etc/debian_version ]; then
    run packages list_debian_packages
  else
    run packages timeout 60 rpm -qa --qf '%{NAME}\n'
  fi
}
