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
    if timeout 120 crm_simulate --xml-file="$cib" --run --quiet "${names[@]/#/--node-fail=}" \
      --save-output="$cib.next" --save-graph="$cib.graph" >/dev/null 2>&1 </dev/null; then
      run "graph:$number" sed -E '/<attributes /{/CRM_meta_stonith_action=/!d}' "$cib.graph" # without the resources' parameters
    fi
    number=$((number + 1))
  done
  run constraints sed -n '/<constraints>/,/<\/constraints>/p; /<\/configuration>/q' "$cib"
}
