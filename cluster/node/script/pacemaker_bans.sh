# Tells a simulation where resources cannot start.

# add_bans FILE: adds the constraints on standard input, if there are any, to a copy of the CIB.
add_bans() {
  local bans
  IFS= read -r -d '' bans
  [ -z "$bans" ] || CIB_file=$1 timeout 30 cibadmin --create --scope constraints --xml-pipe <<<"$bans" >/dev/null
}
