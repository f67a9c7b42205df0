#!/bin/sh
# Runs ShellCheck and shfmt on all shell scripts. Those for nodes are checked as they are sent: joined as
# cluster/node/script/joined.txt says. They stay in dist/scripts, where the line numbers of findings can be looked up.
# `shfmt -i 2 -w FILE` corrects the format.
set -eu
cd "$(dirname "$0")/.."
sources=cluster/node/script
joined=dist/scripts

rm -rf "$joined"
mkdir -p "$joined"
grep '^[a-z]' "$sources/joined.txt" | while read -r name files; do
  for file in $files; do
    cat "$sources/$file"
  done >"$joined/$name"
done
# The files that change a node share their variables, so they are checked together.
changes=$(cd "$sources" && { grep -lE '^(op_|# Needs: )' -- *.sh && sed -n 's/^# Needs: //p' -- *.sh; } | xargs -n 1 | sort -u)
(cd "$sources" && echo "$changes" call.sh | xargs cat) >"$joined/change"
set -- "$joined"/* ssh/loop.sh
for file in "$sources"/*.sh; do
  if ! { echo "$changes" && grep '^[a-z]' "$sources/joined.txt"; } | grep -qwF "${file##*/}"; then
    set -- "$@" "$file"
  fi
done

# Versions of ShellCheck disagree about `A && B || C` (2015), and about functions that only "$@" calls (2317, 2329).
export SHELLCHECK_OPTS='--norc --format=gcc --exclude=SC2015,SC2317,SC2329'
status=0
shellcheck --shell=bash "$@" || status=1
shellcheck hack/*.sh examples/*.sh examples/*/*.sh || status=1
shfmt -i 2 -ln bash -d "$sources"/*.sh ssh/loop.sh || status=1
shfmt -i 2 -d hack/*.sh examples/*.sh examples/*/*.sh || status=1
exit "$status"
