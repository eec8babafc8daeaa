#!/usr/bin/env bash
# Runs the runtimes against real drivers, without a GPU: two Vulkan drivers, OpenVINO's wheel, and the CUDA provider
# with NVIDIA's driver library from conda-forge's cuda-compat.
#
# The first run downloads 1.7 GB into .tools. CUDA_WHEELS=DIR takes the CUDA wheels from a folder instead.
# Arguments go to `go test`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/gpu/build.sh

compat='cuda-compat-impl-595.45.04-h676940d_0.conda'
compat_sha256=501d1ba0dff19f595f5f5de5d7683b0741aa2e33097310bb53043d7ba0f0b549
channel=${CONDA_FORGE_MIRROR:-https://conda.anaconda.org/conda-forge}

scripts/setup.sh gpu
scripts/setup.sh openvino

install_cuda go run ./cmd/assayd

export ASSAY_TEST_CUDA_DRIVER=$ASSAY_TOOLS/cuda/${compat%.conda}
if [ ! -d "$ASSAY_TEST_CUDA_DRIVER" ]; then
  work=$(mktemp -d "$ASSAY_TEST_CUDA_DRIVER.part.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  curl --fail --silent --show-error --location --retry 3 --output "$work/$compat" "$channel/linux-64/$compat"
  sha256sum --check --quiet <<<"$compat_sha256  $work/$compat"
  unzip -p "$work/$compat" 'pkg-*.tar.zst' | tar --zstd --no-same-owner -x -C "$work" --wildcards 'cuda-compat/libcuda.so*'
  mv "$work/cuda-compat" "$ASSAY_TEST_CUDA_DRIVER"
fi

go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=30m -v -run '^TestDriver' "$@" \
  ./inference/ort ./inference/runtimes
