#!/usr/bin/env bash
# Runs `make test`, `make check` and `make check-all`. See test/README.md.
#
#     test.sh          make test: the quick unit tests and the smoke tests
#     test.sh check    make check: the rest of CI
#     test.sh all      make check-all: both of these, and everything that CI leaves out
#     test.sh PART     one part of make check-all; `test.sh help` lists the parts
#     test.sh short    only the quick unit tests
#
# The first stage that fails ends the run. TEST_CACHE=off switches Go's test cache off.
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

# In a concurrent package, nearly every test has goroutines that share state, so the race detector runs all unit tests.
# In a partly concurrent package, most tests only compute, so it runs only the quick tests that start goroutines.
# CI has the packages on the path of a frame, and leaves the others to `make check-all`.
concurrent_in_ci=(
  ./internal/server ./internal/line/arming ./clients/go/camera/... ./cluster/... ./internal/pipeline
  ./inspection/syncutil ./proto/shm ./inference/batch
)
partly_concurrent_in_ci=(./inference ./inference/device ./internal/store/... ./internal/server/*/)
concurrent_others=(
  ./internal/report/delivery ./internal/capture/agent ./internal/capture/files ./internal/line/hermes/bridge
  ./internal/loadgen
)
partly_concurrent_others=(
  ./internal/postgres ./internal/line/plc ./internal/line/hermes ./internal/access/... ./internal/plant/catalog
  ./internal/plant/settings ./internal/report/alarm/monitor
)
# SQLite is C that was translated to Go. Instrumenting it takes most of the time, and checks none of our code.
# The driver, modernc.org/sqlite, stays instrumented. The linker may take its copy of the generic code of sync.Map for
# the whole program, and the detector would then miss what a sync.Map synchronises, and report races that are none.
race=(-race '-gcflags=modernc.org/...=-dwarf=false -race=false -d=checkptr=0'
  '-gcflags=modernc.org/sqlite=-dwarf=false -d=checkptr=0')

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
last_results=/dev/null # the events of the latest stage, in the format of `go test -json`

max_flaky=2
flaky_report=${FLAKY_REPORT:-$results/flaky.txt}
[ -n "${FLAKY_REPORT:-}" ] || : >"$flaky_report"

report=()
current=
since=0
stage() { # NAME COMMAND...
  current=$1
  since=$SECONDS
  last_results=/dev/null
  printf '\n== %s\n' "$current"
  "${@:2}"
  report+=("$(printf '%6d s  %s' $((SECONDS - since)) "$current")")
  current=
}

# A CI service may show only the end of a log, so the times, the FLAKY tests and the failed tests come last.
finish() {
  local status=$?
  printf '\n== stages\n'
  [ ${#report[@]} -eq 0 ] || printf '%s\n' "${report[@]}"
  [ -z "$current" ] || printf '%6d s  %s FAILED\n' $((SECONDS - since)) "$current"
  printf '%6d s  total\n' "$SECONDS"
  if [ -s "$flaky_report" ]; then
    printf '\n== tests that passed only when they were repeated. Each of them is a bug.\n'
    cat "$flaky_report"
  fi
  [ "$status" -eq 0 ] || name_failed_tests
  exit "$status"
}

name_failed_tests() {
  sed -nE 's/.*"Action":"fail","Package":"([^"]*)"(,"Test":"([^"]*)")?.*/FAIL \1 \3/p' "$last_results" |
    sed -n '1s/^/\n== failed tests\n/; 1,12p' || true
}

# gotestsum shows one line a package, the output of what failed, and every skipped test with its reason.
go_test() { # NAME, flags of go test, packages
  local cache=()
  [ "${TEST_CACHE:-}" != off ] || cache=(-count=1)
  last_results=$results/go-$1.json
  build/gotestsum --format pkgname --format-hide-empty-pkg \
    --jsonfile "$last_results" -- -vet=off -timeout=30m "${cache[@]}" "${linker[@]}" "${@:2}"
}

browser_test() { # NAME, flags of Playwright
  local status=0
  last_results=$results/browser-$1.json
  : >"$results/playwright.json"
  scripts/web.sh run --output "$PWD/build/browser-tests/$1" "${@:2}" || status=$?
  mv "$results/playwright.json" "$last_results"
  return "$status"
}

# Converts the browser tests among the lines of a list such as test/ci.txt into a file for Playwright's --test-list.
playwright_list=$PWD/$results/playwright-list.txt
write_playwright_list() { sed -nE '/^web\/e2e\//{ s///; s/ / › /; p }' >"$playwright_list"; }

# Runs each failed test of the latest stage once more, alone. It fails unless scripts/flaky allows that, and all pass.
repeat_failures() {
  local repeated failures place name output
  repeated=$(grep -c '^FLAKY ' "$flaky_report") || true
  failures=$(go run ./scripts/flaky test/repeatable.txt "$last_results" $((max_flaky - repeated)) "$results")
  while IFS=$'\t' read -r -u 3 place name output; do
    printf '\n== once more, alone: %s %s\n' "$place" "$name"
    if [[ $place == web/* ]]; then
      write_playwright_list <<<"$place $name"
      browser_test repeat --test-list "$playwright_list"
    else
      go_test repeat -count=1 -run "^$name\$" "./$place"
    fi
    grep -q '"Action":"pass","Package":"[^"]*","Test"' "$last_results" # A skipped test has not passed.
    {
      echo "FLAKY $place $name"
      # A node's log may follow the failure. The stage has already printed all of it.
      head -n 40 "$output" | cut -c 1-300 | sed 's/^/    /'
    } >>"$flaky_report"
  done 3<<<"$failures"
}

# The functions below pass on lists of tests, which have a line "FOLDER NAME" for each test.

# Prints the folders of the given packages, relative to the checkout.
folders_of() { go list "$@" | sed "s|^$(go list -m)/||"; }

# Prints the folders of the packages outside test/e2e. The longest come first.
unit_folders() { folders_of ./internal/store ./inference ./... | grep -v '^test/e2e/'; }

# Reads folders, and lists those of their tests whose source matches a pattern.
tests_matching() { # PATTERN
  # shellcheck disable=SC2016 # these are awk's variables
  xargs -d '\n' -I '{}' find '{}' -maxdepth 1 -name '*_test.go' -print0 | PATTERN=$1 xargs -0 awk '
    /^func / { name = /^func (Test|Fuzz|Example)/ && !/^func TestMain\(/ ? substr($2, 1, index($2, "(") - 1) : "" }
    name && $0 ~ ENVIRON["PATTERN"] { folder = FILENAME; sub(/\/[^\/]*$/, "", folder); print folder, name; name = "" }'
}
# Turns a list into the argument of -run or -skip.
name_pattern() { printf '^(%s)$' "$(cut -d ' ' -f 2 | LC_ALL=C sort -u | paste -sd '|')"; }

# Keeps the tests that test/ci.txt names, or all other tests. A line with only a folder names all tests of that folder.
only() { # ci|others
  awk -v wanted="$1" 'NR == FNR { listed[$0]; next } (($0 in listed) || ($1 in listed)) == (wanted == "ci")' test/ci.txt -
}

run_listed() { # NAME LIST, flags of go test
  local packages
  mapfile -t packages < <(awk '!seen[$1]++ { print "./" $1 }' <<<"$2")
  go_test "$1" "${@:3}" -run "$(name_pattern <<<"$2")" "${packages[@]}" || repeat_failures
}

# A unit test is slow if it asks testing.Short or calls testenv.Need. The quick tests are selected with -skip, and the
# others with the same pattern, so no test can fall between the two. -short is not used, because it would make the
# property tests draw fewer cases.
not_quick() { unit_folders | tests_matching 'testing\.Short\(\)|testenv\.Need\(|^func TestIntegration' | name_pattern; }

quick_go_tests() {
  local packages guard=()
  mapfile -t packages < <(unit_folders)
  # A cached test must not start a child process, and an empty PATH makes most attempts fail. Go caches nothing with
  # -exec, so this is checked only where the cache is off anyway, as in CI.
  [ "${TEST_CACHE:-}" != off ] || guard=(-exec 'env PATH=/nonexistent')
  go_test quick "${guard[@]}" -p "$packages_at_once" -skip "$(not_quick)" "${packages[@]/#/./}"
}

# The test cache cannot see what a child process reads, so it is off for the tests that may start one.
slow_go_tests() { # ci|others
  local pattern tests
  pattern=$(not_quick)
  tests=$(unit_folders | tests_matching . | grep -E " ${pattern#^}" | only "$1")
  run_listed "slow-$1" "$tests" -count=1 -p "$packages_at_once" -parallel 8
}

race_tests() { # NAME PACKAGE...
  go_test "race-$1" "${race[@]}" -p "$packages_at_once" -skip '^TestIntegration' "${@:2}"
}

partial_race_tests() { # NAME PACKAGE...
  local tests
  tests=$(folders_of "${@:2}" | tests_matching 'go func|go [a-z.]+\(|\.Go\(|synctest\.')
  run_listed "race-partly-$1" "$tests" "${race[@]}" -short -p "$packages_at_once" -skip "$(not_quick)"
}

e2e_flags=(-count=1 -parallel $(($(nproc) + 1)))
smoke_list=$(printf 'test/e2e/node %s\n' "${smoke_tests[@]}")

smoke_go_tests() {
  local name
  for name in "${smoke_tests[@]}"; do
    grep -q "^func $name(" test/e2e/node/*_test.go ||
      { echo "test: test/e2e/node has no $name. Correct smoke_tests in scripts/test.sh." >&2; return 1; }
  done
  run_listed smoke "$smoke_list" "${e2e_flags[@]}"
}

e2e_go_tests() { # ci|others
  local tests
  # The plant simulation mostly waits for its outages, so it starts first, and runs beside the other packages.
  tests=$(folders_of ./test/e2e/plant ./test/e2e/... | tests_matching . | grep -vxF "$smoke_list" | only "$1")
  run_listed "e2e-$1" "$tests" "${e2e_flags[@]}" -p $(($(nproc) + 1))
}

browser_tests() { # smoke|ci|others
  write_playwright_list <test/ci.txt
  case $1 in
    smoke) browser_test "$1" --grep @smoke ;;
    ci) browser_test "$1" --grep-invert @smoke --test-list "$playwright_list" ;;
    others) browser_test "$1" --grep-invert @smoke --test-list-invert "$playwright_list" ;;
  esac || repeat_failures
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
  build_test_programs
  go build -ldflags='-s -w' -tags gocv_specific_modules,assay_failpoint \
    -o build/test-programs-assay_failpoint/ ./cmd/assayd
}

# The programs have a folder of their own, because build_into makes an assay-opcua without open62541.
opcua() {
  scripts/opcua.sh build/test-opcua -s -w
  ln -sf ../test-programs/assay{,d} build/test-opcua/
  ASSAY_PROGRAMS=$PWD/build/test-opcua scripts/opcua-clients.sh smoke
}

setup() { # what scripts/setup.sh installs
  scripts/setup.sh "$1"
  # The page is embedded in the node, so it is built before anything is compiled.
  scripts/web.sh
  # `go tool` would use other compiler flags, and so compile the standard library a second time.
  go build -modfile=scripts/tools/go.mod -ldflags='-s -w' -o build/ gotest.tools/gotestsum
}

part_short() {
  stage "unit tests: page" scripts/web.sh test
  stage "unit tests: Go" quick_go_tests
}

# Each function with a comment on its first line is a part of `make check-all`.

part_test() { # make test: the quick unit tests and the smoke tests
  part_short
  stage programs build_test_programs
  stage "smoke tests: nodes" smoke_go_tests
  stage "smoke tests: browser" browser_tests smoke
}

part_static() { # The first half of make check: linters, generated files, earlier APIs and documentation
  stage lint scripts/lint.sh
  stage "generated files" scripts/check-generate.sh
  stage "earlier releases" scripts/releases.sh check
  stage documentation scripts/docs.sh
}

part_main() { # The second half of make check: the race detector on a frame's path, and the tests of test/ci.txt
  stage "race detector: a frame's path" race_tests ci "${concurrent_in_ci[@]}"
  stage "race detector: engine and store" partial_race_tests ci "${partly_concurrent_in_ci[@]}"
  stage programs build_all_test_programs
  stage "main slow and integration tests" slow_go_tests ci
  stage "main end-to-end tests" e2e_go_tests ci
  stage "OPC UA" opcua
  stage "main browser tests" browser_tests ci
}

part_builds() { # The builds without OpenCV and for Windows
  stage "build without OpenCV" build_untagged
  stage "build for Windows" build_for_windows
}

part_race() { # The race detector outside a frame's path
  stage "race detector: other concurrent packages" race_tests others "${concurrent_others[@]}"
  stage "race detector: other concurrent tests" partial_race_tests others "${partly_concurrent_others[@]}"
}

part_integration() { # The slow unit tests and the integration tests that CI leaves out
  stage programs build_all_test_programs
  stage "other slow and integration tests" slow_go_tests others
}

part_e2e() { # The end-to-end tests that CI leaves out
  stage programs build_all_test_programs
  stage "other end-to-end tests" e2e_go_tests others
}

part_browser() { # The browser tests that CI leaves out
  stage programs build_test_programs
  stage "other browser tests" browser_tests others
}

all_parts() { sed -nE 's/^part_([a-z0-9]+)\(\) \{ # (.*)/\1\t\2/p' scripts/test.sh; }

parts=("${1:-test}")
needs=check
case ${parts[0]} in
  help)
    all_parts | awk -F '\t' '{ printf "  %-20s %s\n", "PART=" $1, $2 }'
    exit
    ;;
  test | short) needs="test" ;;
  check) parts=(static main) ;;
  all) mapfile -t parts < <(all_parts | cut -f 1) ;;
esac
if ! declare -F "part_${parts[0]}" >/dev/null; then
  echo "test: there is no part '$1'. 'make check-all PART=help' lists the parts." >&2
  exit 2
fi
trap finish EXIT
stage setup setup "$needs"
for part in "${parts[@]}"; do "part_$part"; done
