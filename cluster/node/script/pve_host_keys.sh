# pve_host_keys.sh DIR: prints the files by which Proxmox VE knows the other nodes, each line as FILE:TEXT. DIR is /etc/pve.
# A pmxcfs that hangs is not waited for, so only the command under the timeout touches DIR.
timeout -s KILL 3 sh -s "$1" <<'END'
cd "$1" && exec grep -sH '' .members corosync.conf nodes/*/ssh_known_hosts priv/known_hosts
END
