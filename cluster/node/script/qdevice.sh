# The Ops for corosync-qdevice.
# Needs: file_ops.sh units.sh

op_certify() { # the blob has a line for each node: the SHA-256 of its request, and the certificate in base64
  local new_database=$JOURNAL/request request=qdevice-net-node.crq certificates=$ENTRY/blobs/$blob
  local digest line output
  read_digest digest "$path/$request"
  if ! grep -q "^$digest " "$certificates"; then # else an earlier run has installed it
    read_digest digest "$new_database/$request"
    if ! line=$(grep "^$digest " "$certificates"); then
      fail_as_changed "the node's certificate request was replaced outside this operation"
      return
    fi
    if ! output=$(import_certificate "$new_database" "${line#* }" 2>&1); then
      fail "the node's new certificate is invalid: $output"
      return
    fi
    install_certificate_database "$new_database" || return
  fi
  rm -rf "$new_database"
}

import_certificate() { # DATABASE BASE64
  local database=$1
  base64 -d <<<"$2" >"$database/certificate" || return
  certutil -A -d "$database" -f "$database/pwdfile.txt" -t u,u,u -n 'Cluster Cert' -i "$database/certificate" || return
  certutil -V -d "$database" -n 'Cluster Cert' -u C
}

install_certificate_database() { # DATABASE: it becomes $path, and the old one $path.bak
  rm -rf "$path.tmp" || return
  mkdir -p "${path%/*}" || return
  cp -a "$1" "$path.tmp" || return
  sync_tree "$path.tmp" || return
  op_aside || return
  mv "$path.tmp" "$path" || return
  sync "${path%/*}" || return
  if command -v restorecon >/dev/null; then
    restorecon -R "$path"
  fi
  return 0
}

op_unregister() { # stops corosync-qdevice for good; corosync goes on showing its device until it is told to forget it
  stop_plain_unit "$unit"
  systemctl reset-failed "$unit" 2>/dev/null
  if systemctl -q is-active corosync; then
    corosync-quorumtool -f >/dev/null 2>&1
  fi
  return 0
}
