#!/bin/sh
# fuzz.sh TIME: runs each fuzzer for that long. It continues after a failure.
set -u
cd "$(dirname "$0")/.." || exit
time=$1
go=${GO:-go}
failed=""
log=$(mktemp) || exit
trap 'rm -f "$log"' EXIT

# fuzz PACKAGE NAME
fuzz() {
  "$go" test "$1" -run '^$' -fuzz "^$2\$" -fuzztime "$time" >"$log" 2>&1
  status=$?
  cat "$log"
  return $status
}

# Because of a race in Go's internal/fuzz, the end of -fuzztime is sometimes reported as a failure without an input.
has_only_run_out_of_time() {
  grep -qx ' *context deadline exceeded' "$log" && ! grep -q 'Failing input' "$log"
}

packages=$(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u)
for package in $packages; do
  names=$("$go" test "$package" -list '^Fuzz') || failed="$failed $package"
  for name in $(echo "$names" | grep '^Fuzz'); do
    echo "fuzz: $package $name"
    fuzz "$package" "$name" && continue
    has_only_run_out_of_time && fuzz "$package" "$name" && continue
    failed="$failed $package:$name"
  done
done

if [ -n "$failed" ]; then
  echo "fuzz: failed:$failed" >&2
  exit 1
fi
