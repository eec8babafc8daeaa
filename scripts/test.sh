#!/usr/bin/env bash
# Runs `make test` and `make check`. Between them they run every test that CI runs. See test/README.md.
#
#     test.sh                            make test: go vet, the quick unit tests and the smoke tests
#     test.sh check                      make check: everything else
#     test.sh static|unit|e2e|browser    one whole tier, whichever of the two commands its tests belong to
#     test.sh short                      only the quick unit tests
#
# The first stage that fails ends the run, and nothing is tried twice. TEST_CACHE=off switches Go's test cache off.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# The end-to-end tests of `make test`. They are all in test/e2e/node, so that only one test program must be linked.
smoke_tests=(
  TestStreamedFramesBecomeQueryableResults
  TestBatchedFramesGetTheirOwnDefects
  TestClusterMembersDiscoverEachOther
  TestForwardedFrameIsRecordedByTheReceivingNode
  TestFrameSentToTwoNodesHasOneResult
  TestKilledNodeLosesNoResult
  TestInterlockRefusesWhileAFrameIsUncommitted
  TestNodeOnPostgreSQL
  TestBoardIsReviewedOverHTTP
)

# Packages in which nearly every test has goroutines that share state. The race detector runs all their unit tests.
concurrent=(
  ./clients/go/camera/... ./cluster/... ./inspection/syncutil ./internal/capture/agent ./internal/capture/files
  ./internal/report/delivery ./internal/line/arming ./internal/line/hermes/bridge ./internal/loadgen
  ./internal/pipeline ./internal/server ./proto/shm
)
# Packages in which most tests only compute. The race detector runs those of their quick tests that start goroutines.
partly_concurrent=(
  ./internal/store/... ./internal/postgres ./inference ./internal/line/plc ./internal/line/hermes ./internal/access/...
  ./internal/plant/catalog ./internal/plant/settings ./internal/report/alarm/monitor ./internal/server/*/
)
# SQLite is C that was translated to Go. Instrumenting it takes most of the time, and checks none of our code.
# A report of a race needs no debug information.
race=(-race -gcflags=all=-dwarf=false '-gcflags=modernc.org/...=-dwarf=false -race=false -d=checkptr=0')

# With fewer garbage collections, the Go tools and the tests need less CPU time. The limit keeps large heaps in bounds.
export GOGC=400 GOMEMLIMIT=2GiB
# gold links a test that uses OpenCV in two thirds of the time.
linker=()
if command -v ld.gold >/dev/null; then linker=(-ldflags=-extldflags=-fuse-ld=gold); fi

# Some packages mostly wait for sockets or the disk, so more run at once than there are cores.
packages_at_once=$(($(nproc) + 2))

# Property tests draw the same cases in each run, so a failure belongs to the change. `make fuzz` draws new ones.
export RAPID_SEED=${RAPID_SEED:-1}

results=build/test-results
mkdir -p "$results"
rm -f "$results/browser.txt"
go_results=()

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
    sed -nE 's/.*"Action":"fail","Package":"([^"]*)"(,"Test":"([^"]*)")?.*/FAIL \1 \3/p' /dev/null "${go_results[@]}" || true
    cat "$results/browser.txt"
  } 2>/dev/null | sed -n '1s/^/\n== failed tests\n/; 1,12p' || true
}

# gotestsum shows one line a package, the output of what failed, and every skipped test with its reason.
go_test() { # NAME, flags of go test, packages
  local cache=()
  [ "${TEST_CACHE:-}" != off ] || cache=(-count=1)
  go_results+=("$results/go-$1.json")
  go tool -modfile=scripts/tools/go.mod gotestsum --format pkgname --format-hide-empty-pkg \
    --jsonfile "$results/go-$1.json" -- -vet=off -timeout=30m "${cache[@]}" "${linker[@]}" "${@:2}"
}

# Prints the folders of the packages outside test/e2e, without those that the arguments name. The longest come first.
packages_without() {
  local others
  others=$(go list -f '{{.Dir}}' ./test/e2e/... "$@")
  go list -f '{{.Dir}}' ./inference ./internal/store ./... | grep -vxF "$others" | awk '!seen[$0]++'
}

# Reads folders, and prints "FOLDER NAME" for each of their tests whose source matches a pattern.
tests_matching() { # PATTERN
  # shellcheck disable=SC2016 # these are awk's variables
  xargs -d '\n' -I '{}' find '{}' -maxdepth 1 -name '*_test.go' -print0 | PATTERN=$1 xargs -0 awk '
    /^func / { name = /^func Test/ ? substr($2, 1, index($2, "(") - 1) : "" }
    name && $0 ~ ENVIRON["PATTERN"] { folder = FILENAME; sub(/\/[^\/]*$/, "", folder); print folder "\t" name; name = "" }'
}
folders() { cut -f 1 | awk '!seen[$0]++'; }
# Turns names into the argument of -run or -skip.
name_pattern() { printf '^(%s)$' "$(cut -f 2 | LC_ALL=C sort -u | paste -sd '|')"; }

# A unit test is slow if it asks testing.Short or calls testenv.Need. The quick tests are selected with -skip, and the
# others with -run and the same pattern, so no test can fall between the two. -short is not used, because it would make
# the property tests draw fewer cases.
is_slow='testing\.Short\(\)|testenv\.Need\('
is_integration='^func TestIntegration'
not_quick() { packages_without | tests_matching "$is_slow|$is_integration"; }

# go vet's check of unkeyed fields is left to golangci-lint, which knows the exceptions that we make.
vet() { go vet -composites=false ./...; }

quick_go_tests() {
  local packages guard=()
  mapfile -t packages < <(packages_without)
  # A cached test must not start a child process, and an empty PATH makes most attempts fail. Go caches nothing with
  # -exec, so this is checked only where the cache is off anyway, as in CI.
  [ "${TEST_CACHE:-}" != off ] || guard=(-exec 'env PATH=/nonexistent')
  go_test quick "${guard[@]}" -p "$packages_at_once" -skip "$(not_quick | name_pattern)" "${packages[@]}"
}

# The test cache cannot see what a child process reads, so it is off for the tests that may start one.
slow_go_tests() { # NAME, the pattern of their source
  local tests packages
  # The race detector runs the slow unit tests of the concurrent packages.
  tests=$(packages_without "${concurrent[@]}" | tests_matching "$2")
  [[ $2 != *"$is_integration"* ]] || tests+=$'\n'$(packages_without | tests_matching "$is_integration")
  mapfile -t packages < <(folders <<<"$tests")
  go_test "$1" -count=1 -p "$packages_at_once" -parallel 8 -run "$(name_pattern <<<"$tests")" "${packages[@]}"
}

race_tests() {
  local tests packages
  go_test race "${race[@]}" -p "$packages_at_once" -skip '^TestIntegration' "${concurrent[@]}"
  tests=$(go list -f '{{.Dir}}' "${partly_concurrent[@]}" | tests_matching 'go func|go [a-z.]+\(|\.Go\(|synctest\.')
  mapfile -t packages < <(folders <<<"$tests")
  go_test race-partly "${race[@]}" -short -p "$packages_at_once" -run "$(name_pattern <<<"$tests")" \
    -skip "$(not_quick | name_pattern)" "${packages[@]}"
}

smoke_pattern() { printf '%s\n' "${smoke_tests[@]}" | name_pattern; }

e2e_go_tests() { # NAME, flags of go test, packages
  go_test "$1" -count=1 -parallel $(($(nproc) + 1)) "${@:2}"
}

smoke_go_tests() {
  local name
  for name in "${smoke_tests[@]}"; do
    grep -q "^func $name(" test/e2e/node/*_test.go ||
      { echo "test: test/e2e/node has no $name. Correct smoke_tests in scripts/test.sh." >&2; return 1; }
  done
  e2e_go_tests smoke -run "$(smoke_pattern)" ./test/e2e/node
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

# Nobody runs this program, so it is compiled without optimisation, which is quicker.
build_for_windows() {
  GOOS=windows CGO_ENABLED=0 GOFLAGS=$ASSAY_GOFLAGS_UNTAGGED \
    go build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o build/assay.exe ./cmd/assay
}

# internal/testutil finds them there. Built now, they cost no test a part of its time limit.
build_test_programs() { build_into test-programs; }

build_all_test_programs() {
  scripts/web.sh
  build_test_programs
  go build -ldflags='-s -w' -tags gocv_specific_modules,assay_failpoint \
    -o build/test-programs-assay_failpoint/ ./cmd/assayd
}

# The programs have a folder of their own, because build_into makes an assay-opcua without open62541.
opcua() {
  scripts/opcua.sh build/test-opcua
  ln -sf ../test-programs/assay{,d} build/test-opcua/
  ASSAY_PROGRAMS=$PWD/build/test-opcua scripts/opcua-clients.sh smoke
}

# Set-up and the static checks often leave a core idle. What does not compile yet is left to its own stage.
compile_ahead() { # flags of go list, packages
  nice -n 19 go list -e -export "$@" &>/dev/null &
}

# The page is embedded in the node, so it is built before anything is compiled.
setup() { # what scripts/setup.sh installs
  scripts/setup.sh "$1"
  scripts/web.sh
}

static_checks() {
  stage lint scripts/lint.sh
  stage "build without OpenCV" build_untagged
  stage "generated files" scripts/check-generate.sh
  stage "earlier releases" scripts/releases.sh check
  stage documentation scripts/docs.sh
  stage "build for Windows" build_for_windows
}

quick_unit_tests() {
  stage "unit tests: page" scripts/web.sh test
  stage "unit tests: Go" quick_go_tests
}

run_test() {
  stage setup setup test
  stage "go vet" vet
  quick_unit_tests
  stage programs build_test_programs
  stage "smoke tests: nodes" smoke_go_tests
  stage "smoke tests: browser" scripts/web.sh smoke
}

run_check() {
  compile_ahead "${race[@]}" "${concurrent[@]}" "${partly_concurrent[@]}"
  stage setup setup check
  static_checks
  stage "race detector" race_tests
  stage programs build_all_test_programs
  stage "slow and integration tests" slow_go_tests slow "$is_slow|$is_integration"
  stage "end-to-end tests" e2e_go_tests e2e -skip "$(smoke_pattern)" ./test/e2e/...
  stage "OPC UA" opcua
  stage "browser tests" scripts/web.sh check
}

run_short() {
  stage setup setup test
  quick_unit_tests
}

run_static() {
  stage setup setup check
  stage "go vet" vet
  static_checks
}

run_unit() {
  stage setup setup check
  quick_unit_tests
  stage "slow unit tests" slow_go_tests slow "$is_slow"
  stage "race detector" race_tests
}

run_e2e() {
  stage setup setup check
  stage programs build_all_test_programs
  stage "integration tests" slow_go_tests integration "$is_integration"
  stage "end-to-end tests" e2e_go_tests e2e ./test/e2e/...
  stage "OPC UA" opcua
}

run_browser() {
  stage setup setup check
  stage "browser tests" scripts/web.sh e2e
}

if ! declare -F "run_${1:-test}" >/dev/null; then
  trap - EXIT
  echo "test: there is no tier '$1'. Give check, static, unit, e2e, browser or short." >&2
  exit 2
fi
"run_${1:-test}"
