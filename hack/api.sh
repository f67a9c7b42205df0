#!/bin/sh
# What was written against a released commit keeps working: the exported Go API of every package
# outside internal, the commands, and the flags and JSON fields of each. They may grow, but not
# shrink. A type may move to another package if an alias stays.
# shellcheck disable=SC2086 # commands are lists of words
set -eu
cd "$(dirname "$0")/.."
go=${GO:-go}
releases='00212f6 313e1d1 6f25d21 1565fed1 dd148b14 80d20be8 831d96db'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"$go" build -o "$work/api" ./hack/api
"$go" build -trimpath -buildvcs=false -o "$work/clusterctl" ./cmd/clusterctl

# has_go_api: compiles and runs a program that uses all that the release in $old exports.
has_go_api() (
  export GOROOT PATH
  GOROOT=$("$go" env GOROOT)
  PATH=$GOROOT/bin:$PATH
  (cd "$old" && go list -f '{{if ne .Name "main"}}{{.ImportPath}}{{end}}' ./... | grep -v /internal/ | xargs "$work/api" >uses.txt) || exit
  printf '{"Replace": {"%s/hack/released/uses.go": "%s/uses.txt"}}' "$PWD" "$old" >"$old/overlay"
  go run -gcflags=-e -overlay "$old/overlay" ./hack/released
)
# words PROGRAM COMMAND...: prints what the shell's completion offers after the command.
words() { "$@" 2>/dev/null | sed -n 's/\t.*//p'; }
# commands COMMAND...: prints the released commands from this one down, one on each line.
commands() {
  echo "$*"
  "$old/bin/clusterctl" "$@" --help | grep -q -e '\[command\]' -e '^  clusterctl.* COMMAND$' || return 0
  for word in $(words "$old/bin/clusterctl" __complete "$@" ''); do (commands "$@" "$word"); done
}
# flags PROGRAM: prints each released command with each flag that it has in the program.
flags() {
  while read -r command; do
    "$1" $command --help 2>/dev/null | grep -q -e "^  clusterctl $command" -e "^  clusterctl ${command% *} .*|${command#* }" || continue
    words "$1" __complete $command - | sed "s/^/clusterctl $command /"
  done <"$old/commands"
}

broken=0
for release in $releases; do
  git cat-file -e "$release^{commit}" 2>/dev/null || {
    echo "api: commit $release is not in this clone: git fetch --unshallow" >&2
    exit 1
  }
  old=$work/$release
  mkdir "$old"
  git archive "$release" | tar -x -C "$old"
  if ! has_go_api; then
    echo "the Go API is not compatible with commit $release any more"
    broken=1
  fi
  (cd "$old" && "$go" build -trimpath -buildvcs=false -o bin/clusterctl ./cmd/clusterctl) # its help has the name of its file
  commands >"$old/commands"
  flags "$old/bin/clusterctl" | sort -u >"$old/promised"
  flags "$work/clusterctl" >"$old/kept"
  grep -qx 'clusterctl conf set --file' "$old/promised" || {
    echo "api: the released flags were not found" >&2
    exit 1
  }
  if grep -vxFf "$old/kept" "$old/promised"; then
    echo "commit $release had the commands or flags above, and they are gone"
    broken=1
  fi
done
# The JSON fields of the releases are in the testdata of these packages.
"$go" test ./cmd/clusterctl ./cluster/internal/diagnose/report ./cluster/internal/change/desired -run 'HasItsReleasedJSONFields$' || broken=1
# Completion offers neither aliases nor the hidden flags of pvecm.
while IFS=: read -r typed meant; do
  [ "$("$work/clusterctl" $typed --help)" = "$("$work/clusterctl" $meant --help)" ] || {
    echo "clusterctl $typed is gone"
    broken=1
  }
done <<'END'
remove:delnode
rm:delnode
link rm:link remove
create --link7 x --ring7_addr x --bindnet1_addr x:create
join --link7 x:join
END
exit "$broken"
