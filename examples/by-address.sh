#!/bin/sh
# Creates a cluster of three machines, adds a fourth and removes it again:
#   by-address.sh USER IP1 IP2 IP3 IP4
# USER logs in with an SSH key and has sudo without a password. The machines
# need corosync and distinct host names, but neither DNS nor an ssh_config.
set -eu

if [ $# -ne 5 ]; then
  echo "usage: $0 USER IP1 IP2 IP3 IP4" >&2
  exit 64
fi
user=$1
shift

# --accept-new-host-keys trusts each machine on first contact. Leave it out if
# their keys are in known_hosts.
clusterctl create demo "$user@$1" "$user@$2" "$user@$3" --sudo --accept-new-host-keys

# From here on, -c demo supplies the addresses, the user and --sudo.
clusterctl -c demo add "$user@$4" --if-missing --accept-new-host-keys

# Repeating it changes nothing.
clusterctl -c demo add "$user@$4" --if-missing

clusterctl -c demo status
clusterctl -c demo delnode "$4"
