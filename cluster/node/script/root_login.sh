# Asks sshd whether root may log in with a key.

# refuses_root_login: a Match block may allow the other nodes, so the node's own address stands in for theirs.
refuses_root_login() {
  local address limit=${tool_limit:-5}
  read -r address _ < <(timeout "$limit" getent ahosts "$HOSTNAME")
  timeout "$limit" sshd -T -C "user=root,host=$HOSTNAME,addr=${address:-127.0.0.1}" |
    grep -qiE '^(permitrootlogin (no|forced-commands-only)|pubkeyauthentication no)$'
} 2>/dev/null </dev/null
