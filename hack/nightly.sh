#!/bin/sh
# nightly.sh NIGHT: runs the container tests, simulations and fuzzers of one night. It continues after a failure.
set -u
cd "$(dirname "$0")/.." || exit
night=$1
go=${GO:-go}
failed=""

# part NAME COMMAND...
part() {
  name=$1
  shift
  echo "nightly: $name"
  "$@" || failed="$failed $name"
}

# simulate TESTS FLAG...
simulate() {
  tests=$1
  shift
  "$go" test -vet=off ./test/sim -count=1 -timeout 0 -run "$tests" -args "$@"
}

seeds=10000
part walks simulate TestRandomWalks -first $((night * seeds + 1)) -walks 5000
part advice simulate TestAdviceOf -first $((night * seeds + 1)) -walks 1000
part random-schedules simulate TestRandomSchedules -first $((night * seeds + 1)) -seeds $seeds
# 31 nights have every single fault.
part single-faults simulate TestEverySingleFault -first $((night % 31 + 31)) -every 31
part forecasts simulate 'TestForecastsEqualTheNextView|TestApplyConvergesUnderFaults' -first $((night * seeds + 1)) -pairs 200
part whatif simulate TestWhatIfEqualsTheOutcome -forecasts 5000
part verdicts "$go" test -vet=off ./cluster/assess/verdict -count=1 -timeout 0 -run TestEveryCommandObeysOKToStop -args -clusters 5000
# Some defects are harmless, so a small sample fails only if the tests have become much weaker.
part mutation make mutate SEED="$night" N=20 MUTATE_FLAGS='-budget 1m -min 40'
part fuzzing make fuzz FUZZTIME=10s
part nodes "$go" run ./test/suite/run -night "$night" nightly
part breakages "$go" test -vet=off -tags node ./test/e2e/breakages -count=1 -parallel 2 -timeout 1h -run TestNodeDoctorRepairsDrawnBreakages \
  -args -breakages 4 -first-breakage $((night * 10))

if [ -n "$failed" ]; then
  echo "nightly: failed:$failed; repeat with: make test-nightly NIGHT=$night" >&2
  exit 1
fi
echo "nightly: night $night has passed"
