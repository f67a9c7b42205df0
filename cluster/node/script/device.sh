# The certificates of a quorum device. Go calls request, authority and sign.
# corosync-qnetd tells clusters apart by the name in their certificates. Everything that goes from machine to machine
# here is public: each node makes its own key, which stays there.
export LC_ALL=C
ca_name='QNet CA'
qnetd_dir=/etc/corosync/qnetd
qnetd_database=$qnetd_dir/nssdb

fail() {
  echo "$*" >&2
  return 1
}

# make_request DIR CLUSTER: creates a database that trusts DIR/ca.pem, with a new key and a certificate request.
make_request() {
  local dir=$1 cluster=$2 database=(-d "$1" -f "$1/pwdfile.txt")
  certutil -N "${database[@]}" || return
  certutil -A "${database[@]}" -t CT,c,c -n "$ca_name" -i "$dir/ca.pem" || return
  certutil -R "${database[@]}" -z "$dir/noise.txt" -s "CN=$cluster" -o "$dir/qdevice-net-node.crq"
}

# request CLUSTER <CA: makes a new key and prints the request for its certificate, in base64. op_certify in
# qdevice.sh installs both.
request() {
  local cluster=$1 dir=/var/lib/clusterctl/request output
  umask 077
  if ! command -v certutil >/dev/null; then
    fail "certutil not found; install corosync-qdevice"
    return
  fi
  rm -rf "$dir" || return
  mkdir -p "$dir" || return
  cat >"$dir/ca.pem" || return
  : >"$dir/pwdfile.txt" || return
  head -c 64 /dev/urandom >"$dir/noise.txt" || return
  if ! output=$(make_request "$dir" "$cluster" 2>&1 </dev/null) || [ ! -s "$dir/qdevice-net-node.crq" ]; then
    fail "certutil failed to create a certificate request: $output"
    return
  fi
  rm -f "$dir/noise.txt" "$dir/ca.pem" || return
  base64 -w 0 "$dir/qdevice-net-node.crq"
}

# lock_qnetd: locks the directory of corosync-qnetd until the script exits.
lock_qnetd() {
  if ! exec 8<"$qnetd_dir" || ! flock -w 60 8; then
    fail "failed to lock $qnetd_dir"
  fi
}

# qnetd_runs: in a container, corosync-qnetd has no unit.
qnetd_runs() {
  timeout 5 corosync-qnetd-tool -s >/dev/null 2>&1 || systemctl -q is-active corosync-qnetd 2>/dev/null
}

start_qnetd() {
  local log
  systemctl reset-failed corosync-qnetd 2>/dev/null # without a database, it may have hit its start limit
  if ! systemctl enable --now corosync-qnetd >/dev/null 2>&1; then
    log=$(journalctl -q -o cat --no-pager -n 5 -u corosync-qnetd)
    fail "corosync-qnetd failed to start; last log lines: $log"
  fi
}

# let_qnetd_read: on Debian, the daemon has a user of its own, but a new or restored database belongs to root.
let_qnetd_read() {
  local user file
  user=$(systemctl show -p User --value corosync-qnetd 2>/dev/null)
  [ -n "$user" ] || return 0
  for file in "$qnetd_database" "$qnetd_database"/*.db; do
    if [ "$(stat -c %U "$file")" != "$user" ]; then
      chgrp "$(id -g "$user")" "$file" || return
      chmod g=rX "$file" || return
    fi
  done
}

# lacks_authority: a damaged database counts only once the daemon has stopped, because other clusters may still be using it.
lacks_authority() {
  compgen -G "$qnetd_database/cert*.db" >/dev/null || return 0
  [ ! -e "$qnetd_database/cert8.db" ] || return 1 # the old format, which can be converted
  ! qnetd_runs && [[ $(certutil -L -d "$qnetd_database" 2>&1 </dev/null) =~ SEC_ERROR_(BAD|LEGACY)_DATABASE ]]
}

# make_authority: creates the database of corosync-qnetd, with a new certificate authority.
make_authority() {
  local output
  if compgen -G "$qnetd_database/*.db" >/dev/null; then # what is left of a damaged one
    mv --backup=numbered -T "$qnetd_database" "$qnetd_database.bak" || return
  fi
  if ! output=$(corosync-qnetd-certutil -i 2>&1 </dev/null); then
    fail "corosync-qnetd-certutil -i: $output"
    return
  fi
  let_qnetd_read || return
  # A daemon that uses TLS would go on presenting the certificate that it read when it started.
  if timeout 5 corosync-qnetd-tool -s 2>/dev/null | grep -Eq '^TLS:[[:space:]]*(Supported|Required)'; then
    systemctl stop corosync-qnetd
  fi
}

# authority: prints the certificate of the authority of corosync-qnetd on this host. A host that has none gets one, and
# a daemon that does not run is started.
authority() {
  if ! command -v corosync-qnetd-certutil >/dev/null; then
    fail "corosync-qnetd is not installed"
    return
  fi
  mkdir -p "$qnetd_dir" || return
  lock_qnetd || return
  if lacks_authority; then
    make_authority || return
  fi
  if ! qnetd_runs; then
    let_qnetd_read || return
    start_qnetd || return
  fi
  certutil -L -d "$qnetd_database" -n "$ca_name" -a
}

# sign CLUSTER REQUEST...: prints a certificate for each request, in base64, one per line. The serial numbers and the
# name of the result are shared by all clusters of the host. corosync-qnetd-certutil always reports success.
sign() {
  local cluster=$1 certificate=$qnetd_database/cluster-$1.crt dir encoded output
  shift
  lock_qnetd || return
  dir=$(mktemp -d) || return
  for encoded; do
    if ! base64 -d <<<"$encoded" >"$dir/request" ||
      ! output=$(corosync-qnetd-certutil -s -c "$dir/request" -n "$cluster" 2>&1 </dev/null) ||
      [ ! -s "$certificate" ]; then
      rm -rf "$dir"
      fail "corosync-qnetd-certutil failed to sign the certificate: $output"
      return
    fi
    base64 -w 0 "$certificate" && echo
  done
  rm -rf "$dir"
}
