# Reads the state of each bond. A bond without bond-miimon calls every port up, so the carriers are read too.
read_bonds() {
  local bond port
  for bond in /proc/net/bonding/*; do
    [ -e "$bond" ] || continue
    file "bond:${bond##*/}" "$bond"
    for port in "/sys/class/net/${bond##*/}"/lower_*; do
      file "carrier:${port##*/lower_}" "$port/carrier"
    done
  done
}
read_bonds
