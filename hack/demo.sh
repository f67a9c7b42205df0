#!/bin/sh
# The life of a cluster, in a minute on five real nodes of a lab. It is created and grows, a node is cut off and returns,
# it shrinks, and it gets quorum back when most of it is dead. `make demo` builds what it runs.
set -eu
cd "$(dirname "$0")/.."
. hack/demo-lib.sh

# votes N and healthy are what status says.
votes() { ctl status --connect-timeout 1s -o json | grep -q "\"total_votes\": $1,"; }
healthy() { ctl status --connect-timeout 1s -o json >/dev/null; }

heading "Five machines: each has its own systemd, sshd, corosync and addresses"
bin/clusterlab up --name "$lab" --nodes 5 --links 2 >/dev/null
bin/clusterlab ps | sed -n "1p; /^$lab /p"

heading "Three of them become a cluster with two links"
show 0 create prod n1 n2 n3 --link 10.99.10.0/24 --link 10.99.11.0/24
show 0 status

heading "The other two are added, in one operation: their votes come last"
show 0 add n4 n5

heading "Both cluster networks of n5 are cut; the others notice"
fault cut n5 --link 0 --link 1
await 60 votes 4
show 3 status

heading "They are mended; corosync needs no help"
fault heal n5 --link 0 --link 1
await 60 healthy
show 0 nodes

heading "Two nodes leave: their votes go first"
show 0 delnode n4 n5

heading "The power of n2 and n3 fails: one of three has no quorum, until it is told"
fault kill n2
fault kill n3
await 60 votes 1
show 0 expected 1 --yes --connect-timeout 2s

heading "They are back; corosync expects three votes again"
fault boot n2
fault boot n3
await 60 healthy
show 0 status

heading "The demo is over, and its lab is removed"
cat <<'END'
To try clusterctl yourself, start a lab that keeps running:

  bin/clusterlab up
  bin/clusterlab exec bin/clusterctl create prod n1 n2 n3 --link 10.99.10.0/24
  bin/clusterlab exec bin/clusterctl status
  bin/clusterlab down

make demo-pacemaker shows a cluster with resources and fencing.
END
