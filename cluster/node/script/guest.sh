# Runs on the machine that joins by an invitation. It connects to the host at the first address that works, waits for
# the id of the invitation, and then gives the host a bash.
# Arguments: the id, the host's port, its public key, and its addresses. Standard input: the private key, in one line.
#
# The admin pastes this as one line: see oneLine in cluster/change/invite. So put comments on lines of their own,
# and use neither case, here-documents nor single quotes.
if [ "$UID" != 0 ]; then
  echo "this command must be run as root" >&2
  exit 1
fi
id=$1
port=$2
read -r secret
umask 077
dir=$(mktemp -d) || exit
cd "$dir" || exit
trap "cd /; rm -r \"\$dir\"" EXIT
mkfifo replies || exit
printf "%s\n" "-----BEGIN OPENSSH PRIVATE KEY-----" "$secret" "-----END OPENSSH PRIVATE KEY-----" >key
echo "member $3" >known
shift 3
for address; do
  # shellcheck disable=SC2094 # the FIFO carries the output of bash back to ssh
  ssh -T -F /dev/null -i key -p "$port" -o IdentitiesOnly=yes -o BatchMode=yes -o HostKeyAlias=member \
    -o UserKnownHostsFile=known -o StrictHostKeyChecking=yes -o ConnectTimeout=5 -o ServerAliveInterval=5 \
    "root@$address" <replies |
    while read -r line; do
      [ "$line" = "$id" ] && exec bash
    done >replies
  status=${PIPESTATUS[0]}
  [ "$status" = 255 ] || exit "$status"
done
echo "cannot log in to any cluster member: the invitation may have expired or already been used" >&2
exit 4
