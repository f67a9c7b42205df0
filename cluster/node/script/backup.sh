# Reads what goes into a backup. The first argument names an entry point (put_files or print_pve).
# It needs handover.sh and pmxcfs_database.sh.

# put_files KEY-FILE: records the files of the node under their paths, and its CIB.
put_files() {
  local path cib count=0
  for path in "$1" /etc/corosync/uidgid.d/* /etc/pacemaker/authkey /etc/{default,sysconfig}/{sbd,pacemaker,corosync-qdevice} \
    /etc/systemd/system/sbd.service.d/* /etc/booth/* /var/lib/pacemaker/lrm/secrets/*/* \
    /etc/hosts /etc/network/interfaces /etc/network/interfaces.d/* /root/.ssh/id_rsa.pub; do
    if [[ $path != *[!A-Za-z0-9_.:@+/-]* ]]; then
      put_content "$path" "$path"
    elif [ -f "$path" ]; then
      put "unusual:$((++count))" 0 "$path"
    fi
  done
  if has_program pacemakerd && cib=$(timeout 30 cibadmin --query 2>/dev/null </dev/null); then
    put cib 0 "$cib"
  elif [ -s /var/lib/pacemaker/cib/cib.xml ]; then
    file cib /var/lib/pacemaker/cib/cib.xml
  fi
}

# print_pve: prints the name and the content of each entry of /etc/pve in hex, and its last write. One query of the
# database of pmxcfs sees one moment, which a walk through /etc/pve would not. Type 4 is a directory. Inode 0 is the
# root, which has the last write of the whole database (database.c).
print_pve() {
  query_pmxcfs_database 600 "
    WITH RECURSIVE entries(inode, type, path) AS (
      SELECT 0, 4, ''
      UNION ALL
      SELECT tree.inode, tree.type, path || name || CASE tree.type WHEN 4 THEN '/' ELSE '' END
      FROM entries JOIN tree ON tree.parent = entries.inode WHERE entries.type = 4 AND tree.inode != 0)
    SELECT hex(path), hex(data), version, mtime, writer FROM entries JOIN tree USING (inode)"
  exit # the answer has no sections, so end.sh must not run
}
