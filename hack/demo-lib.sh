# What the demos share. Source it in the root of the repository.
# shellcheck shell=sh

if [ "$(id -u)" -ne 0 ]; then
  echo "demo: must be run as root to create the namespaces, mounts and cgroups for the nodes" >&2
  exit 1
fi

lab=demo-$$
trap 'bin/clusterlab down --name "$lab"' EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

# ctl runs clusterctl beside the nodes, as on an admin's own machine.
ctl() { bin/clusterlab exec --name "$lab" bin/clusterctl "$@"; }
fault() { bin/clusterlab fault "$@" --name "$lab"; }
on() { bin/clusterlab ssh --name "$lab" "$@"; }

heading() { printf '\n== %s\n' "$*"; }

# show EXIT-CODE ARG... shows a run of clusterctl, which must end like that.
show() {
  want=$1 code=0
  shift
  echo "\$ clusterctl $*"
  ctl "$@" || code=$?
  [ "$code" -eq 0 ] || echo "(exit code $code)"
  if [ "$code" -ne "$want" ]; then
    echo "demo: clusterctl $* exited with code $code, expected $want" >&2
    exit 1
  fi
}

# await SECONDS COMMAND... repeats a command until it succeeds.
await() {
  end=$(($(date +%s) + $1))
  shift
  until "$@"; do
    if [ "$(date +%s)" -ge "$end" ]; then
      echo "demo: timed out waiting for: $*" >&2
      exit 1
    fi
    sleep 1
  done
}
