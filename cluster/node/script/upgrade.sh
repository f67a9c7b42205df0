# The Ops that update packages.
# An Op that takes long ends with the exit status PENDING after a while, and the executor sends it again. So a
# clusterctl that was killed does not keep the node's lock for long.
# Needs: drain.sh resources.sh units.sh updates.sh

op_fetch() {
  run_quietly download_updates "$(find_package_manager)" || return 1
}

op_update() { # cluster/node/op/packages.go says what $name and $n mean
  local status deadline=$((SECONDS + 15))
  if [ ! -s "$ENTRY/update.status" ]; then
    case $(systemctl is-active "$UPDATE_UNIT") in
    inactive | failed)
      if ! is_installing; then
        check_drained || return 1
        start_update || return 1
      fi
      ;;
    '')
      echo "systemd is not responding" >&2
      return "$PENDING"
      ;;
    esac
  fi
  until has_update_ended; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      echo "the package manager is still running; its output is in $ENTRY/update.log" >&2
      return "$PENDING"
    fi
    sleep 0.3
  done
  status=$(cat "$ENTRY/update.status" 2>/dev/null)
  [ "$status" != 0 ] || return 0
  rm -f "$ENTRY/update.status" # the next attempt runs it again
  fail "the package manager failed; last lines of $ENTRY/update.log:"$'\n'"$(grep . "$ENTRY/update.log" | tail -n 12)"
}

op_updated() { # in a rollback, which goes on in spite of resources that have run there
  while_connected await_update || return
  op_strays || HAS_WARNED=yes
  release_units
}

await_update() {
  until has_update_ended; do
    sleep 0.5
  done
}

has_update_ended() { # systemctl has no answer while an update of systemd makes it execute itself again
  case $(systemctl is-active "$UPDATE_UNIT") in
  inactive | failed) ! is_installing ;;
  '') [ -s "$ENTRY/update.status" ] ;;
  *) return 1 ;;
  esac
}

is_installing() { # the package manager goes on if the unit is stopped. After a reboot, another process may have the id
  local pid
  { read -r pid <"$ENTRY/update.pid"; } 2>/dev/null && grep -qsF -- "$ENTRY/update.sh" "/proc/$pid/cmdline"
}

start_update() {
  [ -e "$ENTRY/update.began" ] || : >"$ENTRY/update.began" || return
  {
    declare -f
    echo 'run_update "$@"'
  } >"$ENTRY/update.sh" || return
  # KillMode: a package may start a daemon that has no unit of its own.
  systemd-run --quiet --collect --unit="$UPDATE_UNIT" --description='clusterctl upgrade' \
    -p KillMode=process -p RuntimeDirectory="$UPDATE_UNIT" /bin/bash "$ENTRY/update.sh" "$ENTRY" "$name" "$n"
}

run_update() { # ENTRY NAME N: the main process of the unit
  local status
  ENTRY=$1
  exec >>"$ENTRY/update.log" 2>&1 </dev/null
  umask 022
  export HOME=/root LC_ALL=C DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none UCF_FORCE_CONFFOLD=1
  export NEEDRESTART_SUSPEND=1
  [ "$2" != alone ] || hold_units
  (
    echo "$BASHPID" >"$ENTRY/update.pid"
    check_and_install_updates "$(find_package_manager)" "$3"
    exit # bash must not replace this process with its last command
  )
  status=$?
  clear_node
  [ -e "$ENTRY/update.resources" ] || release_units # otherwise op_strays does that
  find /etc -xdev -cnewer "$ENTRY/update.began" -regextype posix-extended \
    -regex '.*\.(dpkg-dist|ucf-dist|rpmnew|dpkg-bak|rpmsave|rpmorig)' >"$ENTRY/update.kept"
  sync -f /usr /etc /var/lib
  echo "$status" >"$ENTRY/update.status"
}
