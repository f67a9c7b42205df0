# Reads the defaults with which a Proxmox VE node makes backups, and its version.

look_at_vzdump() {
  file vzdump /etc/vzdump.conf
  run release perl -MPVE::pvecfg -e 'print PVE::pvecfg::version()'
}
