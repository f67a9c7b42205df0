# The Ops for Pacemaker.

op_forget() {
  local output pause=0 deadline=$((SECONDS + 30))
  until try_to_forget output; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "failed to remove $name from Pacemaker (crm_node --force -R $name): ${output##*$'\n'}"
      return
    fi
    sleep "$pause"
    pause=0.5 # a second try usually succeeds at once
  done
}

# try_to_forget VARIABLE: if the node $name with the id $n is still known, this fails and sets the variable to the
# output of the last tool. It looks afterwards, because crm_node reports success even if a daemon missed the message.
try_to_forget() {
  local answer
  answer=$(remove_from_pacemaker 2>&1) &&
    answer=$(timeout 10 crm_node -l 2>&1) &&
    [[ $'\n'$answer != *$'\n'"$n "* ]] &&
    answer=$(timeout 10 cibadmin -Q -o nodes 2>&1) &&
    [[ $answer != *"<node id=\"$n\""* ]] &&
    return
  printf -v "$1" %s "$answer"
  return 1
}

remove_from_pacemaker() { # by name and by node id, because pacemaker may know the node by another name
  timeout 10 crm_node --force -R "$name" || return
  timeout 10 crm_node --force -R "$n"
}

op_online() { # waits until pacemaker has joined the others, if its tools are installed to show that
  command -v cibadmin >/dev/null || return 0
  while_connected await_pacemaker_joined
}

await_pacemaker_joined() {
  local id log deadline=$((SECONDS + 60))
  id=$(corosync-cmapctl -g runtime.votequorum.this_node_id)
  id=${id##* }
  until timeout 5 cibadmin -Q --xpath "//node_state[@id='$id'][@join='member']" >/dev/null 2>&1; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      log=$(journalctl -q -o cat --no-pager -n 12 -u pacemaker)
      fail "timed out after 60s waiting for Pacemaker to join the cluster; last log lines:"$'\n'"$log"
      return
    fi
    sleep 0.2
  done
}

op_idle() { # clusterctl has waited before it sent this step, so only the note in the journal is left to do
  return 0
}

# op_standby: PCMK_node_start_state makes a Pacemaker that joins put its node into standby, or take it out. This sets
# standby to $name then. Without that setting, only the admin can have changed it.
op_standby() {
  local pid node
  pid=$(systemctl show -p MainPID --value pacemaker)
  grep -qzixE 'PCMK_node_start_state=(standby|online)' "/proc/$pid/environ" 2>/dev/null || return 0
  node=$(timeout 20 crm_node --name) || return
  timeout 20 crm_attribute --type nodes --node "$node" --name standby --update "$name"
}

# op_presetstandby: sets standby to $name for the node with the id $n. The DC lists a node as soon as it is a corosync
# member. This waits for that entry, because Pacemaker would fence a node that is listed before the DC has seen it.
op_presetstandby() {
  local entry path="/cib/configuration/nodes/node[@id='$n']" deadline=$((SECONDS + 30))
  if [ "$name" = off ]; then # this succeeds if the node has been removed
    timeout 30 cibadmin --delete --xpath "$path//nvpair[@name='standby']"
    return
  fi
  until entry=$(timeout 10 cibadmin --query --no-children --xpath "$path" 2>&1) && [[ $entry =~ \ uname=\"([^\"]+)\" ]]; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "timed out after 30s waiting for Pacemaker to list node id $n: ${entry##*$'\n'}"
      return
    fi
    sleep 0.2
  done
  timeout 20 crm_attribute --type nodes --node "${BASH_REMATCH[1]}" --name standby --update on
}

# op_maintain: the id of the property tells that it was not set before, so that it is removed again.
op_maintain() {
  local value id=clusterctl-maintenance-mode
  # This comes before the value is read: in a rollback, another node may delete the property at the same time.
  if [ "$name" = off ] && timeout 30 cibadmin --query --xpath "//nvpair[@id='$id']" >/dev/null 2>&1; then
    maintenance_mode --delete >/dev/null
    return
  fi
  value=$(maintenance_mode --query --quiet --default=unset) || return
  if [ "$name:$value" = on:unset ]; then
    maintenance_mode --id="$id" --update=true
  elif [ "$name" = on ]; then
    maintenance_mode --update=true
  elif [ "$value" != unset ]; then
    maintenance_mode --update=false
  fi
}

maintenance_mode() { # OPTION... of crm_attribute
  timeout 30 crm_attribute --type=crm_config --name=maintenance-mode "$@"
}

# op_deadtime: Pacemaker reads dc-deadtime before it begins to wait for a DC, so the setting has to be in the first CIB.
# An admin may have changed the value since, and then it stays.
op_deadtime() {
  local id=clusterctl-dc-deadtime value=5s cib=/var/lib/pacemaker/cib/cib.xml
  command -v cibadmin >/dev/null || return 0
  if [ "$name" = off ]; then # this succeeds if another node has deleted it
    timeout 30 cibadmin --delete --xpath "//nvpair[@id='$id'][@value='$value']"
    return
  fi
  if [ -e "$cib" ] || systemctl -q is-active pacemaker; then # the step is repeated, or a reboot has started it
    return 0
  fi
  [ -d "${cib%/*}" ] || install -d -m 0750 -o hacluster -g haclient "${cib%/*}" || return
  cibadmin --empty >"$cib.tmp" || return
  CIB_file=$cib.tmp timeout 30 crm_attribute --type=crm_config --name=dc-deadtime --id="$id" --update="$value" || return
  chown hacluster:haclient "$cib.tmp" || return
  commit_file "$cib" || return
  sync "${cib%/*}"
}

op_cibids() { # replaces node ids in the CIB on disk; $name has OLD=NEW pairs
  local pair edits=() cib=/var/lib/pacemaker/cib/cib.xml
  [ -e "$cib" ] || return 0
  if systemctl -q is-active pacemaker; then
    fail 'cannot change the node ids in the CIB while Pacemaker is running'
    return
  fi
  for pair in $name; do
    edits+=(-e "s/(<node( [^>]*)? id=[\"'])${pair%=*}([\"'])/\\1${pair#*=}\\3/")
  done
  cp -a "$cib" "$cib.tmp" || return
  sed -E "${edits[@]}" "$cib" >"$cib.tmp" || return
  commit_cib "$cib"
}

op_cibforget() { # removes the node $name with the id $n from the CIB on disk
  local cib=/var/lib/pacemaker/cib/cib.xml
  if systemctl -q is-active pacemaker; then # somebody has started it since
    op_forget
    return
  fi
  grep -qsE "<node( [^>]*)? id=[\"']${n}[\"']" "$cib" || return 0
  cp -a "$cib" "$cib.tmp" || return
  CIB_file=$cib.tmp timeout 30 cibadmin --delete --xpath "/cib/configuration/nodes/node[@id='$n']" || return
  commit_cib "$cib"
}

commit_cib() { # FILE: replaces the CIB of a stopped Pacemaker with FILE.tmp, and keeps a copy in the journal
  local cib=$1
  [ -e "$ENTRY/cib.xml" ] || cp -a "$cib" "$ENTRY/cib.xml" || return
  rm -f "$cib.sig" || return # Pacemaker rejects a file with a wrong digest, but not one without
  sync "${cib%/*}" || return
  commit_file "$cib" || return
  sync "${cib%/*}"
}
