# Prints a line for each name in the arguments: the name, and the addresses that it has on this machine. A slow DNS
# server is not waited for.
resolve_name() {
  local address addresses=()
  while read -r address _; do
    addresses+=("$address")
  done < <(timeout 1 getent ahosts -- "$1")
  echo "$1 ${addresses[*]}"
}

for name; do
  resolve_name "$name" &
done
wait
