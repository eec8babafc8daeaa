#!/usr/bin/env bash
# Measures several nodes on this machine (benchmarks/README.md): who gets which frame, and what they cost their
# database. Their models sleep, so two cores are enough. CASES, BENCH_QUICK, BENCH_PAIRS, BENCH_UNIT, BENCH_OUT and
# BENCH_BEFORE are those of bench.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

pairs=5 unit=4s
[ -z "${BENCH_QUICK:-}" ] || { pairs=1 unit=1s; }
all=cluster-scaling,forwarding-latency,unequal-nodes,fast-node,slow-node,slow-link,idle-statements,open-reader,far-node

CASES=${CASES:-$all} BENCH_QUICK='' BENCH_PAIRS=${BENCH_PAIRS:-$pairs} BENCH_UNIT=${BENCH_UNIT:-$unit} \
	BENCH_MOSEC=none BENCH_NAME=${BENCH_NAME:-cluster} exec scripts/bench.sh
