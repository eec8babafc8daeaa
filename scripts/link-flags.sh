#!/usr/bin/env bash
# Prints the -ldflags that link libjpeg-turbo, libpng, zlib and OpenCV's core and imgproc statically. See ADR 0054.
# Arguments are further flags for the C linker. The archives are the machine's, or those under ASSAY_SYSROOT.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# What the archives need differs between distributions. This is the list of Debian 12.
if ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then
  echo "build: this is not Debian 12, so OpenCV is linked dynamically, with all the libraries that it needs" >&2
  exit
fi

cc=${CC:-gcc}
libraries=${ASSAY_SYSROOT:-}/usr/lib/$("$cc" -print-multiarch)
# The linker looks here first, so it takes these archives for the -l flags of cgo.
first=${ASSAY_SYSROOT:-$PWD/build}/link
mkdir -p "$first"
ln -sf "$libraries"/lib{jpeg,png16,z}.a "$libraries/libtbb.so.12" "$first/"

# gocv names every module. Empty archives stand in for them, so a call into one fails to link.
for module in $(pkg-config --libs-only-l opencv4); do printf '!<arch>\n' >"$first/lib${module#-l}.a"; done

# Debian's OpenCV offers large matrices to LAPACK, which brings BLAS and a Fortran runtime. These functions answer
# CV_HAL_ERROR_NOT_IMPLEMENTED instead, upon which OpenCV uses its own code.
nm --quiet "$libraries/libopencv_core.a" |
  sed -En 's/.* T (_Z[0-9]+lapack_.*)/int \1(void) { return 1; }/p' |
  "$cc" -x c -c -o "$first/no-lapack.o" -

# Only OpenGL interop, which nothing calls, uses glXGetProcAddressARB.
# --exclude-libs hides our zlib from a GPU driver, which has its own.
echo "-extldflags '\"-L$first\" -Wl,--gc-sections,--exclude-libs=ALL,--defsym=glXGetProcAddressARB=0" \
  "\"$first/no-lapack.o\" \"$libraries/libopencv_imgproc.a\" \"$libraries/libopencv_core.a\"" \
  "-l:libtbb.so.12 -lz -lm $*'"
