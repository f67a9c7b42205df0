package main

const proxmoxTopic = `clusterctl recognises nodes of Proxmox VE, and takes care of /etc/pve, HA and
the guests. A node that joins gets the cluster's /etc/pve in place of its own.

  create a cluster                 clusterctl create prod n1 n2 n3
  add a node without guests        clusterctl add n4
  empty a node; undrain ends that  clusterctl drain n2
  update, and migrate the guests   clusterctl upgrade --migrate
  remove a node and its traces     clusterctl delnode --purge n3
  keep a node for use on its own   clusterctl separate n3
  see the migration network        clusterctl pve migration show
  see which guests would return    clusterctl whatif
  a third vote for two nodes       clusterctl qdevice add q1 --prepare

Do not set two_node: after a split, HA would start guests on both nodes.

In the manual: proxmox.md, guests.md and from-pvecm-pcs.md.
` + whereManualIs

const pacemakerTopic = `clusterctl starts and stops Pacemaker in the right order with corosync, and
shows beforehand which resources move. Configure resources with pcs or crm.

  create a cluster with Pacemaker  clusterctl create prod n1 n2 n3 --pacemaker
  see resources and failures       clusterctl status
  find out what cannot fail over   clusterctl doctor
  ask whether a node may stop      clusterctl ok-to-stop n2
  standby; undrain ends that       clusterctl drain n2
  restart, and move no resource    clusterctl restart --all --keep-resources
  update, unless a resource stops  clusterctl upgrade --no-outage
  read about fencing               clusterctl help fencing

In the manual: pacemaker.md, upgrades.md and from-pvecm-pcs.md.
` + whereManualIs

const fencingTopic = `Fencing (STONITH) makes sure that a lost node is off before its work starts
elsewhere. Pacemaker uses fence devices or sbd; configure them with pcs or crm.
On Proxmox VE, a watchdog resets a node with HA guests that has lost quorum.

  check devices, logins, levels    clusterctl doctor
  see who would be fenced          clusterctl whatif
  the same, if the BMC dies too    clusterctl whatif power n3
  have a node fenced for real      clusterctl drill node n3
  find out why a node was fenced   clusterctl events --since 7d
  fencing does not work            clusterctl help cannot-fence
  a change would fence a node      clusterctl help fence
  the risks of two nodes           clusterctl help two-node

--keep-resources and restore put Pacemaker into maintenance mode, in which it
fences no node. sbd and dlm still do.

In the manual: failures.md, pacemaker.md and two-nodes.md.
` + whereManualIs
