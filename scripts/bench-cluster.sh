#!/usr/bin/env bash
# Measures several nodes on this machine (benchmarks/README.md): who gets which frame, and what they cost their
# database. Their models sleep, so two cores are enough. CASES, BENCH_QUICK, BENCH_PAIRS, BENCH_UNIT and BENCH_OUT are
# those of bench.sh.
#
#   BENCH_BASE=COMMIT   measured in turn with this tree; empty: none. It is built once, and kept in build/bench
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

pairs=5 unit=4s
[ -z "${BENCH_QUICK:-}" ] || { pairs=1 unit=1s; }
all=cluster-scaling,forwarding-latency,unequal-nodes,slow-node,idle-statements,open-reader,far-node

# build_base PROGRAM builds the assayd of BENCH_BASE, with failpoints.
build_base() (
	. scripts/env.sh
	source=$(mktemp -d)
	trap 'rm -rf "$source"' EXIT
	git archive "$BENCH_BASE" | tar -x -C "$source"
	GOFLAGS="${GOFLAGS/-tags=/-tags=assay_failpoint,}" go build -C "$source" -o "$1" ./cmd/assayd
)

export BENCH_BASE=${BENCH_BASE-9025aff2} # the last commit before ADR 0065
if [ -z "$BENCH_BASE" ]; then
	:
elif commit=$(git rev-parse --verify --quiet --short=8 "$BENCH_BASE^{commit}"); then
	export BENCH_BASE_PROGRAM=$PWD/build/bench/assayd-$commit
	[ -x "$BENCH_BASE_PROGRAM" ] || build_base "$BENCH_BASE_PROGRAM"
else
	echo "bench-cluster: commit $BENCH_BASE is not in this clone: fetch it, or run with BENCH_BASE= to compare with none" >&2
	exit 1
fi
CASES=${CASES:-$all} BENCH_QUICK='' BENCH_PAIRS=${BENCH_PAIRS:-$pairs} BENCH_UNIT=${BENCH_UNIT:-$unit} \
	exec scripts/bench.sh
