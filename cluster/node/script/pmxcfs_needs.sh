# Finds out whether pmxcfs could start again, while it still runs (pmxcfs.c, main). Nothing is changed.
# Needs: pmxcfs_database.sh pve.sh

# list_pmxcfs_obstacles: prints a keyword and a message for each. It fails if a tool gives no answer.
# Do not reword the keywords: model/machine/pmxcfs.go chooses the remedies by them.
list_pmxcfs_obstacles() {
  local limit=${tool_limit:-5}
  find_name_obstacle && find_system_obstacles && find_database_obstacles
}

find_name_obstacle() {
  local host addresses
  host=$(uname -n) || return
  addresses=$(timeout "$limit" getent ahosts "${host%%.*}")
  case $? in
  0 | 2 | 124) ;; # the name was found, it is unknown, or no DNS server answers
  *) return 1 ;;
  esac
  grep -qvE '^(127\.|::1 |$)' <<<"$addresses" || echo "name the host name ${host%%.*} does not resolve to a non-loopback address"
}

find_system_obstacles() {
  local state library
  state=$(timeout "$limit" systemctl show -p LoadState pve-cluster.service) || return
  case ${state#*=} in
  loaded) ;;
  masked) echo 'masked pve-cluster.service is masked' ;;
  *) echo "package systemd cannot load pve-cluster.service (${state#*=})" ;;
  esac
  for library in $(ldd /usr/bin/pmxcfs 2>/dev/null | awk '/=> not found/ { print $1 }'); do
    echo "package the library $library is missing"
  done
  timeout "$limit" getent group www-data >/dev/null || echo 'group the group www-data does not exist'
  [ -c /dev/fuse ] || echo 'fuse /dev/fuse does not exist'
  if ! is_pve_mounted && compgen -G '/etc/pve/*' >/dev/null; then
    echo 'mountpoint the mount point /etc/pve is not empty'
  fi
}

find_database_obstacles() {
  local directory=/var/lib/pve-cluster file sizes free needed
  for file in "$directory" "$directory"/{.pmxcfs.lockfile,config.db,config.db-wal,config.db-shm}; do
    if [[ -e $file && ! -w $file ]]; then
      echo "readonly $file is not writable"
      return
    fi
  done
  [ -s "$directory/config.db" ] || return 0 # pmxcfs creates it

  # There has to be room for the backup of the database, for the readable copy, and for a new write-ahead log.
  sizes=$(du -kc "$directory"/config.db*) || return
  needed=$(awk 'END { print 2 * $1 + 4096 }' <<<"$sizes")
  free=$(stat -f -c '%f * %S / 1024' "$directory") || return
  if ((free < needed)); then
    echo "space $directory has $((free)) KiB free, but needs $needed KiB"
    return
  fi
  find_database_damage
}

# find_database_damage: a running pmxcfs answers from memory. It checks the tree only when it loads it (database.c,
# bdb_backend_load_index). Type 4 is a directory, and type 8 is a file.
find_database_damage() {
  local answer
  command -v sqlite3 >/dev/null || return 0
  answer=$(query_pmxcfs_database $((2 * limit)) "
    PRAGMA quick_check(1);
    SELECT 'duplicate name at inode ' || inode FROM tree GROUP BY parent, name HAVING count(*) > 1;
    SELECT 'no directory for inode ' || inode FROM tree WHERE parent != 0 AND parent NOT IN (SELECT inode FROM tree WHERE type = 4);
    SELECT 'invalid inode ' || inode FROM tree WHERE type NOT IN (4, 8) OR type = 4 AND length(data) > 0" 2>&1)
  if [ $? -ge 124 ]; then
    answer=${answer##*$'\n'}
    echo "unchecked ${answer:-sqlite3 did not finish}"
    return
  fi
  [ "$answer" = ok ] || echo "database /var/lib/pve-cluster/config.db is damaged (${answer##*$'\n'})"
}
