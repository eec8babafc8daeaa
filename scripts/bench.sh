#!/usr/bin/env bash
# Measures the node beside ONNX Runtime alone, mosec and an earlier commit (benchmarks/README.md). It prints the table,
# and keeps the results in build/bench as text for benchstat and as JSON. It exits with 1 if a guard is broken.
# The machine must be idle. See bench-common.sh for BENCH_BEFORE and BENCH_MOSEC.
#
#   CASES=throughput,deadline-goodput/load-2   only these
#   BENCH_QUICK=1                    one short run for each figure: that it works, not how fast it is
#   BENCH_ROUNDS=16  BENCH_TURN=2s   rounds of a scenario, length of one turn
#   BENCH_PAIRS=7  BENCH_UNIT=5s     pairs of any other figure, length of one run
#   BENCH_VARIANTS=PROGRAM,PROGRAM   further assayd that take turns in the rounds
#   BENCH_OPENVINO=1                 our nodes run their models in OpenVINO; in the deadline cases, an int8 variant
#   BENCH_OUT=DIR                    where the results go; default: build/bench
#   BENCH_NAME=deadlines             ends the names of its files
#   BENCH_PROFILES=DIR               CPU profiles of the node, for `go tool pprof`; they cost it some speed
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/bench-common.sh

pairs=7 unit=5s rounds=16 turn=2s
[ -z "${BENCH_QUICK:-}" ] || { pairs=1 unit=1s rounds=1 turn=500ms; }
[ -z "${BENCH_OPENVINO:-}" ] || scripts/setup.sh openvino
# The node with failpoints can let its models sleep, for the cluster and GPU benchmarks.
build_node build/bench/assayd-failpoints assay_failpoint
go build -ldflags -w -o build/bench/ ./cmd/assay ./benchmarks/cmd/bench
exec build/bench/bench "${common[@]}" -assayd build/bench/assayd -failpoints build/bench/assayd-failpoints \
  -before-failpoints "$before_failpoints" -variants "${BENCH_VARIANTS:-}" -name "${BENCH_NAME:-}" \
  -openvino "${BENCH_OPENVINO:+$ASSAY_TEST_OPENVINO_LIB}" -pairs "${BENCH_PAIRS:-$pairs}" -unit "${BENCH_UNIT:-$unit}" \
  -rounds "${BENCH_ROUNDS:-$rounds}" -turn "${BENCH_TURN:-$turn}"
