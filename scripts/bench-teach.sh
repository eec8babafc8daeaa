#!/usr/bin/env bash
# Measures what an engineer waits for while setting up a product (benchmarks/teach.md). It prints the table, keeps it in
# build/bench, and exits with 1 if a guard is broken. The machine must be idle. See bench-common.sh for BENCH_BEFORE.
#
#   CASES=first,again              only these cases
#   BENCH_QUICK=1                  a few images and a tiny model: that it works, not how fast it is
#   BENCH_OUT=DIR                  where the results go; default: build/bench
#   INSPECTION_DATA=DIR            has teach/capsule and teach/fryum; see docs/reference/data-sets.md
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export BENCH_MOSEC=none
. scripts/bench-common.sh

go build -ldflags -w -o build/bench/ ./cmd/assay
[ -n "${BENCH_QUICK:-}" ] || scripts/fine.sh --optional build/bench/fine
IFS=, read -ra cases <<<"${CASES:-}"
out=${BENCH_OUT:-build/bench}
mkdir -p "$out"
"$(scripts/venv.sh numpy pillow)" benchmarks/teach.py --assayd build/bench/assayd --assay build/bench/assay \
  --before "$before" --backbone build/bench/fine/dinov2-small.onnx ${BENCH_QUICK:+--quick} --cases "${cases[@]}" |
  tee "$out/$(date -u +%F)-teach${CASES:+-${CASES//,/-}}.txt"
