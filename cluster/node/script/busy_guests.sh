# Finds the guests of Proxmox VE that a task is working on.

# list_busy_guests DIRECTORY: prints the numbers of a node's guests that have a lock, and of all guests that migrate,
# because they may end up in that directory. A VM that is suspended to disk keeps its lock without a task.
# It fails if a file cannot be read.
list_busy_guests() (
  shopt -s nullglob
  locked=$(grep -lP '^lock: (?!suspended$)' /dev/null "$1"/{qemu-server,lxc}/*.conf) || [ $? = 1 ] || return
  migrating=$(grep -lx 'lock: migrate' /dev/null "${1%/*}"/*/{qemu-server,lxc}/*.conf) || [ $? = 1 ] || return
  printf '%s\n' "$locked" "$migrating" | sed -n 's|.*/||; s/\.conf$//p' | sort -nu | paste -s -d ' '
)
