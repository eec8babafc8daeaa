#!/usr/bin/env bash
# Sends real images through trained networks on an NVIDIA card, and compares the answers with the CPU's
# (test/e2e/gpu/real_test.go). INSPECTION_DATA names the folder with the images.
# PACK=DIR tests nothing, but writes a folder for another machine: see gpu/pack.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/gpu/build.sh
[ -z "${PACK:-}" ] || exec scripts/gpu/pack.sh test "$PACK"

need_card "SUITE=gpu runs the same test on a software adapter, and PACK=DIR packs it for another machine."
scripts/setup.sh
scripts/fine.sh --optional build/bench/fine
build_programs build/gpu
install_cuda build/gpu/assayd
export ASSAY_ONNXRUNTIME_LIB=$ASSAY_TEST_CUDA_LIB ASSAY_TEST_PROGRAMS=$PWD/build/gpu ASSAY_TEST_PROVIDER=cuda
go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=20m -v -run '^TestRealImages' ./test/e2e/gpu
