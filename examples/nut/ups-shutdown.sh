#!/bin/sh
# Shuts the whole cluster down when NUT reports a low battery. See docs/shutdown.md.
#
# Install this file as /usr/local/sbin/ups-shutdown on each node that runs upsmon, and put this line into upsmon.conf:
#   SHUTDOWNCMD "/usr/local/sbin/ups-shutdown"
# To check it without shutting anything down, run: ups-shutdown --dry-run

ups_node=n1 # the node that the UPS is connected to, where upsmon is the primary
within=3m   # the battery must last a minute longer than this

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
set -- stop --all --poweroff --yes --within "$within" --last "$ups_node" "$@"

case $* in
*--dry-run*) exec clusterctl "$@" ;;
esac

clusterctl "$@" 2>&1 | logger -t ups-shutdown

# If clusterctl has not started this node's timer, shut down as NUT would without it.
systemctl -q is-active 'clusterctl-deadline-*' || systemctl poweroff
