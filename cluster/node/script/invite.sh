# Installs an invitation on a member, and removes it. The arguments name a function and what it takes.
umask 077
export LC_ALL=C
invitations=/var/lib/clusterctl/invite

# sshd_settings: prints the settings for root, with the keywords in lower case as before OpenSSH 10.4.
sshd_settings() {
  local settings keyword value
  settings=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1) || return
  while read -r keyword value; do
    printf '%s %s\n' "${keyword,,}" "$value"
  done <<<"$settings"
}

# keys_file: prints the path of root's authorized_keys.
keys_file() {
  local path
  path=$(sshd_settings | sed -n 's/^authorizedkeysfile \([^ ]*\).*/\1/p')
  path=${path//%h/$HOME}
  path=${path//%u/root}
  [[ $path == /* ]] || path=$HOME/$path
  readlink -m "$path"
}

# login: prints how others log in as root here: the port, the public host keys, and lines NAME=VALUE that limit the
# algorithms.
login() {
  local settings
  HOME=~root
  settings=$(sshd_settings) || return
  if grep -qE '^(permitrootlogin (no|forced-commands-only)|pubkeyauthentication no)$' <<<"$settings"; then
    echo "sshd does not allow root to log in with a key (see PermitRootLogin and PubkeyAuthentication)" >&2
    return 1
  fi
  sed -n '/^port /{s///p;q}' <<<"$settings" || return
  sed -n 's/^hostkey //p' <<<"$settings" | public_host_keys
  sed -nE 's/^hostkeyalgorithms /host=/p; s/^pubkeyaccepted(algorithms|keytypes) /user=/p' <<<"$settings"
  if grep -qsx 1 /proc/sys/crypto/fips_enabled; then
    echo fips=1
  fi
}

# public_host_keys: prints the public key for each path on standard input. sshd -T also lists keys that do not exist.
# A public key without a private one is either left over or served by an agent, so it is the last resort.
public_host_keys() {
  local path key keys='' without_private=''
  while read -r path; do
    if [[ $path != *.pub && -e $path ]]; then
      key=$(ssh-keygen -y -P '' -f "$path" </dev/null || cat "$path.pub") || continue
      keys+=$key$'\n'
    else
      key=$(cat "${path%.pub}.pub") || continue
      without_private+=$key$'\n'
    fi
  done 2>/dev/null
  printf %s "${keys:-$without_private}"
}

# write_end_script ID AUTHORIZED-KEYS
write_end_script() {
  local id=$1 keys=$2 unit=clusterctl-invite-$1
  cat >"$invitations/$id/end" <<END
#!/bin/sh
# Removes all that invitation $id has left on this machine.
umask 077
keys='$keys'
exec 9<"\${keys%/*}" || exit
flock 9 || exit # other invitations may end at the same time
if [ -e "\$keys" ]; then
  cp -p "\$keys" "\$keys.new" || exit
  grep -v ' clusterctl-invite-$id\$' "\$keys" >"\$keys.new" || [ \$? = 1 ] || exit
  mv -f "\$keys.new" "\$keys" || exit
fi
exec 9<&-
systemctl stop $unit.timer
rm -rf $invitations/$id /etc/systemd/system/$unit.* \\
  /etc/systemd/system/timers.target.wants/$unit.timer /var/lib/systemd/timers/stamp-$unit.timer
rmdir $invitations 2>/dev/null
systemctl daemon-reload
END
}

# start_timer ID EXPIRY: makes systemd run the end script at that time.
start_timer() {
  local id=$1 expiry=$2 unit=clusterctl-invite-$1
  cat >"/etc/systemd/system/$unit.service" <<END
[Unit]
Description=End an invitation of clusterctl
[Service]
Type=oneshot
ExecStart=/bin/sh $invitations/$id/end
END
  cat >"/etc/systemd/system/$unit.timer" <<END
[Unit]
Description=End an invitation of clusterctl in time
[Timer]
OnCalendar=$(date -u -d "@$expiry" '+%F %T UTC')
AccuracySec=1s
Persistent=yes
[Install]
WantedBy=timers.target
END
  chmod 644 "/etc/systemd/system/$unit".* || return
  systemctl enable -q --now "$unit.timer"
}

# begin ID EXPIRY: creates the directory of an invitation. Everything is removed at the expiry, in seconds since 1970.
begin() {
  local id=$1 expiry=$2 keys
  HOME=~root
  keys=$(keys_file) || return
  mkdir -p "$invitations/$id" "${keys%/*}" || return
  write_end_script "$id" "$keys"
  start_timer "$id" "$expiry"
}

# admit ID EXPIRY LINE: adds a line to authorized_keys. @UNTIL@ in the line becomes the expiry.
admit() {
  local id=$1 expiry=$2 line=$3 keys
  if [[ ! -e $invitations/$id/end ]]; then
    begin "$id" "$expiry" || return
  fi
  HOME=~root
  keys=$(keys_file) || return
  exec 9<"${keys%/*}" || return
  flock 9 || return
  if [[ -s $keys && -n $(tail -c 1 "$keys") ]]; then # the last line has no newline
    echo >>"$keys"
  fi
  line=${line//@UNTIL@/$(date -d "@$expiry" +%Y%m%d%H%M%S)}
  printf '%s clusterctl-invite-%s\n' "$line" "$id" >>"$keys"
}

# keep ID NAME: stores standard input as a file of the invitation.
keep() {
  cat >"$invitations/$1/$2"
}

# extend ID SSH-CONFIG KNOWN-HOSTS: adds a member to the host's files, and prints the host's public key. It prints
# nothing if the invitation has just ended.
extend() {
  cd "$invitations/$1" 2>/dev/null || return 0
  printf %s "$3" >>known_hosts && printf %s "$2" >>ssh_config && ssh-keygen -y -f key
}

# keep_program ID SIZE: stores a gzipped clusterctl of that size.
keep_program() {
  local program=$invitations/$1/clusterctl size=$2
  if head -c "$size" | gzip -dc >"$program" && chmod 700 "$program"; then
    echo kept
  fi
}

# try ID: prints the status that the host sees with its key. It fails only if clusterctl cannot be executed here.
try() {
  local dir=$invitations/$1
  "$dir/clusterctl" -F "$dir/ssh_config" --connect-timeout 5s status -o json
  [[ $? != 12[67] ]]
}

# list: prints all invitations, including one that is in use.
list() {
  cat "$invitations"/*/invitation* 2>/dev/null
  return 0
}

# end ID
end() {
  if [[ -e $invitations/$1/end ]]; then
    sh "$invitations/$1/end"
  fi
}

"$@"
