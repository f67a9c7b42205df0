# Keeps track of the units that depend on corosync or Pacemaker.
# Needs: requirements.sh

# systemd stops them with these, but does not start them again. The file $JOURNAL/stopped-with-UNIT has the id of the
# operation that has stopped the unit, and then its dependents, one on each line.

# note_dependents UNIT: remembers the units that are about to stop with this one. It never keeps the unit from stopping.
note_dependents() {
  local file=$JOURNAL/stopped-with-$1 noted=() dependents=()
  [[ $1 == corosync || $1 == pacemaker ]] || return 0
  find_dependents "$1.service"
  if [ -e "$file" ]; then
    mapfile -t noted <"$file"
    if [ "${noted[0]-}" != "${ENTRY##*/}" ]; then # someone else has started the unit since
      noted=()
      rm -f "$file"
    fi
  fi
  [ ${#dependents[@]} -gt 0 ] || return 0
  write_lines "$file" "${ENTRY##*/}" "${noted[@]:1}" "${dependents[@]}" ||
    warn "these units will stop along with $1 and must be restarted manually: ${dependents[*]}"
}

# find_dependents UNIT: adds the running units that stop with it, also indirectly, to the array dependents. It leaves out
# the units that clusterctl or Pacemaker starts, and those that stop only with a resource of Pacemaker.
find_dependents() {
  local seen=" $1 " level=("$1") properties key value id='' state='' drop_ins='' users='' user
  while [ ${#level[@]} -gt 0 ]; do
    properties=$(exec systemctl show -p Id,ActiveState,DropInPaths,RequiredBy,RequisiteOf,BoundBy,ConsistsOf -- "${level[@]}")
    level=()
    while IFS='=' read -r key value; do
      case $key in
      Id) id=$value ;;
      ActiveState) state=$value ;;
      DropInPaths) drop_ins=$value ;;
      RequiredBy | RequisiteOf | BoundBy | ConsistsOf) users+=" ${value//\"/}" ;;
      '') # the end of a unit
        if [[ $state == active || $state == reloading ]] && [[ $drop_ins != */50-pacemaker.conf* ]]; then
          check_managed_unit "${id%.service}" 2>/dev/null || dependents+=("$id")
          for user in ${users//\\\\/\\}; do # systemctl quotes a name that has a backslash
            [[ $seen == *" $user "* ]] || level+=("$user")
            seen+="$user "
          done
        fi
        state='' drop_ins='' users=''
        ;;
      esac
    done <<<"$properties"$'\n'
  done
}

# start_dependents UNIT [ID]: starts the units that have stopped with this one. With ID, only if that operation has
# stopped them: the list of an earlier one is out of date if someone else has started the unit since.
start_dependents() {
  case $1 in
  corosync) start_noted "$JOURNAL/stopped-with-corosync" "${2-}" ;;
  pacemaker)
    start_noted "$JOURNAL/stopped-with-corosync" "${2-}"
    start_noted "$JOURNAL/stopped-with-pacemaker" "${2-}"
    ;;
  esac
}

start_noted() { # FILE ID: units that would start Pacemaker stay in the file, until that runs
  local noted dependent due=() later=()
  [ -e "$1" ] || return 0
  mapfile -t noted <"$1"
  [[ -z $2 || $2 == "${noted[0]-}" ]] || return 0
  for dependent in "${noted[@]:1}"; do
    if would_start_pacemaker "$dependent"; then
      later+=("$dependent")
    else
      due+=("$dependent")
    fi
  done
  ( # in a subshell, which waits only for these
    for dependent in "${due[@]}"; do
      start_beside_corosync "$dependent" 30 2>/dev/null &
    done
    wait
  )
  for dependent in "${due[@]}"; do
    systemctl -q is-active -- "$dependent" ||
      leave_undone "$dependent was running before but did not start again; see journalctl -u $dependent on the node"
  done
  if [ ${#later[@]} = 0 ]; then
    rm -f "$1"
  else
    write_lines "$1" "${noted[0]}" "${later[@]}"
  fi
  return 0
}

would_start_pacemaker() { # UNIT
  command -v pacemakerd >/dev/null || return 1
  ! systemctl -q is-active pacemaker || return 1
  would_start pacemaker "$1"
}
