# Lets Pacemaker's scheduler work on $CIB_file until it has nothing left to do. The arguments are options for its first run.
# It follows sections.sh.
# shellcheck disable=SC2154 # the caller sets CIB_file
for round in {0..7}; do
  timeout 100 crm_simulate --xml-file="$CIB_file" --simulate --quiet "$@" \
    --save-output="$CIB_file.next" --save-graph="$CIB_file.graph" >/dev/null 2>&1
  put status $? ''
  [ -e "$CIB_file.next" ] || break
  mv "$CIB_file.next" "$CIB_file"
  set --
  run "graph:$round" cat "$CIB_file.graph"
  grep -qE '<(rsc_op|crm_event|pseudo_event .*operation="(stop|stonith)") ' "$CIB_file.graph" || break
done
run state crm_mon --output-as=xml --inactive
run cib cat "$CIB_file"
put end 0 ''
