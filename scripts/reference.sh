#!/usr/bin/env bash
# Generates the pages of docs/reference that follow from the source: settings, files, commands, metrics and APIs.
#
#     reference.sh [FOLDER]    write below FOLDER instead of the checkout
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
out=${1:-$ASSAY_ROOT}

# The tests run the same programs, so they are linked only once.
programs=$ASSAY_ROOT/build/test-programs
go build -ldflags='-s -w' -o "$programs/" ./cmd/assay ./cmd/assayd ./cmd/assay-opcua ./cmd/assay-enip ./scripts/reference
scripts/buf.sh build --as-file-descriptor-set -o "$programs/protos.binpb"
"$programs/reference" -out "$out/docs/reference" -programs "$programs" -descriptors "$programs/protos.binpb"
