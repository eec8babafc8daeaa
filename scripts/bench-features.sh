#!/usr/bin/env bash
# Times every check, image format, read and export (benchmarks/features.md). It prints the table, keeps it in
# build/bench, and exits with 1 if a guard is broken. The machine must be idle. See bench-common.sh for BENCH_BEFORE.
#
#   CASES=call,check/colour-area   only these cases; CASES=guards runs those that have a guard
#   BENCH_SIZES=12MP,1920x1200     other sizes of image
#   BENCH_PHOTO=FILE               another photo
#   BENCH_QUICK=1                  one round of each case: that it works, not how fast it is
#   BENCH_OUT=DIR                  where the results go; default: build/bench
#   INSPECTION_DATA=DIR            has teach/fryum and teach/screw; see docs/reference/data-sets.md
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
guarded=84480622 # the commit to whose times the guards refer
export BENCH_MOSEC=none BENCH_BEFORE=${BENCH_BEFORE:-$guarded}
. scripts/bench-common.sh

go build -ldflags -w -o build/bench/ ./cmd/assay
scripts/fine.sh --optional build/bench/fine
scripts/setup.sh codes
scripts/text-model.sh
export BENCH_BACKBONE=$PWD/build/bench/fine/dinov2-small.onnx

# The earlier Python client comes from the commit, or from the checkout whose bin has the earlier assayd.
checkout=${before%/*}/..
if [ -n "$before" ] && [ ! -f "$BENCH_BEFORE" ]; then
  checkout=${before%/*}
  git archive "$before_commit" clients/python | tar -x -C "$checkout"
fi
flags=()
[[ $before_commit != *$guarded* ]] || flags+=(--judge)
[ ! -d "$checkout/clients/python" ] || flags+=(--before-client "$checkout/clients/python")

IFS=, read -ra cases <<<"${CASES:-}"
IFS=, read -ra sizes <<<"${BENCH_SIZES:-}"
out=${BENCH_OUT:-build/bench}
mkdir -p "$out"
"$(scripts/venv.sh numpy opencv-python-headless onnx onnxruntime grpcio protobuf zxing-cpp)" -B benchmarks/features/run.py \
  --assayd build/bench/assayd --before "$before" "${flags[@]}" ${BENCH_QUICK:+--quick} \
  --cases "${cases[@]}" --sizes "${sizes[@]}" | tee "$out/$(date -u +%F)-features${CASES:+-some}.txt"
