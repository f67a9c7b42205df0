#!/bin/sh
# What was written against a released commit keeps working: the exported Go API of every package
# outside internal, the commands, and the flags and JSON fields of each. They may grow, but not
# shrink. A type may move to another package if an alias stays.
#
#   api.sh               checks that
#   api.sh add COMMIT    adds a release to hack/released.txt
#
# shellcheck disable=SC2086 # commands are lists of words
set -eu
cd "$(dirname "$0")/.."
go=${GO:-go}
released=hack/released.txt

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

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
# flags PROGRAM: prints each command from standard input with each flag that it has in the program.
flags() {
  while read -r command; do
    "$1" $command --help 2>/dev/null | grep -q -e "^  clusterctl $command" -e "^  clusterctl ${command% *} .*|${command#* }" || continue
    words "$1" __complete $command - | sed "s/^/clusterctl $command /"
  done
}

# unpack_release COMMIT: puts the source of a release into the directory $old.
unpack_release() {
  git cat-file -e "$1^{commit}" 2>/dev/null || {
    echo "api: commit $1 is not in this clone: git fetch --unshallow" >&2
    exit 1
  }
  old=$work/$1
  mkdir "$old"
  git archive "$1" | tar -x -C "$old"
}

if [ "${1-}" = add ]; then
  unpack_release "$2"
  (cd "$old" && "$go" build -trimpath -buildvcs=false -o bin/clusterctl ./cmd/clusterctl) # its help has the name of its file
  commands | flags "$old/bin/clusterctl" | LC_ALL=C sort -u >"$work/promised"
  grep -qx 'clusterctl conf set --file' "$work/promised" || {
    echo "api: the released flags were not found" >&2
    exit 1
  }
  grep -vxFf "$released" "$work/promised" >"$work/new" || true
  echo "release $2" | cat - "$work/new" >>"$released"
  exit
fi

"$go" build -o "$work/api" ./hack/api
"$go" build -trimpath -buildvcs=false -o "$work/clusterctl" ./cmd/clusterctl

broken=0
releases=$(sed -n 's/^release //p' "$released")
for release in $releases; do
  unpack_release "$release"
  if ! has_go_api; then
    echo "the Go API is not compatible with commit $release any more"
    broken=1
  fi
done

grep '^clusterctl ' "$released" >"$work/promised"
sed 's/^clusterctl //; s/ [^ ]*$//' "$work/promised" | sort -u | flags "$work/clusterctl" >"$work/kept"
if grep -vxFf "$work/kept" "$work/promised"; then
  echo "a release had the commands or flags above, and they are gone"
  broken=1
fi
# The JSON fields of the releases are in the testdata of these packages.
"$go" test -vet=off ./cmd/clusterctl ./cluster/internal/diagnose/report ./cluster/internal/change/desired \
  -run 'HasItsReleasedJSONFields$' || broken=1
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
