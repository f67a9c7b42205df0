# Tries the SSH logins from this node of Proxmox VE to others, and reads what could make them fail.

# try_login NAME=ADDRESS: logs in with the options of Proxmox VE (SSHInfo.pm), whose daemons have no agent. It records what
# the login prints or, if it fails, the last line of its errors.
try_login() {
  local name=${1%%=*} address=${1#*=} seconds=$((2 * ${tool_limit:-5})) separator=$'\036' answer status errors
  local known_hosts=/etc/pve/nodes/$name/ssh_known_hosts
  local options=(-e none -o BatchMode=yes -o "HostKeyAlias=$name" -o "ConnectTimeout=$seconds" -o UpdateHostKeys=no)
  if [ -f "$known_hosts" ]; then
    options+=(-o "UserKnownHostsFile=$known_hosts" -o GlobalKnownHostsFile=none)
  fi
  answer=$(
    unset SSH_AUTH_SOCK
    exec 3>&1
    errors=$(timeout -k 1 $((2 * seconds)) ssh "${options[@]}" "root@$address" true 2>&1 >&3 3>&- </dev/null)
    status=$?
    printf '%s' "$separator${errors##*$'\n'}"
    exit "$status"
  )
  status=$?
  if [ "$status" = 0 ]; then
    put "login:$1" 0 "${answer%"$separator"*}"
  else
    put "login:$1" "$status" "${answer##*"$separator"}"
  fi
}

# try_logins NAME=ADDRESS...: only four at a time, because sshd drops connections if more than ten are logging in.
try_logins() {
  local fd fds target deadline=$((SECONDS + 60))
  while [[ $# -gt 0 && $SECONDS -lt $deadline ]]; do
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
  for target; do
    put "login:$target" 1 'skipped because other logins timed out'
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

list_sshd_ports() {
  timeout "${tool_limit:-5}" sshd -T -C "user=root,host=$HOSTNAME,addr=127.0.0.1" |
    sed -n 's/^listenaddress [^ ]*:\([0-9][0-9]*\).*/\1/Ip' # OpenSSH 10.5 prints ListenAddress
}

look_at_sshd() {
  run ssh-ports list_sshd_ports
  run ssh-address timeout "${tool_limit:-5}" getent ahosts "$HOSTNAME"
}

print_dialled_port() { # ADDRESS
  timeout "${tool_limit:-5}" ssh -G "root@$1" | sed -n 's/^port //p'
}

# look_at_dialled_ports ADDRESS...: reads root's ssh_config, without connecting.
look_at_dialled_ports() {
  local address
  for address; do
    run "dialled:$address" print_dialled_port "$address"
  done
}

# look_at_logins NAME=ADDRESS...
look_at_logins() {
  [ $# -gt 0 ] || return 0
  run ssh-faults list_ssh_faults
  run ssh-ports list_sshd_ports
  try_logins "$@"
}
