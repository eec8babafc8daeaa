#!/usr/bin/env bash
# Writes the backbone of grade fine into a folder: scripts/fine.sh my-models
# The checkpoint (88 MB, Apache-2.0) is downloaded once, into .tools. HF_ENDPOINT names a mirror of Hugging Face.
set -euo pipefail
# shellcheck source=scripts/env.sh
. "$(dirname "$0")/env.sh"

out="${1:?name the folder to write into}/dinov2-small.onnx"
url="${HF_ENDPOINT:-https://huggingface.co}/facebook/dinov2-small/resolve/main/model.safetensors"
digest=ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1
checkpoint="$ASSAY_ROOT/.tools/dinov2-small.safetensors"

verified() { [ -f "$checkpoint" ] && [ "$(sha256sum <"$checkpoint")" = "$digest  -" ]; }
fail() {
	echo "$1: put the file with SHA-256 $digest at $checkpoint, or set HF_ENDPOINT to a mirror" >&2
	exit 1
}

mkdir -p "$1" "$(dirname "$checkpoint")"
if ! verified; then
	echo "Downloading $url"
	curl --fail --silent --show-error --location --retry 3 --output "$checkpoint" "$url" || fail "The download failed"
	verified || fail "The download has another digest"
fi
trap 'rm -f "$out.part"' EXIT
go -C "$ASSAY_ROOT" run ./internal/teach/taught/convert <"$checkpoint" >"$out.part"
mv "$out.part" "$out"
echo "Wrote $out. 'assayd teach --grade fine' looks for it in models.dir and in its --models folder."
