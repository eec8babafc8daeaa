#!/usr/bin/env bash
# Measures a node beside the servers that a user could install by pip instead (benchmarks/peer_run.go), prints the table
# and keeps the results in build/bench. Each peer gets an environment of its own in .tools/peers, none of it the
# project's. One that cannot be installed is named in the table. The first run downloads about 1 GB; then it takes 6
# minutes, and the machine must have nothing else to do.
#
#   BENCH_PEERS=mosec,LitServe     only these
#   BENCH_QUICK=1                  mosec alone, one run of 1 s a figure: that it works, not how fast it is
#   BENCH_ROUNDS=5  BENCH_UNIT=2s  rounds, length of one run
#   BENCH_BEFORE=PROGRAM           another assayd, such as the release before, in a column of its own
#   BENCH_OUT=benchmarks/results   where a run that is to be committed goes
#   BENCH_CALM=COMMAND             what runs the measurement, for a machine that others use too
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

say() { printf 'bench-peers: %s\n' "$*"; }

options=(-rounds "${BENCH_ROUNDS:-5}" -unit "${BENCH_UNIT:-2s}")
only=${BENCH_PEERS:-}
if [ -n "${BENCH_QUICK:-}" ]; then
  options=(-rounds 1 -unit 1s -quick)
  only=${only:-mosec}
fi

mkdir -p build/bench
go build -ldflags "$(scripts/link-flags.sh)" -o build/bench/assayd ./cmd/assayd
GOFLAGS="${GOFLAGS/-tags=/-tags=assay_failpoint,}" go build -ldflags "$(scripts/link-flags.sh)" -o build/bench/assayd-unrecorded ./cmd/assayd
go build -o build/bench/peers ./benchmarks/cmd/peers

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
  [ -z "$only" ] || [[ ",${only,,}," == *",$(basename "${dir%-*}"),"* ]] || continue
  install "$dir" "$package"
done < <(build/bench/peers -list)

${BENCH_CALM:-} build/bench/peers "${options[@]}" -only "$only" -before "${BENCH_BEFORE:-}" -out "${BENCH_OUT:-build/bench}" -commit "$(git describe --always --dirty 2>/dev/null || echo unversioned)"
