#!/usr/bin/env bash
# Prints the -ldflags that link OpenCV's core and imgproc statically, and no other module. See ADR 0054.
# Arguments are further flags for the C linker.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# What the archives need differs between distributions. This is the list of Debian 12.
if ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then
  echo "build: this is not Debian 12, so OpenCV is linked dynamically, with all the libraries that it needs" >&2
  exit
fi

# gocv names every module. Empty archives, found first, stand in for them, so a call into one fails to link.
empty=$PWD/build/no-opencv
mkdir -p "$empty"
for module in $(pkg-config --libs-only-l opencv4); do printf '!<arch>\n' >"$empty/lib${module#-l}.a"; done

# Only OpenGL interop, which nothing calls, uses glXGetProcAddressARB.
echo "-extldflags '\"-L$empty\" -Wl,--gc-sections -Wl,--defsym=glXGetProcAddressARB=0" \
  "$(gcc -print-file-name=libopencv_imgproc.a) $(gcc -print-file-name=libopencv_core.a)" \
  "-ltbb -lz -l:liblapack.so.3 -l:libblas.so.3 $*'"
