#!/usr/bin/env bash
# Builds the Debian packages and the client's archives into build/package, with SBOMs and checksums. See
# docs/how-to/install.md.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
unset ASSAY_ONNXRUNTIME_LIB ASSAY_ZXING_LIB # the pinned ones ship
. scripts/env.sh
umask 022

if ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release || [ "$(uname -m)" != x86_64 ]; then
  echo "package: this is not Debian 12 on x86-64, the oldest system that the packages serve. Build them there." >&2
  exit 1
fi

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
# A snapshot sorts after the release that it follows, and after older snapshots.
VERSION=${VERSION:-$(cat deploy/VERSION)+git$(date -ud "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)}
export SOURCE_DATE_EPOCH VERSION
out=$PWD/build/package stage=$PWD/build/stage

deb() { # NAME PROGRAM [VERSION SUFFIX]
  local version=$VERSION${3:-} ffmpeg
  strip -o "$stage/$1" "$2"
  node scripts/sbom.mjs "$1" "$version" "$stage/$1" | tee "$stage/sbom.spdx.json" >"$out/$1_${version}_amd64.spdx.json"
  ffmpeg=$(objdump -p "$2" | sed -En 's/.*NEEDED +(lib(av|sw)[a-z]+)\.so\.([0-9]+)/\1\3/p' | paste -sd,)
  cat deploy/debian/{common,"$1"}.nfpm.yaml >"$stage/nfpm.yaml"
  PACKAGE_VERSION=$version ASSAY_VERSION=$VERSION FFMPEG_PACKAGES=$ffmpeg \
    scripts/go-tool.sh github.com/goreleaser/nfpm/v2/cmd/nfpm 2.44.0 package -f "$stage/nfpm.yaml" -p deb -t "$out"
}

archive() { # OS ARCHITECTURE
  local name=assay_${VERSION}_$1_$2
  GOOS=$1 GOARCH=$2 CGO_ENABLED=0 GOFLAGS=$ASSAY_GOFLAGS_UNTAGGED \
    go build -ldflags "-s -w -X main.version=$VERSION" -o "$stage/$name/" ./cmd/assay
  node scripts/sbom.mjs assay "$VERSION" "$stage/$name"/assay* >"$out/$name.spdx.json"
  cp LICENSE NOTICE "$out/$name.spdx.json" "$stage/$name"
  if [ "$1" = windows ]; then
    (cd "$stage" && zip -qr "$out/$name.zip" "$name")
  else
    tar -C "$stage" --owner=0 --group=0 -czf "$out/$name.tar.gz" "$name"
  fi
}

# FFmpeg is the one library whose ABI differs in Debian 13, so assay-video is linked once more, against that release's.
build_video_for_debian13() {
  local root=$ASSAY_ROOT/.tools/ffmpeg-debian13
  scripts/debian13-files.sh "$root" lib{avcodec,avformat,avutil,swscale}-dev libav{codec,format}61 libavutil59 libswscale8
  mkdir -p "$stage/pkgconfig"
  for name in avcodec avformat avutil swscale; do
    printf 'Name: %s\nDescription:\nVersion: 0\nCflags: -I%s\nLibs: -L%s -l%s\n' "$name" \
      "$root/usr/include/x86_64-linux-gnu" "$root/usr/lib/x86_64-linux-gnu" "$name" >"$stage/pkgconfig/lib$name.pc"
  done
  # Go's cache does not see what pkg-config prints. The flag, which has no other effect, gives this build its own entry.
  PKG_CONFIG_PATH=$stage/pkgconfig go build -gcflags=-D=debian13 -o "$stage/assay-video-debian13" \
    -ldflags "-s -w -X main.version=$VERSION $(scripts/link-flags.sh -Wl,--allow-shlib-undefined,--no-warnings)" ./cmd/assay-video
}

scripts/setup.sh package
scripts/web.sh
scripts/build.sh
scripts/opcua.sh
rm -rf "$out" "$stage"
mkdir -p "$out" "$stage"
cat NOTICE LICENSE >"$stage/copyright"
cp "$ASSAY_OPEN62541/usr/share/doc/libopen62541-1.4/copyright" "$stage/copyright.open62541"
cp "$ASSAY_OPEN62541/usr/share/doc/libmbedcrypto16/copyright" "$stage/copyright.mbedtls"
for shell in bash zsh fish; do bin/assay completion $shell >"$stage/completion.$shell"; done

deb assayd bin/assayd
deb assay bin/assay
deb assay-opcua bin/assay-opcua
deb assay-video bin/assay-video +deb12
build_video_for_debian13
deb assay-video "$stage/assay-video-debian13" +deb13
archive windows amd64
archive linux arm64
scripts/wheel.sh "$out"
(cd "$out" && sha256sum -- assay* >SHA256SUMS && du -h -- *)
