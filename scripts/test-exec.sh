#!/usr/bin/env bash
# Starts a test program for test.sh, as the -exec of `go test`. The working directory is the package's.
#
#     test-exec.sh unit|integration|e2e PROGRAM FLAG...
#
# If a line of UNIT_TESTS_LEFT names the directory, its unit tests run before its integration tests. That saves a link.
set -euo pipefail
unset GOGC GOMEMLIMIT # they are meant for compiler and linker

# Tier 1 starts no child process. The empty PATH makes most attempts fail.
unit=(env PATH=/nonexistent "${@:2}" -test.skip='^TestIntegration')

case $1 in
  unit) exec "${unit[@]}" ;;
  integration)
    while IFS= read -r dir; do
      if [ "$dir" -ef . ]; then "${unit[@]}" </dev/null; fi
    done <<<"${UNIT_TESTS_LEFT:-}"
    exec "${@:2}" -test.parallel=8 -test.run='^TestIntegration'
    ;;
  *) exec "${@:2}" ;;
esac
