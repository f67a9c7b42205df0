# What an invitation leaves on members, and how that ends. The arguments are a function and what it takes.
umask 077
export LC_ALL=C
invited=/var/lib/clusterctl/invite

keys_file() { # root's authorized_keys
  local file
  file=$(sshd_settings | sed -n 's/^authorizedkeysfile \([^ ]*\).*/\1/p')
  file=${file//%h/$HOME} file=${file//%u/root}
  [[ $file = /* ]] || file=$HOME/$file
  readlink -m "$file"
}
sshd_settings() { # with the keywords in lower case, as before OpenSSH 10.4
  local settings keyword value
  settings=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1) || return
  while read -r keyword value; do
    printf '%s %s\n' "${keyword,,}" "$value"
  done <<<"$settings"
}

login() { # how others log in to root here: the port, then the public host keys
  local settings file
  HOME=~root
  settings=$(sshd_settings) || return
  if grep -qE '^(permitrootlogin (no|forced-commands-only)|pubkeyauthentication no)$' <<<"$settings"; then
    echo "its sshd does not let root log in with a key (PermitRootLogin, PubkeyAuthentication)" >&2
    return 1
  fi
  sed -n 's/^port //p' <<<"$settings" | head -n 1
  sed -n 's/^hostkey //p' <<<"$settings" | while read -r file; do cat "$file.pub"; done
}

begin() { # ID UNTIL: makes a folder, and has it and all else removed at a time, in seconds since 1970
  local dir=$invited/$1 unit=clusterctl-invite-$1 file
  HOME=~root
  file=$(keys_file) && mkdir -p "$dir" "${file%/*}" || return
  cat >"$dir/end" <<END
#!/bin/sh
# Removes all that invitation $1 has left on this machine.
umask 077
keys='$file'
exec 9<"\${keys%/*}" && flock 9 || exit # other invitations may end at the same time
[ ! -e "\$keys" ] || { cp -p "\$keys" "\$keys.new" && { grep -v ' clusterctl-invite-$1\$' "\$keys" >"\$keys.new" || [ \$? = 1 ]; } && mv -f "\$keys.new" "\$keys"; } || exit
exec 9<&-
systemctl stop $unit.timer
rm -rf $dir /etc/systemd/system/$unit.* /etc/systemd/system/timers.target.wants/$unit.timer /var/lib/systemd/timers/stamp-$unit.timer
rmdir $invited 2>/dev/null
systemctl daemon-reload
END
  cat >"/etc/systemd/system/$unit.service" <<END
[Unit]
Description=End an invitation of clusterctl
[Service]
Type=oneshot
ExecStart=/bin/sh $dir/end
END
  cat >"/etc/systemd/system/$unit.timer" <<END
[Unit]
Description=End an invitation of clusterctl in time
[Timer]
OnCalendar=$(date -u -d "@$2" '+%F %T UTC')
AccuracySec=1s
Persistent=yes
[Install]
WantedBy=timers.target
END
  chmod 644 /etc/systemd/system/$unit.* && systemctl enable -q --now "$unit.timer"
}

admit() { # ID UNTIL LINE: lets a key in; @UNTIL@ in the line becomes that time
  local file
  [[ -e $invited/$1/end ]] || begin "$1" "$2" || return
  HOME=~root
  file=$(keys_file) && exec 9<"${file%/*}" && flock 9 || return
  [[ ! -s $file || -z $(tail -c 1 "$file") ]] || echo >>"$file"
  printf '%s clusterctl-invite-%s\n' "${3//@UNTIL@/$(date -d "@$2" +%Y%m%d%H%M%S)}" "$1" >>"$file"
}

keep() { cat >"$invited/$1/$2"; } # ID FILE

keep_program() { # ID PLATFORM SIZE: so many bytes of a gzipped clusterctl, and what uname -sm says where it runs
  local here
  here=$(uname -sm)
  if [[ $here != "$2" ]]; then
    echo "it is $here, and this clusterctl is for $2"
  elif head -c "$3" | gzip -dc >"$invited/$1/clusterctl" && chmod 700 "$invited/$1/clusterctl"; then
    echo kept
  fi
}

try() { # ID: what the host sees with its key
  "$invited/$1/clusterctl" -F "$invited/$1/ssh_config" --connect-timeout 5s status -o json
  [[ $? != 12[67] ]] # then it cannot be run here
}

list() { cat "$invited"/*/invitation* 2>/dev/null; true; } # also one that is in use

end() { # ID
  [[ ! -e $invited/$1/end ]] || sh "$invited/$1/end"
}

"$@"
