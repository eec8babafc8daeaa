#!/usr/bin/env bash
# Runs the pinned ruff.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
python=$(scripts/venv.sh ruff==0.17.9)
RUFF_NO_CACHE=true exec "$(dirname "$python")/ruff" "$@"
