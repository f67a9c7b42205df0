# Keeps an update from starting Pacemaker's resources on a drained node, where they would run a second time.
# It has these files in the entry of the operation:
#   update.resources  the output of list_resources, until the node has been found empty after the update
#   update.node       Pacemaker's name for the node
#   update.units      the output of list_resource_units
#   update.strays     what stop_strays has found, until the admin has been told
# Needs: units.sh

# list_resources: prints "ID CLASS TYPE single|clone" for each resource that Pacemaker has probed on this node. That
# leaves out the insides of bundles, and what resource-discovery keeps away from the node.
list_resources() {
  local node history clones element attribute words
  node=$(timeout 20 crm_node --name) || return
  history=$(timeout 30 cibadmin --query --xpath "//node_state[@uname='$node']") || return
  clones=$(timeout 30 cibadmin --query --no-children --xpath '//clone//primitive|//master//primitive' 2>/dev/null)
  while read -r element; do
    words=()
    for attribute in id class type; do
      [[ $element =~ \ $attribute=\"([^\"]*)\" ]] && words+=("${BASH_REMATCH[1]}")
    done
    if [[ ${words[1]} == stonith || ${words[1]}:${words[2]} == ocf:remote ]]; then
      continue
    elif [[ $clones == *" id=\"${words[0]}\""* ]]; then
      echo "${words[*]} clone"
    else
      echo "${words[*]} single"
    fi
  done < <(grep -o '<lrm_resource [^>]*' <<<"$history")
}

# units_of CLASS TYPE: prints the units that start the same daemon as a resource. For an OCF agent that is a guess.
units_of() {
  local patterns
  if [ "$1" != ocf ]; then
    systemctl show -p Id --value -- "$2" 2>/dev/null # it adds .service, and follows an alias
    return
  fi
  case $2 in
  pgsql | pgsqlms) patterns=('postgresql*') ;;
  mysql | mariadb | galera) patterns=(mariadb mariadb@ mysql mysql@ mysqld mysqld@) ;;
  apache) patterns=(apache2 httpd) ;;
  redis) patterns=(redis redis@ redis-server redis-server@) ;;
  rabbitmq-*) patterns=(rabbitmq-server) ;;
  nfsserver) patterns=(nfs-server) ;;
  dhcpd) patterns=(dhcpd isc-dhcp-server) ;;
  tomcat) patterns=('tomcat*') ;;
  *) patterns=("${2,,}") ;;
  esac
  systemctl list-unit-files --no-legend --full -- "${patterns[@]/%/.service}" | cut -d' ' -f1
}

# list_resource_units: reads the output of list_resources, and prints "UNIT STATE" for their units. The state is that of
# systemctl is-enabled, or "running". What runs on a drained node is not Pacemaker's, and an update may restart it.
list_resource_units() {
  local class type unit
  cut -d' ' -f2,3 | sort -u | while read -r class type; do
    units_of "$class" "$type" </dev/null
  done | sort -u | while read -r unit; do
    if [[ $unit == *@.service ]]; then
      systemctl list-units --no-legend --plain --full --state=active -- "${unit/@/@*}" | sed 's/ .*/ running/'
    elif systemctl -q is-active -- "$unit"; then
      continue
    fi
    echo "$unit $(systemctl is-enabled -- "$unit" 2>/dev/null)"
  done
}

# list_enabled_resources: prints the units that start the daemon of a resource at boot. It names the OCF agents, because
# others need the unit of their name, as docker and iscsi do. Pacemaker never starts an unmanaged resource, so systemd may.
list_enabled_resources() {
  local resources unmanaged id class type kind unit
  resources=$(list_resources) || return
  unmanaged=$(timeout 30 cibadmin --query --no-children \
    --xpath "//primitive[ancestor-or-self::*/meta_attributes/nvpair[@name='is-managed' and @value='false']]" 2>/dev/null)
  while read -r id class type kind; do
    [[ $kind == single && $unmanaged != *" id=\"$id\""* ]] || continue
    case $class:${type,,} in
    ocf:pgsql | ocf:mysql | ocf:mariadb | ocf:redis | ocf:rabbitmq-* | ocf:nfsserver | ocf:dhcpd | ocf:named | ocf:slapd | \
      ocf:apache | ocf:nginx | ocf:haproxy | ocf:squid | ocf:varnish | ocf:tomcat | ocf:proftpd)
      for unit in $(units_of ocf "$type" </dev/null); do
        ! starts_daemon_at_boot "$unit" || systemctl show -p Id --value -- "$unit"
      done
      ;;
    ocf:*) ;;
    *) [ "$(systemctl is-enabled -- "$type")" != enabled ] || echo "$type" ;;
    esac
  done <<<"$resources" | sed 's/\.service$//' | sort -u
}

starts_daemon_at_boot() { # UNIT: Debian's postgresql.service only groups the units of the instances
  [[ $1 != *@.service && $(systemctl is-enabled -- "$1") == enabled ]] &&
    [[ $(systemctl show -p ExecStart --value -- "$1") != *'/bin/true '* ]]
}

op_inventory() {
  local resources
  resources=$(list_resources) || return 1
  [ -n "$resources" ] || return 0
  write_lines "$ENTRY/update.node" "$(timeout 20 crm_node --name)" || return 1
  write_lines "$ENTRY/update.units" "$(list_resource_units <<<"$resources")" || return 1
  write_lines "$ENTRY/update.resources" "$resources" || return 1
}

# hold_units: the scripts of packages start the cluster's units and those of its resources, in any order. A condition
# makes systemd skip that without an error. For the cluster's units it ends with the unit of the update. For resources it
# lasts until release_units, because the admin may have to finish the update by hand.
hold_units() {
  local unit state flag=/run/clusterctl-no-resources
  rm -f /run/systemd/system/*.d/clusterctl-upgrade.conf # of an earlier attempt
  for unit in corosync corosync-qdevice pacemaker sbd dlm; do
    write_condition "$unit.service" /run/clusterctl-upgrade
  done
  if [ -e "$ENTRY/update.resources" ]; then
    : >"$flag"
    while read -r unit state; do
      if [ "$state" = running ]; then
        write_condition "$unit" ''
      elif [ -n "$unit" ]; then
        write_condition "$unit" "$flag"
      fi
    done <"$ENTRY/update.units"
  fi
  systemctl daemon-reload
}

write_condition() { # UNIT PATH: the unit does not start while the path exists. Without a path, it overrides its template
  mkdir -p "/run/systemd/system/$1.d"
  if [ -n "$2" ]; then
    printf '[Unit]\nConditionPathExists=!%s\n' "$2"
  fi >"/run/systemd/system/$1.d/clusterctl-upgrade.conf"
}

release_units() {
  rm -f /run/clusterctl-no-resources
  compgen -G '/run/systemd/system/*.d/clusterctl-upgrade.conf' >/dev/null || return 0
  rm -f /run/systemd/system/*.d/clusterctl-upgrade.conf
  systemctl daemon-reload
}

# clear_node: undoes what the packages have done to resources in spite of hold_units.
clear_node() {
  [ -e "$ENTRY/update.resources" ] || return 0
  disable_resource_units
  is_unit_up pacemaker || stop_strays >>"$ENTRY/update.strays" # one that runs has probed the node itself
}

disable_resource_units() { # those that a package has enabled: they would start at the next boot
  local unit state
  while read -r unit state; do
    [[ -n $unit && $state != enabled && $state != running ]] || continue
    if [ "$(systemctl is-enabled -- "$unit" 2>/dev/null)" = enabled ]; then
      systemctl -q disable -- "$unit"
    fi
  done <"$ENTRY/update.units"
}

# stop_strays: stops the resources that run on the node, and prints a line for each. An instance of a clone may run on
# all nodes, so it is not reported unless it is promoted. Agents write to the CIB, and therefore get a private copy.
stop_strays() (
  local id class type kind role directory
  directory=$(mktemp -d /run/clusterctl.XXXXXX) || return
  trap 'rm -rf "$directory"' EXIT
  cp /var/lib/pacemaker/cib/cib.xml "$directory/cib" || return
  export CIB_file=$directory/cib
  while read -r id class type kind; do
    role=$(probe_resource "$id" "$class" "$type")
    if [ "$role" = unknown ]; then
      echo "unknown $id"
    elif [ "$role" != stopped ]; then
      stop_resource "$id" "$class" "$type"
      if [ "$(probe_resource "$id" "$class" "$type")" != stopped ]; then
        echo "running $id"
      elif [ "$kind:$role" != clone:started ]; then
        echo "stopped $id"
      fi
    fi
  done <"$ENTRY/update.resources"
)

probe_resource() { # ID CLASS TYPE: prints stopped, started, promoted or unknown
  if [ "$2" = systemd ]; then
    is_unit_up "$3" && echo started || echo stopped
    return
  fi
  call_agent --force-check "$1"
  case $? in
  0) echo started ;;
  8 | 9) echo promoted ;;
  5 | 7 | 105) echo stopped ;; # also if it is not installed, or was deleted
  *) echo unknown ;;
  esac
}

stop_resource() { # ID CLASS TYPE
  if [ "$2" = systemd ]; then
    systemctl stop -- "$3" >/dev/null 2>&1 </dev/null
  else
    call_agent --force-stop "$1"
  fi
}

# call_agent OPTION ID: sets what agents get from Pacemaker. Without that, PostgreSQL's pgsqlms gives no answer.
call_agent() {
  OCF_RESKEY_CRM_meta_on_node=$(<"$ENTRY/update.node") OCF_RESKEY_CRM_meta_master_max=1 \
    timeout 150 crm_resource --resource "$2" "$1" --timeout 120s >/dev/null 2>&1 </dev/null 9<&-
}

op_strays() {
  local stopped running unknown
  clear_node || return 1
  stopped=$(list_strays stopped) running=$(list_strays running) unknown=$(list_strays unknown)
  rm -f "$ENTRY/update.strays"
  if [ -n "$running" ]; then
    fail "resources are running outside Pacemaker's control and could not be stopped: $running"
  elif [ -n "$stopped" ]; then
    fail "resources were running outside Pacemaker's control after the update and have been stopped: $stopped"
  else
    [ -z "$unknown" ] || warn "cannot tell whether these resources are running on the node until Pacemaker probes them: $unknown"
    release_units
    rm -f "$ENTRY/update.resources"
  fi
}

list_strays() { # stopped|running|unknown
  sed -n "s/^$1 //p" "$ENTRY/update.strays" 2>/dev/null | sort -u | paste -s -d' '
}
