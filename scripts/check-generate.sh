#!/usr/bin/env bash
# Generates into a temporary folder and compares: what is committed must be what the source says, no file more and
# none less. The checkout is not touched.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/committed" "$work/generated"

find proto -name '*.pb.go' -exec cp --parents -t "$work/committed" {} +
cp --parents proto/openapi.yaml web/src/wire.gen.ts "$work/committed"
grep -rlZ '^<!-- Generated' docs/reference | xargs -0 cp --parents -t "$work/committed"
scripts/generate.sh "$work/generated"
scripts/reference.sh "$work/generated"
if ! (cd "$work" && diff -ruN committed generated); then
  echo "check-generate: a generated file is out of date. Run 'make generate' and commit the result." >&2
  exit 1
fi
