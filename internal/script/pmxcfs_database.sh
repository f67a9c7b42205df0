# Reads the database of pmxcfs, whether or not pmxcfs runs.
#
# Never open config.db itself with sqlite3, not even with -readonly. pmxcfs opens it before it forks (pmxcfs.c, main),
# so the daemon lacks the locks that mark the database as in use. sqlite3 then truncates and rebuilds config.db-shm,
# which pmxcfs has mapped. If pmxcfs is writing at that moment, it dies of SIGBUS.

# query_pmxcfs_database SECONDS SQL: runs sqlite3 on a private copy. A status of 124 or more means that sqlite3 did not
# run or did not finish.
query_pmxcfs_database() {
  local seconds=$1 sql=$2
  (
    private_directory=$(mktemp -d /run/clusterctl.XXXXXX 2>/dev/null || mktemp -d) || exit 125
    trap 'rm -rf "$private_directory"' EXIT
    snapshot_pmxcfs_database "$private_directory" || exit 125
    timeout "$seconds" sqlite3 -batch -readonly -init /dev/null "$private_directory/config.db" "$sql" </dev/null
  )
}

# snapshot_pmxcfs_database DIRECTORY: copies the database, and then its write-ahead log. The log has every page that
# changed in the meantime, unless SQLite has restarted the log, which changes its header.
snapshot_pmxcfs_database() {
  local copy=$1 database=/var/lib/pve-cluster/config.db header error status
  for _ in {1..20}; do
    header=$(print_wal_header "$database")
    rm -f "$copy/config.db-wal" || return
    cp "$database" "$copy" || return
    [ -z "$header" ] || error=$(cp "$database-wal" "$copy" 2>&1) # pmxcfs deletes the log when it exits
    status=$?
    if [ "$(print_wal_header "$database")" = "$header" ]; then
      [ "$status" = 0 ] || echo "$error" >&2
      return "$status"
    fi
  done
  echo "$database changes too quickly to be copied" >&2
  return 1
}

print_wal_header() { # DATABASE: prints nothing if there is no log
  head -c 32 "$1-wal" 2>/dev/null | base64
}
