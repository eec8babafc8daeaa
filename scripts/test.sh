#!/usr/bin/env bash
# Everything that must hold before a change goes in, in stages, the quick ones first. The first stage that fails ends
# it. The seconds of each stage and their total are printed at the end, also after a failure. See docs/testing.md.
#
#     test.sh        all checks
#     test.sh short  the quick ones
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# stage NAME COMMAND...
report=()
current=
since=0
browser= # the process group of the browser tests, while they run
stage() {
  current=$1 since=$SECONDS
  shift
  printf '\n== %s\n' "$current"
  "$@"
  report+=("$(printf '%6d s  %s' $((SECONDS - since)) "$current")")
  current=
}
finish() {
  local status=$?
  [ -z "$browser" ] || kill -- "-$browser" 2>/dev/null || true
  printf '\n== stages\n'
  [ ${#report[@]} -eq 0 ] || printf '%s\n' "${report[@]}"
  [ -z "$current" ] || printf '%6d s  %s FAILED\n' $((SECONDS - since)) "$current"
  printf '%6d s  total\n' "$SECONDS"
  [ "$status" -eq 0 ] || name_failed_tests
  exit "$status"
}
trap finish EXIT

# A CI service may show only the end of a log, so the names come last. A browser test has its error and line with it.
export GOTESTSUM_JSONFILE=${GOTESTSUM_JSONFILE:-build/tests.json}
browser_log=build/browser-tests.log
rm -f "$GOTESTSUM_JSONFILE" "$browser_log"
name_failed_tests() {
  {
    sed -nE 's/.*"Action":"fail","Package":"([^"]*)"(,"Test":"([^"]*)")?.*/FAIL \1 \3/p' "$GOTESTSUM_JSONFILE"
    sed -nE 's/\x1b\[[0-9;]*m//g; /^ FAIL /{N; s/\x1b\[[0-9;]*m//g; p}; /^ ❯ .*e2e\//p' "$browser_log"
  } 2>/dev/null | sed -n '1s/^/\n== failed tests\n/; 1,12p' || true
}

check_format() {
  local unformatted
  unformatted=$(gofmt -l .)
  [ -z "$unformatted" ] || { printf 'not formatted, run gofmt -w on:\n%s\n' "$unformatted"; return 1; }
}

# Compiles every package and links the programs into build/DIR, where an unchanged one need not be linked again.
build_into() { # DIR
  go list -export ./... >/dev/null
  go build -ldflags='-s -w' -o "build/$1/" ./...
}

# Without our tags gocv is not compiled: this is what somebody gets who types `go build ./...` without OpenCV at hand.
build_untagged() { GOFLAGS=-buildvcs=false build_into untagged; }

# gotestsum shows one line a package, the output of what failed, and every skipped test with its reason.
#   -count=1  the test cache does not see the data sets, ONNX Runtime and the programs that tests open and start
#   -vet=off  vet has its own stage
#   -p        more packages than cores, because many tests wait for a timer, a disk or another process
#   -timeout  for tests that hang: a busy machine makes them slow, never red
run_tests() { # flags of go test, then packages
  go tool -modfile=scripts/tools/go.mod gotestsum --format pkgname --format-hide-empty-pkg --hide-summary="${hide:-none}" -- \
    -count=1 -vet=off -p $(($(nproc) + 2)) -timeout=60m "$@"
}

# Packages start in the order given. The longest go first, so that no core is idle at the end.
test_all() { run_tests ./internal/store ./cmd/assay ./cmd/assayd ./internal/node ./inference ./benchmarks ./internal/server ./...; }

test_short() {
  local packages
  packages=$(go list ./... | grep -vE '/(internal/node|cmd/assayd?|benchmarks)$')
  # shellcheck disable=SC2086 # one word for each package
  hide=skipped run_tests -short ./internal/store ./inference ./internal/server $packages
}

# The browser tests wait much of their time, so they run beside the Go tests. Their output is shown afterwards.
start_browser_tests() {
  # Linux shares the CPU between sessions first. In ours, the Go tests would starve the nodes' low-priority threads.
  setsid scripts/web.sh e2e </dev/null >"$browser_log" 2>&1 &
  browser=$!
}
await_browser_tests() {
  local status=0
  wait "$browser" || status=$?
  browser=
  cat "$browser_log"
  return "$status"
}

stage setup scripts/setup.sh tests
stage format check_format
stage page scripts/web.sh test
if [ "${1:-}" = short ]; then
  stage "packages, short" test_short
  exit
fi
stage compile build_into test-programs # internal/testutil/programtest finds them there
start_browser_tests
stage vet go vet ./...
stage lint make --no-print-directory lint
stage "plain build" build_untagged
stage "windows build" env GOOS=windows CGO_ENABLED=0 GOFLAGS=-buildvcs=false go build -o build/assay.exe ./cmd/assay
stage packages test_all
stage "rest of the browser tests" await_browser_tests
