#!/usr/bin/env bash
# Builds the documentation site into build/docs. It needs no server and no network, also for its search.
# A broken link or anchor, and a page that docs/README.md does not list, fail the build.
#
#     docs.sh          build it
#     docs.sh serve    serve it, and build it again after each edit
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

mapfile -t requirements < <(grep -v '^#' scripts/docs/requirements.txt)
python=$(scripts/venv.sh "${requirements[@]}")

# Search needs this on a page that is opened from a file. The theme would load it from a CDN.
shim_version=1.0.4
export ASSAY_DOCS_SHIM="$ASSAY_TOOLS/iframe-worker/$shim_version/iframe-worker.js"
scripts/npm-file.sh iframe-worker "$shim_version" package/shim/index.js \
  e8e412dbcfea9b7e31b5ffa288d7b6035915e714c542f4176a0cdbe262fc9609 "$ASSAY_DOCS_SHIM" "2 kB"

export NO_MKDOCS_2_WARNING=true
"$python" -m mkdocs "${1:-build}" --config-file scripts/docs/mkdocs.yml
echo "docs: open file://$ASSAY_ROOT/build/docs/index.html"
