# Reads what a member knows about Proxmox VE nodes that have failed.

list_replica_snapshots() {
  local snapshots
  snapshots=$(timeout -s KILL "${tool_limit:-30}" zfs list -H -o name -t snapshot) || return
  grep -F @__replicate_ <<<"$snapshots"
  return 0
}

look_at_lost_nodes() { # NAME...: without names, it reads only what differs between the members
  local lost
  run guests list_running_guests
  run clock date +%s
  if ! is_pve_file_empty replication.cfg; then
    run snapshots list_replica_snapshots
  fi
  for lost; do
    run "configurations:$lost" read_guest_configurations "nodes/$lost"
    run "certificate:$lost" timeout -s KILL 10 openssl x509 -noout -text -in "/etc/pve/nodes/$lost/pve-ssl.pem"
  done
}

probe_lost_nodes() { # ADDRESS...
  run answers list_answering_addresses "$*"
}
