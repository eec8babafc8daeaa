#!/usr/bin/env bash
# Generates all that follows from the .proto files: the Go in proto/, proto/openapi.yaml and the page's wire types.
#
#     generate.sh [FOLDER]    write below FOLDER instead of the checkout
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
out=${1:-$ASSAY_ROOT}

scripts/buf.sh generate -o "$out/proto"
scripts/buf.sh generate --template buf.gen.openapi.yaml -o "$out/proto"

tools="$ASSAY_TOOLS/generate/$(sha256sum scripts/tools/package-lock.json | cut -c1-16)"
lock_tool generate
if [ ! -e "$tools/installed" ]; then
  echo "generate: installing openapi-typescript from npm (once)" >&2
  mkdir -p "$tools"
  cp scripts/tools/package.json scripts/tools/package-lock.json "$tools/"
  (cd "$tools" && npm ci --cache "$ASSAY_TOOLS/npm" --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null)
  touch "$tools/installed"
fi
"$tools/node_modules/.bin/openapi-typescript" "$out/proto/openapi.yaml" --output "$out/web/src/wire.gen.ts" \
  --root-types --root-types-no-schema-prefix >/dev/null
