#!/usr/bin/env bash
# Measures a node beside mosec on eleven workloads (benchmarks/peer_workloads.go), prints the tables and keeps the results
# in build/bench. It exits with 1 if a guard is broken. See bench-common.sh for BENCH_BEFORE and BENCH_MOSEC.
# A run takes over 20 minutes, and the machine must have nothing else to do.
#
#   CASES=taught-raw,steel-jpeg     only these workloads
#   BENCH_QUICK=1                   one round, and one setting for each of mosec's runtimes: that it works, not how fast it is
#   BENCH_DEADLINES=1               on steel-jpeg, also deadlines and a node that does not record
#   BENCH_ROUNDS=16  BENCH_UNIT=2s  rounds, length of one turn
#   BENCH_OUT=DIR                   where the results go; default: build/bench
#   BENCH_PROFILES=DIR              CPU profiles of the node, for go tool pprof
#   BENCH_CALM=COMMAND              what runs the measurement, for a machine that others use too
#   INSPECTION_DATA=DIR             has models/yolox_nano, teach/commutator and teach/screw
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/bench-common.sh

options=(-rounds "${BENCH_ROUNDS:-16}" -unit "${BENCH_UNIT:-2s}")
[ -z "${BENCH_QUICK:-}" ] || options=(-rounds "${BENCH_ROUNDS:-1}" -unit "${BENCH_UNIT:-2s}" -quick)

go build -ldflags -w -o build/bench/ ./cmd/assay ./benchmarks/cmd/peers
if [ -n "${BENCH_DEADLINES:-}" ]; then
  options+=(-deadlines)
  build_node build/bench/assayd-unrecorded assay_failpoint
fi

[[ ! ${CASES:-fine} =~ fine|loose ]] || scripts/fine.sh --optional build/bench/fine

scripts/openvino.sh
export ASSAY_OPENVINO_LIB=${ASSAY_OPENVINO_LIB:-$ASSAY_TEST_OPENVINO_LIB}
export INSPECTION_DATA=${INSPECTION_DATA:-../shared/data}
${BENCH_CALM:-} build/bench/peers "${common[@]}" "${options[@]}" -mosec "$mosec"
