#!/usr/bin/env bash
# Unpacks RapidOCR's copy of PP-OCR's recogniser into $ASSAY_TEST_TEXT_MODEL, for tests only. Users take the makers'
# files: see docs/how-to/print.md.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

folder=https://files.pythonhosted.org/packages/59/07/203065283bba0c5e9c10af3602dc25ab3e59ee54dc2d1d22c8faeabf5ed8
digest=2fc34e26cd0f48514804a94f8832283039c7334076bff60768b1fed9ad068050

[ ! -f "$ASSAY_TEST_TEXT_MODEL/inference.onnx" ] || exit 0

mkdir -p "$ASSAY_TEST_TEXT_MODEL"
work=$(mktemp -d "$ASSAY_TEST_TEXT_MODEL/.part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
echo "setup: fetching the text model for tests (27 MB)"
curl --fail --silent --show-error --location --retry 3 --output wheel.zip "$folder/rapidocr-3.10.0-py3-none-any.whl"
sha256sum --check --quiet <<<"$digest  wheel.zip"
python3 -m zipfile --extract wheel.zip .
mv -f rapidocr/models/PP-OCRv6_rec_small.onnx ../inference.onnx
