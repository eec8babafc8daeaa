#!/usr/bin/env bash
# Checks the format of all code, and runs the linters. It runs every check, then names those that failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

failed=()
check() { # NAME COMMAND...
  "${@:2}" || failed+=("$1")
}

scripts/web.sh
check "types of the browser tests" web/node_modules/.bin/tsc -p web/e2e
check "Prettier and oxlint" npm --prefix web run --silent lint
check "ruff format" scripts/ruff.sh format --check --quiet
check "ruff" scripts/ruff.sh check --quiet
check "mypy" scripts/mypy.sh
check "shellcheck" shellcheck scripts/{,gpu/,targets/}*.sh scripts/testdata/* test/upstream/*.sh deploy/debian/{*.sh,*postinst,*postrm,*prerm} .ci/run
check "actionlint" scripts/go-tool.sh github.com/rhysd/actionlint/cmd/actionlint 1.7.12 .github/workflows/*.yaml
check "buf format" scripts/buf.sh format --diff --exit-code --exclude-path third_party/google
check "buf lint" scripts/buf.sh lint
check "golangci-lint" scripts/opcua.sh env scripts/golangci-lint.sh run ./...

if [ ${#failed[@]} -gt 0 ]; then
  printf 'lint: %s failed\n' "${failed[@]}" >&2
  echo "lint: 'make fmt' mends the format. The rest needs an edit." >&2
  exit 1
fi
