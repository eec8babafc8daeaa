#!/usr/bin/env bash
# Unpacks OpenVINO's libraries beside $ASSAY_TEST_OPENVINO_LIB, for tests and benchmarks. They do not go where
# `assayd runtime install openvino` puts them, so that only the nodes that ask for OpenVINO have it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

[ ! -f "$ASSAY_TEST_OPENVINO_LIB" ] || exit 0

# The same wheels as in inference/ort/cudalibs/openvino.go.
case "$(uname -m)" in
  x86_64)
    wheel=da/1b/00c873440a7f4ff2f5b4ea660da005d2c4965d49d37861a1b0ed766981e6/openvino-2026.5.1-23908-cp311-cp311-manylinux_2_28_x86_64.whl
    digest=edbdf0c106b3bd6c303efb890994cb3c9e5d603c0b694aa4b5e18f7205ac99e6
    ;;
  *)
    wheel=6d/42/2afe6f41037f527e2f9aa6d874022c1f665c74c161b70998fe9df289ff12/openvino-2026.5.1-23908-cp311-cp311-manylinux_2_35_aarch64.whl
    digest=089ae7a6e2a0b934056e2ac89f447b667e07a328e9ba72a7671425794bbc9b4e
    ;;
esac

folder=$(dirname "$ASSAY_TEST_OPENVINO_LIB")
mkdir -p "$(dirname "$folder")"
work=$(mktemp -d "$folder.part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
echo "setup: fetching OpenVINO for tests (60 MB)"
curl --fail --silent --show-error --location --retry 3 --output wheel.zip "https://files.pythonhosted.org/packages/$wheel"
sha256sum --check --quiet <<<"$digest  wheel.zip"
unzip -q wheel.zip 'openvino/libs/*'
mv -T openvino/libs "$folder"
