# Reads the database of pmxcfs, whether or not pmxcfs runs.
#
# Never open config.db itself with sqlite3, not even with -readonly. pmxcfs opens it before it forks (pmxcfs.c, main),
# so the daemon lacks the locks that mark the database as in use. sqlite3 then truncates and rebuilds config.db-shm,
# which pmxcfs has mapped. If pmxcfs is writing at that moment, it dies of SIGBUS.

# query_pmxcfs_database SECONDS SQL: runs sqlite3 on a private copy. A status of 124 or more means that sqlite3 did not
# run or did not finish.
query_pmxcfs_database() {
  local seconds=$1 sql=$2 parent copy='' error='cannot create a directory'
  (
    trap 'rm -rf "$copy"' EXIT
    for parent in /run /var/tmp; do # either may be full
      copy=$(mktemp -d "$parent/clusterctl.XXXXXX" 2>/dev/null) || continue
      if error=$(snapshot_pmxcfs_database "$copy" 2>&1); then
        timeout "$seconds" sqlite3 -batch -readonly -init /dev/null "$copy/config.db" "$sql" </dev/null
        exit
      fi
      rm -rf "$copy"
    done
    echo "cannot copy the pmxcfs database to /run or /var/tmp: ${error##*$'\n'}" >&2
    exit 125
  )
}

# snapshot_pmxcfs_database DIRECTORY: copies the database, and then its write-ahead log. The log has every page that
# changed in the meantime, unless SQLite has restarted the log, which changes its header.
snapshot_pmxcfs_database() {
  local copy=$1 database=/var/lib/pve-cluster/config.db header status
  for _ in {1..20}; do
    header=$(print_wal_header "$database")
    rm -f "$copy/config.db-wal" || return
    cp "$database" "$copy" || return
    [ -z "$header" ] || cp "$database-wal" "$copy" # pmxcfs deletes the log when it exits
    status=$?
    if [ "$(print_wal_header "$database")" = "$header" ]; then
      return "$status"
    fi
  done
  echo 'it changes too quickly' >&2
  return 1
}

print_wal_header() { # DATABASE: prints nothing if there is no log
  head -c 32 "$1-wal" 2>/dev/null | base64
}
