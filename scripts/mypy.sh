#!/usr/bin/env bash
# Type-checks all Python source, except tests and the files in untyped-python.txt.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

mapfile -t files < <(find ./*/ -name '*.py' -not -path './build/*' | cut -c 3- |
  grep -vE '(^|/)(test|tests|testdata)/' | grep -vxFf scripts/untyped-python.txt)
python=$(scripts/venv.sh mypy==2.5.0 numpy==2.6.0)
exec "$python" -m mypy --config-file scripts/mypy.ini --cache-dir "$ASSAY_TOOLS/mypy" "${files[@]}"
