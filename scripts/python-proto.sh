#!/usr/bin/env bash
# Generates the messages of the Python camera client from proto/. The old generator is on purpose: what it writes runs
# with every protobuf from 4.25 on. A test compares the result with the .proto files, so this runs only when they
# change.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

package=clients/python/assay_camera/_proto
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
scripts/setup.sh client
/usr/bin/python3 -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet --only-binary :all: grpcio-tools==1.62.3 'setuptools<81' # wheels for Python 3.7 to 3.12
"$work/venv/bin/python" -m grpc_tools.protoc -I proto --python_out="$work" --pyi_out="$work" \
  assay/v1/types.proto assay/v1/inspection.proto
for file in "$work"/assay/v1/*; do
  # The generator knows packages by their .proto's folder alone; ours lie inside the client.
  sed 's/^from assay\.v1 import/from . import/' "$file" >"$package/$(basename "$file")"
done
