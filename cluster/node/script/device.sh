# The certificates of a quorum device. The first argument names a function below, and the others are its arguments.
# corosync-qnetd tells clusters apart by the name in their certificates. All that goes from machine to machine here is
# public: each node makes its own key, which stays there.
export LC_ALL=C
ca_name='QNet CA'

fail() { echo "$*" >&2; return 1; }

# request CLUSTER <CA: makes a new key and prints the request for its certificate, in base64. op_certify in companions.sh
# puts both in place.
request() {
  local new=/var/lib/clusterctl/request out
  umask 077
  command -v certutil >/dev/null || { fail "certutil is not there: install corosync-qdevice"; return; }
  rm -rf "$new" && mkdir -p "$new" && cat >"$new/ca.pem" && : >"$new/pwdfile.txt" && head -c 64 /dev/urandom >"$new/noise.txt" || return
  out=$({ certutil -N -d "$new" -f "$new/pwdfile.txt" && certutil -A -d "$new" -f "$new/pwdfile.txt" -t CT,c,c -n "$ca_name" -i "$new/ca.pem" &&
    certutil -R -d "$new" -f "$new/pwdfile.txt" -z "$new/noise.txt" -s "CN=$1" -o "$new/qdevice-net-node.crq"; } 2>&1 </dev/null) && [ -s "$new/qdevice-net-node.crq" ] ||
    { fail "certutil makes no request: $out"; return; }
  rm -f "$new/noise.txt" "$new/ca.pem" && base64 -w 0 "$new/qdevice-net-node.crq"
}

# Whether corosync-qnetd runs. In a container it has no unit.
qnetd_runs() { timeout 5 corosync-qnetd-tool -s >/dev/null 2>&1 || systemctl -q is-active corosync-qnetd 2>/dev/null; }

# make_authority DB: makes the database of corosync-qnetd, with a new certificate authority.
make_authority() {
  local db=$1 out user
  out=$(corosync-qnetd-certutil -i 2>&1 </dev/null) || { fail "corosync-qnetd-certutil -i: $out"; return; }
  # The database gets the owner of its directory. On Debian that is root, and the daemon could not read it.
  user=$(systemctl show -p User --value corosync-qnetd 2>/dev/null)
  if [ -n "$user" ] && [ "$(stat -c %U "$db")" != "$user" ]; then
    chgrp "$(id -g "$user")" "$db" "$db"/*.db || return
    chmod -R g-w "$db" || return
  fi
  # A daemon that uses TLS would go on presenting the certificate that it read when it started.
  if timeout 5 corosync-qnetd-tool -s 2>/dev/null | grep -Eq '^TLS:[[:space:]]*(Supported|Required)'; then
    systemctl stop corosync-qnetd
  fi
}

# authority: prints the certificate of the authority of corosync-qnetd on this host. A host that has none gets one, and
# a daemon that does not run is started.
authority() {
  local dir=/etc/corosync/qnetd db
  db=$dir/nssdb
  command -v corosync-qnetd-certutil >/dev/null || { fail "corosync-qnetd is not installed"; return; }
  mkdir -p "$dir" || return
  exec 8<"$dir" && flock -w 60 8 || { fail "$dir stays locked"; return; }
  compgen -G "$db/cert*.db" >/dev/null || make_authority "$db" || return
  if ! qnetd_runs; then
    systemctl reset-failed corosync-qnetd 2>/dev/null # without a database, it may have hit its start limit
    systemctl enable --now corosync-qnetd >/dev/null 2>&1 ||
      { fail "corosync-qnetd does not start; its journal ends: $(journalctl -q -o cat --no-pager -n 5 -u corosync-qnetd)"; return; }
  fi
  certutil -L -d "$db" -n "$ca_name" -a
}

# sign CLUSTER REQUEST...: prints a certificate for each request, in base64, one a line. The serial numbers and the name
# of the result are shared by all clusters of the host. corosync-qnetd-certutil always reports success.
sign() {
  local name=$1 db=/etc/corosync/qnetd/nssdb tmp one out
  shift
  exec 8<"${db%/*}" && flock -w 60 8 || { fail "${db%/*} stays locked"; return; }
  tmp=$(mktemp -d) || return
  for one; do
    base64 -d <<<"$one" >"$tmp/request" && out=$(corosync-qnetd-certutil -s -c "$tmp/request" -n "$name" 2>&1 </dev/null) && [ -s "$db/cluster-$name.crt" ] ||
      { rm -rf "$tmp"; fail "corosync-qnetd-certutil signs nothing: $out"; return; }
    base64 -w 0 "$db/cluster-$name.crt" && echo
  done
  rm -rf "$tmp"
}
