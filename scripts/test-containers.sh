#!/usr/bin/env bash
# What can be checked of the Dockerfile and the Helm chart without a container engine.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
tools=$PWD/.tools/containers
PATH=$tools/bin:$PATH
if ! command -v helm >/dev/null || ! command -v hadolint >/dev/null; then
  command -v micromamba >/dev/null ||
    { echo "helm or hadolint is missing. Put both on PATH, or install micromamba, which fetches them." >&2; exit 1; }
  micromamba create -qy -p "$tools" -c conda-forge kubernetes-helm=3 hadolint=2
fi
hadolint deploy/Dockerfile
echo "hadolint: no findings"
helm lint --strict deploy/helm/assay
go -C deploy/helm/check test -count=1 -vet=off -v .
