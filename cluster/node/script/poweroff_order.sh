# The order in which the machines of stop --all --poweroff go down. Each machine waits until those with a lower rank no
# longer answer on the network, so the order needs neither clusterctl nor corosync.
# Needs: program.sh units.sh

POWEROFF_STATE=/run/clusterctl-shutdown
POWEROFF_LAST=2    # the rank of the machine that switches the UPS off
POWEROFF_CALLER=3  # the same for a machine on which clusterctl runs, unless any call has named the last one
POWEROFF_WAIT=600  # how long a machine waits for the others if there is no deadline
POWEROFF_GUESS=30  # how long a machine is given that has never answered, for each rank between it and this one
POWEROFF_UPSMON=25 # upsmon's HOSTSYNC, FINALDELAY and POLLFREQALERT, by default

# note_order MACHINE...: adds to the order. A machine is RANK,ADDRESS,... If several calls give a machine different ranks,
# the highest counts. So all nodes agree, in whichever order the calls reach them.
note_order() {
  mkdir -p "$POWEROFF_STATE" || return
  printf '%s\n' "$@" >>"$POWEROFF_STATE/order"
}

list_ranks() { # prints each machine once, as RANK ADDRESS...
  local callers="s/^$POWEROFF_CALLER,/$POWEROFF_LAST,/"
  if grep -qs "^$POWEROFF_LAST," "$POWEROFF_STATE/order"; then
    callers="/^$POWEROFF_CALLER,/d"
  fi
  sed "$callers" "$POWEROFF_STATE/order" 2>/dev/null | sort -t , -k 1,1nr |
    awk -F , 'NF > 1 && !seen[$2]++ { gsub(",", " "); print }'
}

print_own_rank() {
  local rank address own
  own=$(ip -o addr show)
  while read -r rank address _; do
    if [[ $own == *" $address"[/\ ]* ]]; then
      echo "$rank"
      return
    fi
  done < <(list_ranks)
  echo 0
}

is_last_machine() {
  [ "$(print_own_rank)" = "$POWEROFF_LAST" ]
}

# for_earlier_machines FUNCTION: calls it for all machines that go down before this one, at once. Its arguments are the
# number of ranks between the two, and the addresses.
for_earlier_machines() (
  own=$(print_own_rank)
  while read -r -a machine; do
    if [ "${machine[0]}" -lt "$own" ]; then
      "$1" $((own - machine[0])) "${machine[@]:1}" </dev/null &
    fi
  done < <(list_ranks)
  wait
)

answers_ping() { # ADDRESS
  ping -n -q -c 1 -W 1 "$1" >/dev/null 2>&1
}

answers_tcp() { # ADDRESS: a firewall that drops pings usually lets SSH through. Once sshd has stopped, the kernel refuses
  local error
  # shellcheck disable=SC2016 # the inner shell expands it
  error=$(timeout -s KILL 1 bash -c ': <"/dev/tcp/$0/22"' "$1" 2>&1) || [[ $error == *refused* ]]
} 2>/dev/null

# find_probe DISTANCE ADDRESS...: notes how a machine can be seen to be on. Call it before the machine goes down: a firewall
# that drops all probes must not make it seem off.
find_probe() {
  local probe address file=$POWEROFF_STATE/probe-$2
  [ ! -s "$file" ] || return 0
  for probe in answers_ping answers_tcp; do
    for address in "${@:2}"; do
      if "$probe" "$address"; then
        echo "$probe $address" >"$file"
        return
      fi
    done
  done
}

await_machine_off() { # DISTANCE ADDRESS...
  local probe address misses=0
  find_probe "$@"
  if ! read -r probe address 2>/dev/null <"$POWEROFF_STATE/probe-$2"; then
    echo "cannot tell when $2 is off, because it answers neither pings nor on port 22; waiting $(($1 * POWEROFF_GUESS))s"
    sleep $(($1 * POWEROFF_GUESS))
    return
  fi
  while [ "$misses" -lt 3 ]; do
    if "$probe" "$address"; then
      misses=0
      sleep 0.5
    else
      misses=$((misses + 1))
      sleep 0.1
    fi
  done
  echo "$2 is off"
}

# await_turn TIME: waits for the machines that go down before this one, until SECONDS has reached that time.
await_turn() {
  run_until "$1" for_earlier_machines await_machine_off || echo "not waiting any longer for the other machines"
}

# shut_down_in_turn TIME: is await_turn and the shutdown.
shut_down_in_turn() {
  await_turn "$1"
  if is_last_machine; then
    await_power_down_flag
  fi
  echo "shutting down"
  systemctl poweroff --ignore-inhibitors
}

# await_power_down_flag: NUT switches the UPS off only if its primary has set that flag, which it does after the secondaries
# have run their commands. One of those may have begun this power-off.
await_power_down_flag() {
  while [ "$SECONDS" -lt "$POWEROFF_UPSMON" ] && is_unit_up nut-monitor && ! timeout 5 upsmon -K >/dev/null 2>&1; do
    sleep 0.5
  done
}

# unmount_ceph: the kernel's client would hang the shutdown once the monitors are off. A file system that is still
# in use stays mounted.
unmount_ceph() {
  grep -q '^[^ ]* [^ ]* ceph ' /proc/mounts || return 0
  timeout 5 systemctl kill pvestatd 2>/dev/null # it would mount them again
  timeout -s KILL 5 umount -a -t ceph 2>/dev/null
}

# power_off_in_order MACHINE...: is after_disconnect for the whole cluster.
power_off_in_order() {
  note_order "$@" || return
  is_unit_up clusterctl-poweroff && return
  for_earlier_machines find_probe
  unmount_ceph
  print_program power_off_after_disconnect >"$POWEROFF_STATE/poweroff" || return
  systemd-run --quiet --collect --unit=clusterctl-poweroff -p SyslogIdentifier=clusterctl \
    flock "$JOURNAL/lock" /bin/bash "$POWEROFF_STATE/poweroff"
}

power_off_after_disconnect() { # the main process of the unit
  sleep 0.5
  shut_down_in_turn "$POWEROFF_WAIT"
}
