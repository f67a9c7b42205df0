# The Op that gives a node of Proxmox VE another management address.
# Needs: json.sh pmxcfs_service.sh

op_readdress() { # pmxcfs resolves the node's name only when it starts
  local deadline
  if ! has_pmxcfs_address; then
    check_pmxcfs_can_start || return
    lend_login_keys
    stop_pmxcfs || return
    start_pmxcfs || return
  fi
  take_login_keys_back
  if ! op_writable 2>/dev/null; then # a rollback goes on without quorum
    has_certificate_address && return
    fail "cannot add address $name to the node certificate without quorum; run this on the node later: pvecm updatecerts --force"
    return
  fi
  deadline=$((SECONDS + 10))
  until has_pmxcfs_address; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      fail "pmxcfs is not using address $name: the node's name resolves to a different address"
      return
    fi
    sleep 0.2
  done
  timeout 10 pvebanner >/dev/null 2>&1 # writes the address into /etc/issue, as at each boot
  # The firewall derives local_network from the address once.
  systemctl -q try-reload-or-restart pve-firewall 2>/dev/null
  has_certificate_address || update_pve_certificates
}

has_pmxcfs_address() {
  local host
  host=$(uname -n)
  timeout -s KILL 5 cat /etc/pve/.members 2>/dev/null | decode_pve_members | cut -d ' ' -f 1,3 | grep -qxF "${host%%.*} $name"
}

has_certificate_address() {
  [[ $(openssl x509 -in /etc/pve/local/pve-ssl.pem -noout -checkip "$name" 2>&1) == *' does match '* ]]
}
