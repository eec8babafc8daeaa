#!/usr/bin/env bash
# Lints the Dockerfile, and tests the Helm chart against a real Kubernetes control plane: see
# test/acceptance/kubernetes. CHART=three-nodes runs one part. Namespaces need root; the machine's own network is not
# touched.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
PATH=$ASSAY_TOOLS/kubernetes/bin:$PATH:/usr/sbin:/sbin
export ASSAY_HELM3=$ASSAY_TOOLS/helm3/bin/helm

npx --yes --cache .tools/npm dockerfile-utils@0.16.3 lint deploy/Dockerfile
grep -q '^ENV NVIDIA_DRIVER_CAPABILITIES=.*graphics' deploy/Dockerfile ||
  { echo "Dockerfile: NVIDIA's Vulkan driver needs graphics in NVIDIA_DRIVER_CAPABILITIES." >&2; exit 1; }
echo "Dockerfile: no findings"
helm lint --strict deploy/helm/assay

isolated=(env)
[ "$(id -u)" -eq 0 ] || isolated=(sudo env)
isolated+=("PATH=$PATH" "ASSAY_ONNXRUNTIME_LIB=$ASSAY_ONNXRUNTIME_LIB" "ASSAY_HELM3=$ASSAY_HELM3"
  "ASSAY_PROGRAMS=$PWD/build/kubernetes" unshare --net --ipc --pid --mount-proc --kill-child)
"${isolated[@]}" nft add table ip probe || {
  echo "Namespaces or nftables are not available. Run this on Linux with root or sudo; a container needs --privileged." >&2
  exit 1
}
# The pods' user must be able to run them.
(umask 022; go build -ldflags='-s -w' -o build/kubernetes/ ./cmd/assayd ./cmd/assay)
go test -tags gocv_specific_modules,acceptance -vet=off -c -o build/kubernetes/test ./test/acceptance/kubernetes
"${isolated[@]}" build/kubernetes/test -test.v -test.timeout=30m -test.run "/(${CHART:-})"
