# Reads members and votes. It prints nothing if the tool timed out. The tool's own exit status depends on quorum and on
# its version.
votes=$(exec timeout 1 corosync-quorumtool -si)
if [ $? -lt 124 ]; then
  printf '%s\n' "$votes"
fi
