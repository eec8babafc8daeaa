#!/usr/bin/env bash
# Packs the GPU's benchmark or its test into a folder that runs without the source, Go or the internet:
#
#     make bench BENCH=gpu PACK=DIR     # then, on the machine with the card: DIR/run bench
#     make test SUITE=cuda PACK=DIR     # DIR/run test
#
# Both fit into one folder. Packing again replaces the programs in DIR/bin, and keeps the large files that are there.
# The folder contains real images, whose licences may forbid you to pass it on.
#
#   PACK_PYTHON=3.12   the version of the other machine's python3, which must have NumPy and OpenCV
#   PACK_ARCH=90       keep only the kernels for this compute capability, after which the provider compresses far better
#   CUDA_WHEELS=DIR    take the wheel of onnxruntime-gpu from this folder
set -euo pipefail
mkdir -p "$2"
pack=$(realpath "$2")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. scripts/gpu/build.sh
data=$(realpath -m "${INSPECTION_DATA:-../shared/data}")

# Unpacks mosec and ONNX Runtime's GPU build. The node loads the same file of the CUDA provider as mosec does.
pack_wheels() {
  local capi=$pack/site/onnxruntime/capi library
  rm -rf "$pack/site"
  local install=(project_python -m pip install --quiet --disable-pip-version-check --no-compile --only-binary=:all:
    --python-version "${PACK_PYTHON:-3.12}" --platform manylinux_2_28_x86_64 --platform manylinux2014_x86_64
    --target "$pack/site")
  "${install[@]}" "mosec==$(<benchmarks/peers/mosec-version.txt)"
  "${install[@]}" --no-deps ${CUDA_WHEELS:+--no-index --find-links "$CUDA_WHEELS"} \
    "onnxruntime-gpu==$ASSAY_ONNXRUNTIME_VERSION"
  rm -r "$capi"/libonnxruntime.so.* "$capi"/libonnxruntime_providers_tensorrt.so "$capi"/../{transformers,tools}
  [ -z "${PACK_ARCH:-}" ] ||
    project_python scripts/gpu/keep_kernels.py "$capi/libonnxruntime_providers_cuda.so" "$PACK_ARCH"
  for library in libonnxruntime_providers_{shared,cuda}.so; do
    mv "$capi/$library" "$pack/runtime/"
    ln -s "../../../runtime/$library" "$capi/"
  done
}

# Copies the first files that match a pattern in a folder of the data set.
pack_data() { # COUNT FOLDER PATTERN
  local files
  mapfile -t files < <(compgen -G "$data/$2/$3" | LC_ALL=C sort)
  [ ${#files[@]} -gt 0 ] || { echo "pack: $data/$2 is missing, so what needs it will be skipped" >&2; return; }
  install -D -m 0644 -t "$pack/data/$2" "${files[@]:0:$1}"
}

pack_bench() {
  go build -ldflags "$(link_flags)" -o "$pack/bin/" ./benchmarks/cmd/card
  cp --parents benchmarks/peers/{*.py,mosec-version.txt} inference/testdata/reference/pictures/*.jpg "$pack"
}

pack_test() {
  local class
  go test -c -tags gocv_specific_modules,acceptance -vet=off -ldflags "$(link_flags)" -o "$pack/bin/" ./test/e2e/gpu
  # The tests take the folder with go.mod for the checkout's root.
  cp --parents go.mod models/examples/yolox-nano/1/model.yaml "$pack"
  pack_data 32 deeppcb/PCBData/group00041/00041 '*_te*'
  pack_data 16 boxes/bottles/test '*.jpg'
  pack_data 1 models/yolox_nano '*.onnx'
  for class in "$data"/x_sdd/X-SDD/datas/*; do pack_data 3 "${class#"$data"/}" '*'; done
}

scripts/setup.sh
mkdir -p "$pack"/{bin,lib,runtime}
[ -f "$pack/runtime/libonnxruntime_providers_cuda.so" ] || pack_wheels
cp -p "$ASSAY_ONNXRUNTIME_OWN" "$pack/runtime/"
scripts/fine.sh --optional "$pack/build/bench/fine"
pack_data 20 teach/commutator/train/good '*.jpg'
pack_data 15 teach/commutator/test/good '*.jpg'
pack_data 8 teach/commutator/test/defect '*.jpg'

build_programs "$pack/bin"
"pack_$1"
# Our compiler's libraries may be newer than those of the other machine.
for library in $(ldd "$pack/bin/assayd" | awk '/libtbb|libstdc|libgcc_s/ { print $3 }'); do
  strip -o "$pack/lib/${library##*/}" "$library"
done
cp scripts/gpu/common.sh "$pack/"
cp scripts/gpu/run.sh "$pack/run"
git describe --always --dirty >"$pack/bin/commit" 2>/dev/null || echo unversioned >"$pack/bin/commit"
echo "pack: $pack has $(du -sh "$pack" | cut -f1). On the machine with the card, call its script: ./run $1"
