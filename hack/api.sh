#!/bin/sh
# The exported Go API stays compatible with the first released commit: what was
# written against it goes on compiling. What may be added, may not be taken away.
# A type may move to another package if an alias stays.
# Its commands, flags and JSON keys stay, too.
set -eu
cd "$(dirname "$0")/.."
go=${GO:-go}
released=00212f6

git cat-file -e "$released^{commit}" 2>/dev/null || {
	echo "api: commit $released is not in this clone: git fetch --unshallow" >&2
	exit 1
}
old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
git archive "$released" | tar -x -C "$old"
"$go" build -o "$old/api" ./hack/api

broken=0
for package in cluster corosyncconf quorum ssh; do
	(cd "$old" && GOROOT=$("$go" env GOROOT) PATH="$(dirname "$(command -v "$go")"):$PATH" ./api . "clusterctl/$package" >uses.go)
	printf '{"Replace": {"%s/hack/released/uses.go": "%s/uses.go"}}' "$PWD" "$old" >"$old/overlay"
	if ! "$go" run -gcflags=-e -overlay "$old/overlay" ./hack/released; then
		echo "package $package is not compatible with commit $released any more"
		broken=1
	fi
done

# words PROGRAM COMMAND...: prints what the shell's completion offers after the command.
words() { "$@" 2>/dev/null | sed -n 's/\t.*//p'; }
# commands COMMAND...: prints the released commands from this one down, one on each line.
commands() {
	echo "$*"
	"$old/released" "$@" --help | grep -q '\[command\]' || return 0
	for word in $(words "$old/released" __complete "$@" ''); do (commands "$@" "$word"); done
}
# flags PROGRAM: prints each released command with each flag that it has in the program.
flags() {
	while read -r command; do
		"$1" $command --help 2>/dev/null | grep -q -e "^  clusterctl $command" -e "^  clusterctl ${command% *} .*|${command#* }" || continue
		words "$1" __complete $command - | sed "s/^/clusterctl $command /"
	done <"$old/commands"
}
# json_keys DIR: prints the keys of the documents that the commands put together themselves.
json_keys() {
	grep -rhE --include='*.go' --exclude='*_test.go' 'json:"|map\[string\]any\{|"schema": 1|^\s+"[a-z_]+": .*, "[a-z_]+": ' "$1/cmd/clusterctl" "$1/cluster" |
		grep -oE 'json:"[a-z0-9_]+|"[a-z0-9_]+":' | sed 's/^json://; s/[":]//g; s/^/JSON key /'
}
(cd "$old" && "$go" build -trimpath -buildvcs=false -o released ./cmd/clusterctl)
"$go" build -trimpath -buildvcs=false -o "$old/today" ./cmd/clusterctl
commands >"$old/commands"
{ flags "$old/released"; json_keys "$old"; } | sort -u >"$old/promised"
{ flags "$old/today"; json_keys .; } >"$old/kept"
grep -qx 'clusterctl conf set --file' "$old/promised" || { echo "api: the released flags were not found" >&2; exit 1; }
if grep -vxFf "$old/kept" "$old/promised"; then
	echo "commit $released had the commands, flags or JSON keys above, and they are gone"
	broken=1
fi
# Completion offers neither aliases nor the hidden flags of pvecm.
while IFS=: read -r typed meant; do
	[ "$("$old/today" $typed --help)" = "$("$old/today" $meant --help)" ] || { echo "clusterctl $typed is gone"; broken=1; }
done <<'END'
remove:delnode
rm:delnode
link rm:link remove
create --link7 x --ring7_addr x --bindnet1_addr x:create
join --link7 x:join
END
exit "$broken"
