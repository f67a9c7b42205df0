# The Ops that delete a cluster's secrets on a machine that has left it. They keep no copy.
# Needs: pmxcfs_service.sh pve_files.sh

op_pcmksecrets() {
  local file
  [ ! -e /etc/corosync/corosync.conf ] || fail "cannot delete the old secrets: the node is in a cluster again" || return
  for file in /etc/pacemaker/authkey.bak /var/lib/pcsd/known-hosts{,.bak}; do
    [ -e "$file" ] || continue
    rm -f "$file" || return
    sync "${file%/*}" || return
  done
}

# print_ca_id FILE: prints what CAID in pve_facts.go returns for a certificate.
print_ca_id() {
  if [ -e "$1" ]; then
    { openssl x509 -noout -pubkey -in "$1" 2>/dev/null || cat "$1"; } | sha256sum | cut -d ' ' -f 1
  fi
}

is_cluster_ca() { # FILE
  [ "$(print_ca_id "$1")" = "$(print_ca_id "$cluster_ca")" ]
}

# op_pvesecrets: $name identifies the cluster's CA, if one is known.
# $n is 1 if the cluster lives on, and so keeps the credentials of its storage.
op_pvesecrets() {
  local cluster_ca=$ENTRY/cluster-ca.pem secrets=() # patterns below /etc/pve, for both bash and SQLite
  systemctl -q is-active pve-cluster || start_pmxcfs || return
  op_writable || return
  [ ! -e /etc/pve/corosync.conf ] || fail "cannot delete the old secrets: the node is in a cluster again" || return
  if [ ! -e "$cluster_ca" ] && [ "$(print_ca_id /etc/pve/pve-root-ca.pem)" != "$name" ]; then
    [ -n "$name" ] || fail "cannot tell whether the secrets in /etc/pve are the cluster's; see 'clusterctl help leftover'" || return
    warn "kept the secrets in /etc/pve, because its CA is not the cluster's; see 'clusterctl help leftover'"
    return 0
  fi
  [ -e "$cluster_ca" ] || record_departure || return

  secrets=(priv/pve-root-ca.{key,srl} priv/authkey.key priv/token.cfg pve-www.key 'nodes/*/pve-ssl.key')
  add_keys_of_other_nodes || return
  [ "$n" != 1 ] || add_storage_credentials || return
  delete_secrets_in_copies || return
  delete_secrets_in /etc/pve || return
  rm -f /etc/pve/pve-root-ca.pem /etc/pve/authkey.pub{,.old} || return
  update_pve_certificates || return

  lend_login_keys # the write-ahead log has the deleted rows until pmxcfs exits
  stop_pmxcfs && start_pmxcfs || return
  take_login_keys_back
}

# record_departure: a later join learns from these digests which cluster the node has left, and what has changed since.
record_departure() {
  local file
  (
    cd /etc/pve || exit
    echo "${name:-absent}  pve-root-ca.pem"
    for file in *.cfg vzdump.cron ha/*.cfg mapping/*.cfg; do
      [ ! -e "$file" ] || sha256sum "$file"
    done
  ) | write_pve_file former-cluster.sha256 || return
  : >"$cluster_ca.tmp" || return
  [ ! -e /etc/pve/pve-root-ca.pem ] || cat /etc/pve/pve-root-ca.pem >"$cluster_ca.tmp" || return
  sync "$cluster_ca.tmp" && mv "$cluster_ca.tmp" "$cluster_ca" && sync "$ENTRY"
}

add_keys_of_other_nodes() { # the node keeps the certificate that its admin has installed
  local host directory home
  host=$(uname -n) || return
  for directory in {/etc/pve,"$JOURNAL"/separated/*}/nodes/*; do
    home=${directory##*/}
    if [[ $home != "${host%%.*}" && $home =~ ^[[:alnum:]_-]+$ ]]; then
      secrets+=("nodes/$home/*.key" "nodes/$home/priv/*")
    fi
  done
}

# add_storage_credentials: encryption keys stay. They give no access, and backups are lost with the last copy of their key.
add_storage_credentials() {
  local needed file id
  needed=$(list_needed_storage) || return
  for file in /etc/pve/priv/{storage/*.pw,ceph/*.{keyring,secret}}; do
    id=${file##*/}
    id=${id%.*}
    if [[ $id =~ ^[[:alnum:]_.-]+$ && $needed$'\n' != *": $id"$'\n'* ]]; then
      secrets+=("${file#/etc/pve/}")
    fi
  done
  [[ $'\n'$needed == *$'\n''zfs: '* ]] || secrets+=('priv/zfs/*')

  for file in /var/lib/ceph/{osd,mon,mds}/*; do
    [ ! -e "$file" ] || return 0 # the admin needs Ceph's keys to remove these daemons
  done
  secrets+=('priv/ceph.*.keyring' 'ceph/*.keyring')
  if cmp -s /etc/ceph/ceph.client.admin.keyring /etc/pve/priv/ceph.client.admin.keyring; then
    rm -f /etc/ceph/ceph.client.admin.keyring
  fi
}

# list_needed_storage: prints "TYPE: ID" for each storage that is enabled, or that one of the node's guests refers to.
# shellcheck disable=SC2016 # Perl, not shell
list_needed_storage() {
  [ -e /etc/pve/storage.cfg ] || return 0
  perl -e '
    sub text_of { open my $input, "<", $_[0] or die "$_[0]: $!\n"; local $/; return <$input> // "" }
    my $guests = join "\n", map { text_of($_) } glob "/etc/pve/local/{qemu-server,lxc}/*.conf";
    for (split /^(?=[^\s#])/m, text_of("/etc/pve/storage.cfg")) {
      my ($type, $id) = /\A([^\s:#]+):\h*(\S+)/ or next;
      print "$type: $id\n" if !/^\h+disable(\h+1)?\h*$/m || $guests =~ /[ =]\Q$id\E:/;
    }'
}

delete_secrets_in() { # DIRECTORY: /etc/pve, or a copy of its files
  local pattern file
  for pattern in "${secrets[@]}"; do
    for file in "$1"/$pattern; do
      [ ! -f "$file" ] || rm -f "$file" || return
    done
  done
}

# delete_secrets_in_copies: a copy with another CA is the node's own from before it joined, and stays as it is.
delete_secrets_in_copies() {
  local copy output
  for copy in /var/lib/pve-cluster/backup/clusterctl-*; do
    if [ -f "$copy/config.db" ]; then
      # A damaged copy must not stop the rest.
      output=$(delete_secrets_in_database "$copy/config.db" 2>&1 </dev/null) ||
        leave_undone "cannot delete the cluster's secrets in $copy/config.db, so delete that copy yourself: $output"
    elif is_cluster_ca "$copy/pve-root-ca.pem"; then
      delete_secrets_in "$copy" || return
    fi
  done
  for copy in "$JOURNAL"/separated/*; do
    delete_secrets_in "$copy" || return
  done
  rm -f "$JOURNAL"/purged/*/*/*.key
}

delete_secrets_in_database() { # FILE: a copy of config.db
  local pattern is_secret=0 certificate sqlite=(timeout 60 sqlite3 -batch -bail -init /dev/null "$1")
  certificate=$("${sqlite[@]}" "SELECT data FROM tree WHERE parent = 0 AND name = 'pve-root-ca.pem'") || return
  printf '%s\n' "$certificate" >"$ENTRY/ca-of-copy.pem" || return
  is_cluster_ca "$ENTRY/ca-of-copy.pem" || return 0

  for pattern in "${secrets[@]}"; do
    is_secret+=" OR path GLOB '$pattern'"
  done
  "${sqlite[@]}" "
    WITH RECURSIVE paths(inode, path) AS (
      SELECT inode, name FROM tree WHERE parent = 0 AND inode != 0
      UNION ALL SELECT tree.inode, path || '/' || name FROM tree JOIN paths ON parent = paths.inode)
    DELETE FROM tree WHERE type = 8 AND inode IN (SELECT inode FROM paths WHERE $is_secret);
    VACUUM;"
}
