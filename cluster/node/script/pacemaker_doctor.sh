# Asks Pacemaker what only doctor needs, and what would make status slow.

# put_placement: records the constraints, the fencing levels and devices, and the state in which Pacemaker makes the node join.
put_placement() {
  run constraints timeout "${tool_limit:-5}" cibadmin --query --scope constraints
  run levels timeout "${tool_limit:-5}" cibadmin --query --scope fencing-topology
  run devices timeout "${tool_limit:-5}" cibadmin --query --xpath "//primitive[@class='stonith']"
  run startstate grep -s -H '^[[:space:]]*\(export[[:space:]]\+\)\?PCMK_node_start_state=' /etc/default/pacemaker /etc/sysconfig/pacemaker
}
