#!/usr/bin/env bash
# Installs the clients of Triton and KServe, and tests a node with them. Then a benchmark runs a line beside
# perf_analyzer, which needs an idle machine. CLIENTS=Scores leaves it out.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# Each of the two registers the protocol's messages, so no process can import both.
ASSAY_TRITON_PYTHON=$(scripts/venv.sh 'tritonclient[grpc,http]==2.75.0' onnxruntime pillow)
ASSAY_KSERVE_PYTHON=$(scripts/venv.sh kserve==0.21.0)

# perf_analyzer needs glibc 2.38. On Debian 12 pip would pick an empty 0.1.0 instead.
perf=$ASSAY_TOOLS/perf-analyzer/2.60.0
[ -d "$perf/wheel" ] || "$ASSAY_TRITON_PYTHON" -m pip install --quiet --disable-pip-version-check --no-deps \
  --platform manylinux_2_38_x86_64 --target "$perf/wheel" perf-analyzer==2.60.0
scripts/debian-files.sh "$perf/debian13" trixie amd64 libc6 libstdc++6 libgcc-s1 libssl3t64 libb64-0d zlib1g libzstd1
libraries=$perf/debian13/usr/lib/x86_64-linux-gnu
mkdir -p build
ASSAY_PERF_ANALYZER=$ASSAY_ROOT/build/perf_analyzer
printf '#!/usr/bin/env bash\nexec %q --library-path %q %q "$@"\n' "$libraries/ld-linux-x86-64.so.2" "$libraries" \
  "$(find "$perf/wheel" -type f -name perf_analyzer -size +1M)" >"$ASSAY_PERF_ANALYZER"
chmod +x "$ASSAY_PERF_ANALYZER"

export ASSAY_TRITON_PYTHON ASSAY_KSERVE_PYTHON ASSAY_PERF_ANALYZER
run() { go test -tags gocv_specific_modules,acceptance -count=1 -vet=off -timeout=60m -v "$@"; }
run -run '^TestClients' ./test/acceptance
[ "${CLIENTS:-}" = Scores ] || run -run '^$' -bench PerfAnalyzer -benchtime 1x ./benchmarks/latency
