#!/usr/bin/env bash
# Measures a node beside mosec on six workloads (benchmarks/peer_workloads.go), prints the tables and keeps the results
# in build/bench. It exits with 1 if a bar is missed.
# A run takes 15 minutes, and the machine must have nothing else to do.
#
#   CASES=taught-raw,steel-jpeg     only these workloads
#   BENCH_QUICK=1                   one round, and mosec's first setting: that it works, not how fast it is
#   BENCH_DEADLINES=1               on steel-jpeg, also deadlines and a node that does not record
#   BENCH_ROUNDS=16  BENCH_UNIT=2s  rounds, length of one turn
#   BENCH_BEFORE=PROGRAM            another assayd, such as the release before, in a column of its own
#   BENCH_OUT=benchmarks/results    where a run that is to be committed goes
#   BENCH_PROFILES=DIR              CPU profiles of the node, for go tool pprof
#   BENCH_CALM=COMMAND              what runs the measurement, for a machine that others use too
#   INSPECTION_DATA=DIR             has models/yolox_nano; default: ../shared/data
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

options=(-rounds "${BENCH_ROUNDS:-16}" -unit "${BENCH_UNIT:-2s}")
[ -z "${BENCH_QUICK:-}" ] || options=(-rounds "${BENCH_ROUNDS:-1}" -unit "${BENCH_UNIT:-2s}" -quick)

mkdir -p build/bench ${BENCH_PROFILES:+"$BENCH_PROFILES"}
go build -ldflags "$(scripts/link-flags.sh)" -o build/bench/ ./cmd/assayd ./cmd/assay
go build -o build/bench/peers ./benchmarks/cmd/peers
if [ -n "${BENCH_DEADLINES:-}" ]; then
  options+=(-deadlines)
  GOFLAGS="${GOFLAGS/-tags=/-tags=assay_failpoint,}" \
    go build -ldflags "$(scripts/link-flags.sh)" -o build/bench/assayd-unrecorded ./cmd/assayd
fi

export INSPECTION_DATA=${INSPECTION_DATA:-../shared/data}
mosec=0.9.8
mapfile -t requirements < <(grep -v '^#' benchmarks/peers/requirements.txt)
python=$(scripts/venv.sh "${requirements[@]}" "mosec==$mosec")
options+=(-python "$python" -mosec "$mosec")

${BENCH_CALM:-} build/bench/peers "${options[@]}" -only "${CASES:-}" -before "${BENCH_BEFORE:-}" \
  -profiles "${BENCH_PROFILES:-}" -out "${BENCH_OUT:-build/bench}" \
  -commit "$(git describe --always --dirty 2>/dev/null || echo unversioned)"
