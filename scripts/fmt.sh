#!/usr/bin/env bash
# Formats all Go (gofumpt, golines), TypeScript and CSS (Prettier), Python (ruff) and Protocol Buffers (buf).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

scripts/golangci-lint.sh fmt
scripts/buf.sh format --write --exclude-path third_party/google
scripts/ruff.sh check --select I --fix --quiet
scripts/ruff.sh format --quiet
scripts/web.sh
npm --prefix web run --silent fmt
