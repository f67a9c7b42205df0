#!/bin/sh
# The life of a cluster, in a minute on five real nodes of a lab. It is created and grows, a node is cut off, is denied its
# own quorum and returns, the cluster shrinks, a dead node is replaced, and the cluster gets quorum back when most of it is dead.
# `make demo` builds what it runs.
set -eu
cd "$(dirname "$0")/.."
. hack/demo-lib.sh

# votes N and healthy are what status says. alone NODE is what that node says.
votes() { ctl status --connect-timeout 1s -o json | grep -q "\"total_votes\": $1,"; }
healthy() { ctl status --connect-timeout 1s -o json >/dev/null; }
alone() { on "$1" corosync-quorumtool -s | grep -q '^Nodes: *1$'; }

heading "Start five machines, each with its own systemd, sshd, corosync and addresses"
bin/clusterlab up --name "$lab" --nodes 5 --links 2 >/dev/null
bin/clusterlab ps | sed -n "1p; /^$lab /p"

heading "Create a three-node cluster with two links"
show 0 create prod n1 n2 n3 --link 10.99.10.0/24 --link 10.99.11.0/24
show 0 status

heading "Add the other two nodes in one operation; they get their votes only after joining"
show 0 add n4 n5

heading "Disconnect n5 from both cluster networks; the other nodes detect the failure"
fault cut n5 --link 0 --link 1
await 60 votes 4
await 60 alone n5
show 3 status

heading "Try to give n5 its own quorum; this is refused, because it would cause a split brain"
show 1 -H n5 expected 1 --yes

heading "Reconnect n5; corosync recovers automatically"
fault heal n5 --link 0 --link 1
await 60 healthy
show 0 nodes

heading "Remove two nodes; they give up their votes before they stop"
show 0 delnode n4 n5

heading "Cut the power to n3, and add n4 while n3 is dead; the cluster keeps its quorum throughout"
fault kill n3
await 60 votes 2
show 0 add n4 --connect-timeout 2s --accept owed:n3

heading "Remove the dead node"
show 0 delnode --offline n3 --yes --connect-timeout 2s

heading "Cut the power to n2 and n4; n1 has no quorum until the expected votes are lowered"
fault kill n2
fault kill n4
await 60 votes 1
show 0 expected 1 --yes --connect-timeout 2s

heading "Power n2 and n4 back on; corosync expects three votes again"
fault boot n2
fault boot n4
await 60 healthy
show 0 status

heading "The demo is complete; the lab will now be removed"
cat <<'END'
To try clusterctl yourself, start a lab that keeps running:

  bin/clusterlab up
  bin/clusterlab exec bin/clusterctl create prod n1 n2 n3 --link 10.99.10.0/24
  bin/clusterlab exec bin/clusterctl status
  bin/clusterlab down

To see a cluster with resources and fencing, run:

  make demo-pacemaker
END
