# Reads what knet measures on each link.
if active corosync; then
  run peers timeout "${tool_limit:-3}" corosync-cfgtool -n
  run stats timeout "${tool_limit:-3}" corosync-cmapctl -m stats stats.knet.
fi
put end 0 ''
