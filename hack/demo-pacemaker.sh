#!/bin/sh
# Stops and starts a node of a Pacemaker cluster with fencing. `make demo-pacemaker` builds what it runs.
set -eu
cd "$(dirname "$0")/.."
. hack/demo-lib.sh

heading "Start a three-node Pacemaker cluster with fencing and two resources"
bin/clusterlab up --name "$lab" --nodes 3 --links 1 --with pacemaker,pacemaker-cli-utils >/dev/null
for node in n1 n2 n3; do
  on "$node" 'systemctl kill -s KILL pacemaker; systemctl stop pacemaker; rm -f /var/lib/pacemaker/cib/*'
done
ctl create prod n1 n2 n3 --link 10.99.10.0/24 >/dev/null 2>&1
for node in n1 n2 n3; do
  on "$node" 'install -D /dev/stdin /usr/sbin/fence_note' <test/testdata/pacemaker/fence_note
  on "$node" 'install -D /dev/stdin /usr/lib/ocf/resource.d/lab/Note' <test/testdata/pacemaker/Note
  on "$node" 'install -o hacluster -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml' <test/testdata/pacemaker/cib.xml
done
show 0 start --all

heading "Stop n3: Pacemaker's scheduler predicts where the resources will move, and fencing stays enabled"
show 0 stop n3
show 3 status
show 0 start n3
