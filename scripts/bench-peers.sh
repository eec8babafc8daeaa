#!/usr/bin/env bash
# Measures a node beside mosec on six workloads (benchmarks/peer_workloads.go), prints the tables and keeps the results
# in build/bench. It exits with 1 if a bar is missed. Each peer gets an environment of its own in .tools/peers. A run
# takes 15 minutes, and the machine must have nothing else to do.
#
#   CASES=taught-raw,steel-jpeg     only these workloads
#   BENCH_QUICK=1                   one round, and mosec's first setting: that it works, not how fast it is
#   BENCH_PEERS=pytriton,LitServe   these too on steel-jpeg, and deadlines there; all three download about 1 GB
#   BENCH_ROUNDS=16  BENCH_UNIT=2s  rounds, length of one turn
#   BENCH_BEFORE=PROGRAM            another assayd, such as the release before, in a column of its own
#   BENCH_OUT=benchmarks/results    where a run that is to be committed goes
#   BENCH_PROFILES=DIR              CPU profiles of the node, for go tool pprof
#   BENCH_CALM=COMMAND              what runs the measurement, for a machine that others use too
#   INSPECTION_DATA=DIR             has models/yolox_nano; without it that row is not measured
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

say() { printf 'bench-peers: %s\n' "$*"; }

options=(-rounds "${BENCH_ROUNDS:-16}" -unit "${BENCH_UNIT:-2s}")
[ -z "${BENCH_QUICK:-}" ] || options=(-rounds "${BENCH_ROUNDS:-1}" -unit "${BENCH_UNIT:-2s}" -quick)
peers=${BENCH_PEERS:-}

mkdir -p build/bench ${BENCH_PROFILES:+"$BENCH_PROFILES"}
go build -ldflags "$(scripts/link-flags.sh)" -o build/bench/ ./cmd/assayd ./cmd/assay
go build -o build/bench/peers ./benchmarks/cmd/peers
if [ -n "$peers" ]; then
  GOFLAGS="${GOFLAGS/-tags=/-tags=assay_failpoint,}" \
    go build -ldflags "$(scripts/link-flags.sh)" -o build/bench/assayd-unrecorded ./cmd/assayd
fi

# Debian's Python first: pytriton brings a 3.11 of its own, which the libraries of a later 3.11 do not fit.
python=/usr/bin/python3
"$python" -c 'import ensurepip, venv' 2>/dev/null || python=python3

# install DIR PACKAGE: what pip says is kept beside the folder, for the table.
install() {
  local dir=$1 package=$2
  [ ! -e "$dir/installed" ] || return 0
  say "installing $package into $dir"
  rm -rf "$dir"
  mkdir -p "$(dirname "$dir")"
  if "$python" -m venv "$dir" && "$dir/bin/pip" install --quiet --disable-pip-version-check -r benchmarks/peers/requirements.txt "$package"; then
    touch "$dir/installed"
  fi >"$dir.log" 2>&1
  [ -e "$dir/installed" ] || say "$package could not be installed, and is left out: $(tail -n 1 "$dir.log")"
}

while read -r dir package; do
  [[ ",mosec,${peers,,}," == *",$(basename "${dir%-*}"),"* ]] || continue
  install "$dir" "$package"
done < <(build/bench/peers -list)

${BENCH_CALM:-} build/bench/peers "${options[@]}" -only "${CASES:-}" -peers "$peers" -before "${BENCH_BEFORE:-}" \
  -profiles "${BENCH_PROFILES:-}" -out "${BENCH_OUT:-build/bench}" \
  -commit "$(git describe --always --dirty 2>/dev/null || echo unversioned)"
