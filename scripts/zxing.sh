#!/usr/bin/env bash
# Builds the zxing-cpp library, which reads codes, at $ASSAY_ZXING_OWN. `scripts/setup.sh codes` installs the compiler
# and cmake, and runs this. See docs/adr/0071 for why no Debian package will do.
#
# The source is its makers' package on PyPI. ZXING_SOURCE names a mirror of that file, or a copy as file:///PATH.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

name=zxing_cpp-$ASSAY_ZXING_VERSION
digest=1051a521b21a9fe206702ad4186aeb195154e3e1badcd99576d030723f36382b
folder=https://files.pythonhosted.org/packages/b9/30/ad0e0352c593712ebb47143571ff11b130812e2852d7540e7c80cdf23340
url=${ZXING_SOURCE:-$folder/$name.tar.gz}

say() { printf 'setup: %s\n' "$*"; }
die() { printf 'setup: %s\n' "$*" >&2; exit 1; }

[ ! -f "$ASSAY_ZXING_OWN" ] || exit 0

target=$(dirname "$ASSAY_ZXING_OWN")
mkdir -p "$target"
# Beside the target, so that the last step is a rename within one file system.
work=$(mktemp -d "$target/.part.XXXXXX")
trap 'rm -rf "$work"' EXIT

cd "$work"

say "building zxing-cpp $ASSAY_ZXING_VERSION (1.4 MB to download, about a minute)"
curl --fail --silent --show-error --location --retry 3 --output source.tar.gz "$url" ||
  die "zxing-cpp could not be fetched from $url. Check the network, or set ZXING_SOURCE, then run this again."
sha256sum --check --status <<<"$digest  source.tar.gz" ||
  die "$url does not have the SHA-256 $digest that is expected; nothing was installed."
tar --no-same-owner -xzf source.tar.gz

# The packages ship this library. A newer compiler than the system's own would make it need a newer libstdc++ than a
# plant's PC has.
export CC=${CC:-/usr/bin/gcc} CXX=${CXX:-/usr/bin/g++}

# Only the readers of the formats that a recipe can name. The prefix map keeps the build reproducible.
{
  cmake -S "$name/core" -B build -DCMAKE_BUILD_TYPE=Release -DBUILD_SHARED_LIBS=ON \
    -DCMAKE_{C,CXX}_FLAGS_RELEASE="-O2 -DNDEBUG -ffile-prefix-map=$work=." -DCMAKE_SHARED_LINKER_FLAGS=-s \
    -DZXING_READERS=ON -DZXING_WRITERS=OFF -DZXING_C_API=ON -DZXING_ENABLE_{AZTEC,MAXICODE,PDF417}=OFF &&
    MAKEFLAGS='' cmake --build build --parallel "$(nproc)"
} >log 2>&1 || {
  tail -n 30 log >&2
  die "zxing-cpp did not compile. It needs cmake 3.16 and g++ 12, or later ones."
}
mv -f "$(realpath build/libZXing.so)" "$ASSAY_ZXING_OWN"
say "zxing-cpp is in place after $SECONDS s"
