# Builds and installs what the benchmark and the tests of a GPU need. Source it in the checkout's root.
# shellcheck shell=bash
. scripts/env.sh
. scripts/gpu/common.sh

# Builds assayd and assay. The node has failpoints, because the benchmark of the host alone needs the simulated GPU.
# They do nothing unless ASSAY_FAILPOINT is set.
build_programs() { # FOLDER
  go build -tags gocv_specific_modules,assay_failpoint -ldflags "$(link_flags)" -o "$1/" ./cmd/assayd ./cmd/assay
}

# Prints the flags for a stripped program that needs none of Debian's image libraries.
link_flags() { echo "-s -w $(scripts/link-flags.sh)"; }

# Installs CUDA beside a copy of ONNX Runtime, so that other tests find no CUDA provider beside theirs. It sets
# ASSAY_TEST_CUDA_LIB to that copy. The first call downloads 1.5 GB, unless CUDA_WHEELS names a folder with the wheels.
install_cuda() { # ASSAYD...
  export ASSAY_TEST_CUDA_LIB=$ASSAY_TOOLS/cuda/$ASSAY_ONNXRUNTIME_VERSION/libonnxruntime.so.1
  cmp -s "$ASSAY_ONNXRUNTIME_OWN" "$ASSAY_TEST_CUDA_LIB" || install -D "$ASSAY_ONNXRUNTIME_OWN" "$ASSAY_TEST_CUDA_LIB"
  "$@" --set "models.onnxruntime=$ASSAY_TEST_CUDA_LIB" runtime install cuda ${CUDA_WHEELS:+--from "$CUDA_WHEELS"}
}
