#!/usr/bin/env bash
# The script `run` of a folder that pack.sh has written.
#
#     ./run bench    # takes the variables of scripts/bench-gpu.sh; the results go to BENCH_OUT, or to build/bench here
#     ./run test
#
# NVIDIA's libraries come from LD_LIBRARY_PATH, which may name the folder cuda-* that `assayd runtime install cuda` has
# written, or else from NVIDIA's wheels in the environment of python3, as PyTorch installs them.
set -euo pipefail
[ -z "${BENCH_OUT:-}" ] || BENCH_OUT=$(realpath -m "$BENCH_OUT")
[ -z "${BENCH_PROFILES:-}" ] || BENCH_PROFILES=$(realpath -m "$BENCH_PROFILES")
cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=scripts/gpu/common.sh
. ./common.sh
need_card "Run this folder on a machine that has one."

wheels=$(python3 -c 'import glob, sys; print(*(d for p in sys.path for d in glob.glob(p + "/nvidia/*/lib")), sep=":")') || true
export LD_LIBRARY_PATH=$PWD/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}${wheels:+:$wheels}
export ASSAY_ONNXRUNTIME_LIB=$PWD/runtime/libonnxruntime.so.1 INSPECTION_DATA=$PWD/data ORT_DISABLE_TELEMETRY=1
bin/assayd --set 'models.providers=[cuda]' devices

case ${1:-} in
  bench)
    # mosec finds its server in PYTHONUSERBASE/bin. That variable hides the user's own packages, so they join the path.
    PYTHONPATH=$PWD/site:$(python3 -c 'import site; print(site.getusersitepackages())')
    export PYTHONPATH PYTHONUSERBASE=$PWD/site
    run_benchmark bin -backbone "$PWD/build/bench/fine" -python "$(command -v python3)" \
      -mosec "$(<benchmarks/peers/mosec-version.txt)" -commit "$(<bin/commit)" "${@:2}"
    ;;
  test)
    ASSAY_TEST_PROGRAMS=$PWD/bin ASSAY_TEST_PROVIDER=cuda \
      bin/gpu.test -test.v -test.timeout=20m -test.run='^TestRealImages' "${@:2}"
    ;;
  *)
    echo "Write ./run bench, or ./run test." >&2
    exit 2
    ;;
esac
