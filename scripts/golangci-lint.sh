#!/usr/bin/env bash
# Runs the pinned golangci-lint.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
exec scripts/go-tool.sh github.com/golangci/golangci-lint/v2/cmd/golangci-lint 2.15.0 "$@"
