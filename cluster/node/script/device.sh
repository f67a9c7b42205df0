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

# authority: prints the certificate of the authority of corosync-qnetd on this host. A host that has none gets one.
authority() {
  local out dir=/etc/corosync/qnetd db
  db=$dir/nssdb
  command -v corosync-qnetd-certutil >/dev/null || { fail "corosync-qnetd is not installed"; return; }
  exec 8<"$dir" && flock -w 60 8 || { fail "$dir stays locked"; return; }
  if ! compgen -G "$db/cert*.db" >/dev/null; then
    out=$(corosync-qnetd-certutil -i 2>&1 </dev/null) || { fail "corosync-qnetd-certutil -i: $out"; return; }
  fi
  systemctl -q is-active corosync-qnetd || systemctl enable --now corosync-qnetd >/dev/null 2>&1 ||
    { fail "corosync-qnetd does not start; its journal ends: $(journalctl -q -o cat --no-pager -n 5 -u corosync-qnetd)"; return; }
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
