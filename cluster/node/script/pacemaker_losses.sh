# Asks Pacemaker's scheduler what it would do if nodes were lost.

# put_losses LOSS...: records the transition for each loss, which has the names of nodes, and the settings that explain it.
# The copy of the CIB is private and stays on the node, because it may hold passwords.
put_losses() {
  local loss names cib number=0
  private_directory=$(mktemp -d /run/clusterctl.XXXXXX) || exit
  trap 'rm -rf "$private_directory"' EXIT
  cib=$private_directory/cib
  timeout 30 cibadmin --query >"$cib" </dev/null || exit
  add_bans "$cib" || exit
  for loss; do
    read -r -a names <<<"$loss"
    put_transitions "graph:$number" "$cib" "${names[@]/#/--node-fail=}"
    number=$((number + 1))
  done
  run constraints sed -n '/<constraints>/,/<\/constraints>/p; /<\/configuration>/q' "$cib"
}

# put_transitions NAME CIB OPTION...: records the first transition as NAME, and those that follow as NAME:1 and so on. For
# these, crm_simulate has to rewrite the whole CIB after each action. So a large CIB gets only the first.
put_transitions() {
  local name=$1 cib=$2 round
  if (($(wc -c <"$cib") > 128 * 1024)) || ! put_graph "$name" 10 "$cib" --simulate "${@:3}"; then
    put_graph "$name" 120 "$cib" --run "${@:3}"
    return
  fi
  for round in 1 2 3 4; do
    cib+=.next
    put_graph "$name:$round" 10 "$cib" --simulate || break
    grep -qE '<rsc_op .*operation="(start|stop|promote|demote)"' "$cib.graph" || break
  done
}

put_graph() { # NAME SECONDS CIB OPTION...: writes CIB.next and CIB.graph
  timeout "$2" crm_simulate --xml-file="$3" --quiet "${@:4}" \
    --save-output="$3.next" --save-graph="$3.graph" >/dev/null 2>&1 </dev/null || return
  # The resources' parameters stay on the node. One whose name begins with a digit has an element of its own.
  run "$1" sed -E '/<param |<\/attributes>/d; /<attributes /{/CRM_meta_stonith_action=/!d; s|">$|"/>|}' "$3.graph"
}
