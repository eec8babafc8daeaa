# What a checkout and a packed folder share: the test for a card, and the command line of the benchmark.
# shellcheck shell=bash

need_card() { # REMEDY
  nvidia-smi -L 2>/dev/null | grep '^GPU ' >/dev/null && return
  echo "There is no NVIDIA card here, because nvidia-smi lists none. $1" >&2
  exit 1
}

# Runs the benchmark with the programs of a folder, in the root of a checkout or of a packed folder.
run_benchmark() { # FOLDER FLAG...
  local programs options=(-unit "${BENCH_UNIT:-2s}")
  programs=$(realpath "$1")
  [ -z "${BENCH_QUICK:-}" ] || options+=(-quick)
  [ -z "${BENCH_PROFILES:-}" ] || mkdir -p "$BENCH_PROFILES"
  "$programs/card" -assayd "$programs/assayd" -assay "$programs/assay" "${options[@]}" \
    -only "${CASES:-}" -contenders "${BENCH_CONTENDERS:-}" -limit "${BENCH_LIMIT:-0}" \
    -settings "${BENCH_SETTINGS:-}" \
    -mosec-settings "${BENCH_MOSEC_SETTINGS:-}" -out "${BENCH_OUT:-build/bench}" -profiles "${BENCH_PROFILES:-}" "${@:2}"
}
