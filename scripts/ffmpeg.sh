#!/usr/bin/env bash
# Builds the FFmpeg libraries that the package assay-video ships, in $ASSAY_FFMPEG: include/, lib/ and notices/.
# Debian's build is under the GPL, and needs a hundred other libraries. This one is under the LGPL, and needs libc and zlib.
# `scripts/setup.sh package` installs nasm and zlib's headers.
#
# FFMPEG_SOURCE names a mirror of the source archive, or a copy as file:///PATH.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

name=ffmpeg-$ASSAY_FFMPEG_VERSION
digest=d9b593bb2ba93d4b50f74177e0cdcd41747e708596367deed0c30348a71dd176
upstream=https://ffmpeg.org/releases/$name.tar.xz
# Debian has the same file, but only until its next update.
debian=${DEBIAN_MIRROR:-http://deb.debian.org/debian}/pool/main/f/ffmpeg/ffmpeg_$ASSAY_FFMPEG_VERSION.orig.tar.xz

# docs/how-to/cameras.md lists these containers and codecs. RTSP, TLS and V4L2 are not FFmpeg's work: see docs/adr/0131.
options=(
  --prefix=/ --enable-shared --disable-static --disable-debug --disable-autodetect --enable-zlib
  --disable-all --disable-network --enable-{avcodec,avformat,swscale} --enable-protocol=file
  "--enable-demuxer=avi,mov,matroska,mpegts,mpegps,h264,hevc,mjpeg,mpegvideo"
  "--enable-decoder=h264,hevc,mjpeg,mpeg1video,mpeg2video,mpeg4,vp8,vp9,ffv1,huffyuv,ffvhuff,png,rawvideo"
  "--enable-parser=h264,hevc,mjpeg,mpegvideo,mpeg4video,vp8,vp9,png"
  # Sound is not decoded. But a file is only whole if its packets last as long as it declares, and parsers time them.
  "--enable-parser=aac,aac_latm,ac3,flac,mpegaudio,opus,vorbis"
  --enable-bsf=extract_extradata
)

say() { printf 'setup: %s\n' "$*"; }
die() { printf 'setup: %s\n' "$*" >&2; exit 1; }

fetch() {
  local url
  for url in "$@"; do
    curl --fail --silent --show-error --location --retry 3 --output "$name.tar.xz" "$url" || continue
    sha256sum --check --status <<<"$digest  $name.tar.xz" ||
      die "$url does not have the SHA-256 $digest that is expected; nothing was installed."
    return
  done
  die "FFmpeg could not be fetched from: $*. Check the network, or set FFMPEG_SOURCE, then run this again."
}

compile() {
  # The libraries find each other by $ORIGIN. The linker reads it from a file, because make and two shells would expand it.
  # shellcheck disable=SC2016
  echo '-rpath $ORIGIN' >origin
  ./configure "${options[@]}" --extra-ldsoflags=-Wl,@origin &&
    MAKEFLAGS='' make -j "$(nproc)" install-libs install-headers DESTDIR="$work/result"
}

write_notices() {
  mkdir result/notices
  cp "$name"/{COPYING.LGPLv2.1,LICENSE.md,CREDITS} "$name.tar.xz" result/notices
  cat >result/notices/README <<EOF
assay-video uses libavcodec, libavformat, libavutil and libswscale of FFmpeg $ASSAY_FFMPEG_VERSION, https://ffmpeg.org.
Copyright (c) the FFmpeg developers. They are under the GNU Lesser General Public License, version 2.1 or later:
see COPYING.LGPLv2.1 and LICENSE.md. This software is based in part on the work of the Independent JPEG Group.

The source is unchanged. It is the file $name.tar.xz, which is published with each release of Assay, and at
$upstream. Its SHA-256 is $digest.

scripts/ffmpeg.sh in Assay's source builds the libraries, with these commands:

    echo '-rpath \$ORIGIN' >origin
    ./configure ${options[*]} --extra-ldsoflags=-Wl,@origin
    make install-libs install-headers DESTDIR=FOLDER

They are linked dynamically. You may replace them with another build of FFmpeg ${ASSAY_FFMPEG_VERSION%.*}.
EOF
}

build() {
  say "building FFmpeg $ASSAY_FFMPEG_VERSION (10 MB to download, a few minutes)"
  if [ -n "${FFMPEG_SOURCE:-}" ]; then
    fetch "$FFMPEG_SOURCE"
  else
    fetch "$debian" "$upstream"
  fi
  tar --no-same-owner -xf "$name.tar.xz"
  (cd "$name" && compile) >log 2>&1 || {
    tail -n 30 log >&2
    die "FFmpeg did not compile. It needs gcc, make, nasm and zlib's headers: run scripts/setup.sh package."
  }
  grep -qx 'License: LGPL version 2.1 or later' log || die "these options do not give an LGPL build: ${options[*]}"
  # The folder is moved, so the paths in it are relative.
  # shellcheck disable=SC2016
  sed -Ei 's,^(prefix|libdir|includedir)=/*,\1=${pcfiledir}/../../,' result/lib/pkgconfig/*.pc
  write_notices
  echo "$key" >result/key
  say "FFmpeg is built after $SECONDS s"
}

# A change of this script builds again. A second clone reuses the first one's build, as with Go's cache.
key=$({ cat scripts/ffmpeg.sh; cc --version; uname -m; } | sha256sum | cut -c1-16)
cached=${XDG_CACHE_HOME:-~/.cache}/assay/$name-$key.tar
if grep -qsx "$key" "$ASSAY_FFMPEG/key"; then exit 0; fi

mkdir -p "$(dirname "$ASSAY_FFMPEG")"
# Beside the target, so that the last step is a rename within one file system.
work=$(mktemp -d "$ASSAY_FFMPEG.part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
if [ -f "$cached" ]; then
  tar --no-same-owner -xf "$cached"
else
  build
  if ! { mkdir -p "$(dirname "$cached")" && tar -cf "$cached.$$" result && mv -f "$cached.$$" "$cached"; }; then
    say "$cached cannot be written, so another clone will build FFmpeg again"
  fi
fi
rm -rf "$ASSAY_FFMPEG"
mv result "$ASSAY_FFMPEG"
