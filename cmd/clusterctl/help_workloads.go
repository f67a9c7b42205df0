package main

const proxmoxTopic = `clusterctl detects Proxmox VE nodes and handles /etc/pve, HA and guests. When a
node joins, its /etc/pve is replaced with the cluster's.

  create a cluster                 clusterctl create prod n1 n2 n3
  add a node without guests        clusterctl add n4
  evacuate a node (until undrain)  clusterctl drain n2
  update, and migrate the guests   clusterctl upgrade --migrate
  remove a node and its leftovers  clusterctl delnode --purge n3
  make a node standalone           clusterctl separate n3
  show the migration network       clusterctl pve migration show
  see which guests would recover   clusterctl whatif
  add a third vote to two nodes    clusterctl qdevice add q1 --prepare

Do not set two_node: in a split brain, HA would start guests on both nodes.

See also proxmox.md, guests.md and from-pvecm-pcs.md in the manual.
` + whereManualIs

const pacemakerTopic = `clusterctl starts and stops Pacemaker and corosync in the correct order, and
shows in advance which resources will move. Configure resources with pcs or crm.

  create a cluster with Pacemaker  clusterctl create prod n1 n2 n3 --pacemaker
  show resources and failures      clusterctl status
  check resource failover          clusterctl doctor
  check if a node can be stopped   clusterctl ok-to-stop n2
  enter standby (until undrain)    clusterctl drain n2
  restart, leaving resources up    clusterctl restart --all --keep-resources
  upgrade without an outage        clusterctl upgrade --no-outage
  read about fencing               clusterctl help fencing

See also pacemaker.md, upgrades.md and from-pvecm-pcs.md in the manual.
` + whereManualIs

const fencingTopic = `Fencing (STONITH) ensures that a lost node is powered off before its workload is
started elsewhere. Pacemaker uses fence devices or sbd, which you configure with
pcs or crm. On Proxmox VE, a watchdog resets any node with HA guests that loses
quorum.

  check the fencing configuration  clusterctl doctor
  see which nodes would be fenced  clusterctl whatif
  predict a node and BMC failure   clusterctl whatif power n3
  test by really fencing a node    clusterctl drill node n3
  find out why a node was fenced   clusterctl events --since 7d
  if fencing does not work         clusterctl help cannot-fence
  if a change would fence a node   clusterctl help fence
  risks of two-node clusters       clusterctl help two-node

--keep-resources and restore put Pacemaker into maintenance mode, in which it
does not fence any node. sbd and dlm can still fence nodes.

See also failover-tests.md, pacemaker.md and two-nodes.md in the manual.
` + whereManualIs
