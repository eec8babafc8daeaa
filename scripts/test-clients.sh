#!/usr/bin/env bash
# Installs the clients of Triton and KServe, and tests a node with them. CLIENTS=Scores leaves out the timed test.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# Each of the two registers the protocol's messages, so no process can import both.
ASSAY_TRITON_PYTHON=$(scripts/venv.sh 'tritonclient[grpc,http]==2.75.0' onnxruntime pillow)
ASSAY_KSERVE_PYTHON=$(scripts/venv.sh kserve==0.21.0)

# perf_analyzer needs glibc 2.38. On Debian 12 pip would pick an empty 0.1.0 instead.
perf=$ASSAY_ROOT/.tools/perf-analyzer/2.60.0
[ -d "$perf/wheel" ] || "$ASSAY_TRITON_PYTHON" -m pip install --quiet --disable-pip-version-check --no-deps \
  --platform manylinux_2_38_x86_64 --target "$perf/wheel" perf-analyzer==2.60.0
scripts/debian13-files.sh "$perf/debian13" libc6 libstdc++6 libgcc-s1 libssl3t64 libb64-0d zlib1g libzstd1
ASSAY_PERF_LIBRARIES=$perf/debian13/usr/lib/x86_64-linux-gnu
ASSAY_PERF_ANALYZER=$(find "$perf/wheel" -type f -name perf_analyzer -size +1M)

export ASSAY_TRITON_PYTHON ASSAY_KSERVE_PYTHON ASSAY_PERF_LIBRARIES ASSAY_PERF_ANALYZER
go test -tags gocv_specific_modules,acceptance -count=1 -vet=off -timeout=60m -v -run "TestClients.*${CLIENTS:-}" ./test/acceptance
