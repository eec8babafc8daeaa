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
  # Without TF32, the CUDA provider uses no tensor cores, not even for float16. Those cores prefer the layout NHWC.
  local cuda=models.provider_options.cuda
  "$programs/card" -assayd "$programs/assayd" -assay "$programs/assay" "${options[@]}" \
    -only "${CASES:-}" -contenders "${BENCH_CONTENDERS:-}" -limit "${BENCH_LIMIT:-0}" \
    -settings "${BENCH_SETTINGS:-}" -float16-settings "${BENCH_FLOAT16_SETTINGS-$cuda.use_tf32=1 $cuda.prefer_nhwc=1}" \
    -mosec-settings "${BENCH_MOSEC_SETTINGS:-}" -out "${BENCH_OUT:-build/bench}" -profiles "${BENCH_PROFILES:-}" "${@:2}"
}
