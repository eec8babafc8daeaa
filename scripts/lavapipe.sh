#!/usr/bin/env bash
# Puts lavapipe, Mesa's Vulkan driver for the processor, into $ASSAY_LAVAPIPE. Tests run the WebGPU provider on it.
#
#     icd.json    the driver, for VK_DRIVER_FILES
#     loader/     a Vulkan loader and nothing else, for LD_LIBRARY_PATH
#
# ONNX Runtime refuses Debian 12's lavapipe, so this one comes from conda-forge.
# lavapipe.sha256 pins the driver, the loader and the libraries that they link.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
pins=$PWD/scripts/lavapipe.sha256

say() { printf 'setup: %s\n' "$*"; }
die() { printf 'setup: %s\n' "$*" >&2; exit 1; }

if [ "$(uname -s)-$(uname -m)" != Linux-x86_64 ]; then
  say "lavapipe is pinned for x86-64 Linux only. The tests of the GPU path will be listed as skipped."
  exit 0
fi
target=$(realpath -m "$ASSAY_LAVAPIPE")
if cmp -s "$pins" "$target/lavapipe.sha256"; then exit 0; fi

say "installing lavapipe from conda-forge (75 MB; seconds to a few minutes)"
mkdir -p "$(dirname "$target")"
# Beside the target, so that the last step is a rename within one file system.
work=$(mktemp -d "$target.part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p files/loader
"$ASSAY_ROOT/scripts/conda-files.sh" files 'lib/*.so*' <"$pins"
# lib/ must stay off LD_LIBRARY_PATH: its libraries would replace the system's in the program under test.
cp -L files/lib/libvulkan.so.1 files/loader/
echo '{"file_format_version": "1.0.1", "ICD": {"api_version": "1.4.0", "library_path": "./lib/libvulkan_lvp.so"}}' \
  >files/icd.json
if ldd files/lib/libvulkan_lvp.so files/loader/libvulkan.so.1 | grep 'not found'; then
  die "lavapipe lacks the libraries above. Add their packages to scripts/lavapipe.sha256."
fi
cp "$pins" files/
rm -rf "$target"
mv files "$target"
say "lavapipe is in place after $SECONDS s"
