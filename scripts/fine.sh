#!/usr/bin/env bash
# Writes the backbone of grade fine into a folder: scripts/fine.sh my-models
# The checkpoint (88 MB, Apache-2.0) is downloaded once, into .tools. HF_ENDPOINT names a mirror of Hugging Face.
# With --optional before the folder, an existing backbone is kept, and a failed download is only a warning.
set -euo pipefail
# shellcheck source=scripts/env.sh
. "$(dirname "$0")/env.sh"

optional=
if [ "${1:-}" = --optional ]; then
	optional=1
	shift
fi
out="${1:?name the folder to write into}/dinov2-small.onnx"
url="${HF_ENDPOINT:-https://huggingface.co}/facebook/dinov2-small/resolve/main/model.safetensors"
digest=ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1
checkpoint="$ASSAY_TOOLS/dinov2-small.safetensors"

verified() { [ -f "$checkpoint" ] && [ "$(sha256sum <"$checkpoint")" = "$digest  -" ]; }
fail() {
	echo "$1: put the file with SHA-256 $digest at $checkpoint, or set HF_ENDPOINT to a mirror" >&2
	[ -n "$optional" ] || exit 1
	echo "Going on without the more accurate model. Teaching will use the grade standard, which can miss twice as many" \
		"defects or more. Run 'make fine' to try again." >&2
	exit 0
}

if [ -n "$optional" ] && [ -s "$out" ]; then
	exit 0
fi
mkdir -p "$1" "$(dirname "$checkpoint")"
if ! verified; then
	echo "Downloading the backbone of the more accurate model (88 MB, once) from $url"
	# Nobody has asked for an optional download, so it must not hold up a computer that is offline or behind a firewall.
	patience=(--retry 3)
	[ -z "$optional" ] || patience=(--connect-timeout 5 --speed-limit 1000 --speed-time 15)
	curl --fail --progress-bar --location "${patience[@]}" --output "$checkpoint" "$url" || fail "The download failed"
	verified || fail "The download has another digest"
fi
trap 'rm -f "$out.part"' EXIT
go -C "$ASSAY_ROOT" run ./internal/teach/graph/convert <"$checkpoint" >"$out.part"
mv "$out.part" "$out"
echo "Wrote $out. A node looks for it in models.dir, and beside assayd."
