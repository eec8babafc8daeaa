#!/usr/bin/env bash
# Measures four nodes on this machine (benchmarks/cluster.go): who gets which frame, and what forwarding costs. Their
# models sleep, so two cores are enough. At most 10 minutes. BENCH, BENCH_QUICK, BENCH_PAIRS, BENCH_UNIT and BENCH_OUT
# are those of bench.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Nodes and generator wake up when they want, also where others use the machine.
priority=(chrt --rr 1)
"${priority[@]}" true 2>/dev/null || { priority=(); echo "bench-cluster: there is no real-time priority here: run it as root or with CAP_SYS_NICE" >&2; }
pairs=5 unit=4s
[ -z "${BENCH_QUICK:-}" ] || { pairs=1 unit=1s; }
all=cluster-scaling,forwarding-latency,unequal-nodes,slow-node
BENCH=${BENCH:-$all} BENCH_QUICK='' BENCH_PAIRS=${BENCH_PAIRS:-$pairs} BENCH_UNIT=${BENCH_UNIT:-$unit} \
	BENCH_PRIORITY="${priority[*]}" exec scripts/bench.sh
