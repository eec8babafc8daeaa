#!/usr/bin/env bash
# Measures a node on an NVIDIA card, beside mosec, the network alone and the host alone (benchmarks/card_run.go). It
# prints the tables, and keeps gpu.txt, gpu.json and the servers' logs in build/bench after each workload.
#
#   CASES=resnet50,fine           only these of resnet50, yolov8n, yolov8n-batch1, yolov8s-tiles and fine
#   BENCH_CONTENDERS=node,host    only these of node, mosec and host
#   BENCH_UNIT=2s                 the length of one run
#   BENCH_LIMIT=6m                stop after this time, and keep the results so far
#   BENCH_SETTINGS='a=1 b=2'      further settings of all nodes
#   BENCH_MOSEC_SETTINGS='WORKERS=4 BATCH=8,DECODERS=8 WORKERS=2 BATCH=16'   what mosec tries
#   BENCH_OUT=DIR                 where the results go
#   BENCH_PROFILES=DIR            CPU profiles of the nodes, for go tool pprof
#   BENCH_QUICK=1                 two frames in flight: that it works, not how fast it is
#   BENCH_ADAPTER=software        a quick run on lavapipe, which needs no card; mosec then uses the CPU
#   INSPECTION_DATA=DIR           has teach/commutator, for the workload fine
#   PACK=DIR                      measure nothing, but write a folder for another machine: see gpu/pack.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/gpu/build.sh
[ -z "${PACK:-}" ] || exec scripts/gpu/pack.sh bench "$PACK"

mosec=$(<benchmarks/peers/mosec-version.txt)
mapfile -t requirements < <(grep -v '^#' benchmarks/peers/requirements.txt)
if [ "${BENCH_ADAPTER:-}" = software ]; then
  scripts/setup.sh gpu
  export BENCH_QUICK=1 VK_DRIVER_FILES=$ASSAY_LAVAPIPE/icd.json MESA_SHADER_CACHE_DIR=$PWD/build/shader-cache
  provider=webgpu libraries=$ASSAY_LAVAPIPE/loader
  build_programs build/gpu
else
  need_card "BENCH_ADAPTER=software runs the benchmark on a software adapter, and PACK=DIR packs it for another machine."
  scripts/setup.sh
  build_programs build/gpu
  install_cuda build/gpu/assayd
  export ASSAY_ONNXRUNTIME_LIB=$ASSAY_TEST_CUDA_LIB
  # mosec uses the same copy of NVIDIA's libraries as the node.
  provider=cuda libraries=$(dirname "$(realpath "${ASSAY_TEST_CUDA_LIB%/*}/libonnxruntime_providers_cuda.so")")
  requirements=("${requirements[@]/#onnxruntime=/onnxruntime-gpu=}")
fi
go build -ldflags "$(link_flags)" -o build/gpu/ ./benchmarks/cmd/card
[[ ! ${CASES:-fine} =~ fine ]] || scripts/fine.sh --optional build/bench/fine
python=$(scripts/venv.sh "${requirements[@]}" "mosec==$mosec")

export LD_LIBRARY_PATH=$libraries${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} INSPECTION_DATA=${INSPECTION_DATA:-../shared/data}
run_benchmark build/gpu -provider "$provider" -backbone "$PWD/build/bench/fine" -python "$python" -mosec "$mosec" \
  -commit "$(git describe --always --dirty 2>/dev/null || echo unversioned)"
