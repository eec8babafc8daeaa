#!/usr/bin/env bash
# Everything that must hold before a change goes in. See test/README.md.
#
#     test.sh                         static checks, then the three tiers of tests, one after the other
#     test.sh static|unit|e2e|browser one of these
#     test.sh short                   the quick unit tests
#
# The first stage that fails ends the run. Nothing is tried twice.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# Packages with goroutines that share state. Their unit tests run under the race detector.
concurrent=(
  ./clients/go/camera/... ./cluster/... ./inspection/syncutil ./internal/access/... ./internal/report/alarm
  ./internal/capture/agent ./internal/capture/files ./internal/plant/catalog ./internal/report/delivery/... ./internal/line/arming/...
  ./internal/line/hermes/... ./internal/loadgen ./internal/pipeline ./internal/server/... ./internal/plant/settings
  ./proto/shm
)
# These compute too much for that. They run in full without the race detector, and with -short under it.
concurrent_short=(./internal/store/... ./internal/line/plc ./inference)
# SQLite is C that was translated to Go. Instrumenting it takes most of the time, and checks none of our code.
race=(-race '-gcflags=modernc.org/...=-race=false -d=checkptr=0')

# Linking is half of the work of the quick unit tests. gold links a test that uses OpenCV in two thirds of the time.
linker=()
if command -v ld.gold >/dev/null; then linker=(-ldflags=-extldflags=-fuse-ld=gold); fi

# With fewer garbage collections, compiler and linker need an eighth to a fifth less CPU time.
go() { GOGC=400 GOMEMLIMIT=2GiB command go "$@"; }

# Some packages mostly wait for sockets or the disk, so more run at once than there are cores.
packages_at_once=$(($(nproc) + 2))

# The folders of the packages whose unit tests run in the stage of their integration tests, one a line.
export UNIT_TESTS_LEFT=

# Property tests draw the same cases in each run, so a failure belongs to the change. `make fuzz` draws new ones.
export RAPID_SEED=${RAPID_SEED:-1}

results=build/test-results
rm -rf "$results"
mkdir -p "$results"

report=()
current=
since=0
stage() { # NAME COMMAND...
  current=$1
  since=$SECONDS
  printf '\n== %s\n' "$current"
  "${@:2}"
  report+=("$(printf '%6d s  %s' $((SECONDS - since)) "$current")")
  current=
}

# A CI service may show only the end of a log, so the times and the names of failed tests come last.
finish() {
  local status=$?
  jobs -pr | xargs -r kill || true
  printf '\n== stages\n'
  [ ${#report[@]} -eq 0 ] || printf '%s\n' "${report[@]}"
  [ -z "$current" ] || printf '%6d s  %s FAILED\n' $((SECONDS - since)) "$current"
  printf '%6d s  total\n' "$SECONDS"
  [ "$status" -eq 0 ] || name_failed_tests
  exit "$status"
}
trap finish EXIT

name_failed_tests() {
  {
    sed -nE 's/.*"Action":"fail","Package":"([^"]*)"(,"Test":"([^"]*)")?.*/FAIL \1 \3/p' "$results"/go-*.json || true
    cat "$results/browser.txt"
  } 2>/dev/null | sed -n '1s/^/\n== failed tests\n/; 1,12p' || true
}

# gotestsum shows one line a package, the output of what failed, and every skipped test with its reason.
#   -count=1  the test cache does not see the data sets, ONNX Runtime and the programs that tests open and start
#   -vet=off  lint includes vet
go_test() { # KIND of test-exec.sh, NAME, flags of go test, packages
  go tool -modfile=scripts/tools/go.mod gotestsum --format pkgname --format-hide-empty-pkg \
    --hide-summary="${hide:-none}" --jsonfile "$results/go-$2.json" -- -count=1 -vet=off -timeout=30m \
    -exec "'$PWD/scripts/test-exec.sh' $1" "${linker[@]}" "${@:3}"
}

go_unit() { # NAME, flags of go test, packages
  go_test unit "$1" -p "$packages_at_once" "${@:2}"
}

# Prints the folders of the packages outside test/e2e, without those that the arguments name. The longest come first.
packages_without() {
  local others
  others=$(go list -f '{{.Dir}}' ./test/e2e/... "$@")
  go list -f '{{.Dir}}' ./inference ./internal/store ./... | grep -vxF "$others"
}

# Of the folders on its input, prints those that have a test named TestIntegration...
with_integration_tests() {
  local dir
  while read -r dir; do
    if grep -qs '^func TestIntegration' "$dir"/*_test.go; then echo "$dir"; fi
  done
}

# Set-up and the static checks often leave a core idle. What does not compile yet is left to its own stage.
compile_ahead() {
  nice -n 19 go list -e -export "${race[@]}" "${concurrent[@]}" "${concurrent_short[@]}" &>/dev/null &
}

# Links the programs into build/DIR, where an unchanged one need not be linked again.
build_into() { # DIR
  go list -export ./... >/dev/null
  go build -ldflags='-s -w' -o "build/$1/" ./cmd/...
}

# Without our tags gocv is not compiled: this is what somebody gets who types `go build ./...` without OpenCV.
build_untagged() {
  GOFLAGS=$ASSAY_GOFLAGS_UNTAGGED build_into untagged
}

# internal/testutil finds them there. Built now, they cost no test a part of its time limit.
build_test_programs() {
  build_into test-programs
  go build -ldflags='-s -w' -tags gocv_specific_modules,assay_failpoint -o build/test-programs-assay_failpoint/ ./cmd/assayd
}

# The programs have a folder of their own, because build_into makes an assay-opcua without open62541.
opcua() {
  scripts/opcua.sh build/test-opcua
  ln -sf ../test-programs/assay{,d} build/test-opcua/
  ASSAY_PROGRAMS=$PWD/build/test-opcua scripts/opcua-clients.sh smoke
}

# On a fresh machine apt leaves a core idle for minutes, so the linter is built meanwhile. If that fails, lint says why.
setup() { # TIER
  if [[ $1 =~ ^(all|static)$ ]]; then scripts/golangci-lint.sh version >/dev/null; fi &
  local linter=$!
  scripts/setup.sh tests
  wait "$linter" || true
}

static() {
  stage lint scripts/lint.sh
  stage "build without OpenCV" build_untagged
  stage "generated files" scripts/check-generate.sh
  stage "earlier releases" scripts/releases.sh check
  stage documentation scripts/docs.sh
  stage "build for Windows" env GOOS=windows CGO_ENABLED=0 GOFLAGS="$ASSAY_GOFLAGS_UNTAGGED" \
    go build -o build/assay.exe ./cmd/assay
}

unit() {
  local packages
  stage "unit tests: page" scripts/web.sh test
  mapfile -t packages < <(packages_without "${concurrent[@]}" | grep -vxF "$UNIT_TESTS_LEFT")
  stage "unit tests: Go" go_unit unit "${packages[@]}"
  stage "unit tests: Go, -race" go_unit race "${race[@]}" "${concurrent[@]}"
  hide=skipped stage "unit tests: Go, -race -short" go_unit race-short "${race[@]}" -short "${concurrent_short[@]}"
}

short() {
  local packages
  stage "unit tests: page" scripts/web.sh test
  mapfile -t packages < <(packages_without)
  hide=skipped stage "unit tests: Go, -short" go_unit short -short "${packages[@]}"
}

e2e() {
  local packages
  stage page scripts/web.sh
  stage programs build_test_programs
  mapfile -t packages < <(packages_without | with_integration_tests)
  stage "integration tests" go_test integration integration -p "$packages_at_once" "${packages[@]}"
  stage "end-to-end tests" go_test e2e e2e -parallel $(($(nproc) + 1)) ./test/e2e/...
  stage "OPC UA" opcua
}

browser() {
  stage "browser tests" scripts/web.sh e2e
}

all() {
  static
  UNIT_TESTS_LEFT=$(packages_without "${concurrent[@]}" | with_integration_tests)
  unit
  e2e
  browser
}

case "${1:-all}" in
  all | unit) compile_ahead ;;
  static | e2e | browser | short) ;;
  *)
    trap - EXIT
    echo "test: there is no tier '$1'. Give static, unit, e2e, browser or short." >&2
    exit 2
    ;;
esac
stage setup setup "${1:-all}"
"${1:-all}"
