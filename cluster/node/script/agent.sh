# Reads a gzipped clusterctl from standard input, and replaces itself with it. Argument: its size in bytes.
# The program is deleted before it starts, so nothing is left whatever happens then.
export LC_ALL=C PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin${PATH:+:$PATH}"
umask 077
size=$1

# can_execute PATH: creates an empty program there and runs it. That fails where the file system is noexec or full.
can_execute() {
  printf '#!/bin/sh\n' >"$1" || return
  chmod 700 "$1" || return
  "$1"
} 2>&1

gzip --version >/dev/null </dev/null || exit # afterwards, its error would only break the connection
for parent in /tmp /run /var/tmp /root; do
  dir=$(mktemp -d "$parent/clusterctl.XXXXXXXXXX" 2>/dev/null) || continue
  trap 'rm -rf "$dir"' EXIT
  if error=$(can_execute "$dir/clusterctl"); then
    echo send
    head -c "$size" | gzip -dc >"$dir/clusterctl" || exit
    exec {program_fd}<"$dir/clusterctl" || exit
    rm -rf "$dir"
    trap - EXIT
    echo started
    exec "/proc/self/fd/$program_fd" probe
  fi
  rm -rf "$dir"
done
echo "cannot run a program from /tmp, /run, /var/tmp or /root; they may be full or mounted noexec${error:+: $error}"
