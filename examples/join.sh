#!/bin/sh
# Brings this bare Debian machine into the cluster of HOST, unattended. As root:
#   join.sh HOST [FLAG...]          what follows HOST goes to clusterctl join
# CLUSTERCTL is where the program comes from, as scp(1) takes it; from HOST if
# it is not set. The exit code is that of join. A second run changes nothing.
set -eu
export HOME="${HOME:-/root}" bin=/usr/local/bin/clusterctl # cloud-init sets no HOME
command -v corosync >/dev/null ||
  (apt-get -q update && DEBIAN_FRONTEND=noninteractive apt-get -q -y install corosync)
for wait in 5 10 20 40 60 0; do
  code=4
  if [ -x $bin ] || said=$(scp -B "${CLUSTERCTL:-$1:$bin}" $bin.new 2>&1 && mv $bin.new $bin); then
    { code=0 && said=$($bin join "$@" --if-missing -o json 2>&1 >&3) || code=$?; } 3>&1
  fi
  [ -z "$said" ] || printf '%s\n' "$said" >&2
  # Waiting does not help against a refused login or host key.
  case $said in *'"code":"auth"'* | *'"code":"host-key"'* | *'Permission denied ('* | *'key verification failed'*) break ;; esac
  # 1 and 4: all is as it was, as when HOST or another member still boots.
  case $code in 1 | 4) sleep $wait ;; *) break ;; esac
done
exit "$code"
