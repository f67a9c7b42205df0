# Tries the SSH logins from this node of Proxmox VE to others, and reads what could make them fail.

# try_login NAME=ADDRESS: logs in with the options of Proxmox VE (SSHInfo.pm). Its daemons have no agent.
try_login() {
  local name=${1%%=*} address=${1#*=} seconds=$((2 * ${tool_limit:-5}))
  local known_hosts=/etc/pve/nodes/$name/ssh_known_hosts tool_limit=$((2 * seconds))
  local options=(-e none -o BatchMode=yes -o "HostKeyAlias=$name" -o "ConnectTimeout=$seconds" -o UpdateHostKeys=no)
  if [ -f "$known_hosts" ]; then
    options+=(-o "UserKnownHostsFile=$known_hosts" -o GlobalKnownHostsFile=none)
  fi
  run_tool "login:$1" env -u SSH_AUTH_SOCK ssh "${options[@]}" "root@$address" true
}

# try_logins NAME=ADDRESS...: only four at a time, because sshd drops connections if more than ten are logging in.
try_logins() {
  local fd fds
  while [ $# -gt 0 ]; do
    fds=()
    while [[ $# -gt 0 && ${#fds[@]} -lt 4 ]]; do
      exec {fd}< <(try_login "$1")
      fds+=("$fd")
      shift
    done
    for fd in "${fds[@]}"; do
      cat <&"$fd"
      exec {fd}<&-
    done
  done
}

is_key_listed() { # PUBLIC-KEY-FILE LIST
  local key
  read -r _ key _ <"$1"
  [ -n "$key" ] && grep -qF "$key" "$2"
}

list_ssh_faults() {
  local known_hosts=/etc/pve/local/ssh_known_hosts
  [ -e "$known_hosts" ] || known_hosts=/etc/pve/priv/known_hosts # before Proxmox VE 8.2
  if [ ! -s /etc/ssh/ssh_host_rsa_key.pub ]; then
    echo no-rsa-host-key
  elif ! is_key_listed /etc/ssh/ssh_host_rsa_key.pub "$known_hosts"; then
    echo host-key-unlisted
  fi
  is_key_listed /root/.ssh/id_rsa.pub /etc/pve/priv/authorized_keys || echo root-key-unlisted
  [ /root/.ssh/authorized_keys -ef /etc/pve/priv/authorized_keys ] || echo keys-unlinked
  ! refuses_root_login || echo root-refused
}

# look_at_logins NAME=ADDRESS...
look_at_logins() {
  [ $# -gt 0 ] || return 0
  run ssh-faults list_ssh_faults
  try_logins "$@"
}
