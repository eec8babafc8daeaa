#!/usr/bin/env bash
# Builds the Debian packages and the archives into build/package, with SBOMs and checksums. See docs/how-to/install.md.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
umask 022

if ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release || [ "$(uname -m)" != x86_64 ]; then
  echo "package: this is not Debian 12 on x86-64, whose compilers and libraries the packages need. Build them there." >&2
  exit 1
fi

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
# A snapshot sorts after the release that it follows, and after older snapshots.
VERSION=${VERSION:-$(cat deploy/VERSION)+git$(date -ud "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)}
export SOURCE_DATE_EPOCH VERSION
out=$PWD/build/package stage=$PWD/build/stage

deb() { # ARCHITECTURE PACKAGE
  local files=$stage/$1/$2 depends
  depends=$(scripts/elf-depends.sh "$files/lib")
  cp "$files/doc/sbom.spdx.json" "$out/$2_${VERSION}_$1.spdx.json"
  cat deploy/debian/{common,"$2"}.nfpm.yaml >"$stage/nfpm.yaml"
  ARCHITECTURE=$1 FILES=$files ELF_DEPENDS=$depends \
    scripts/go-tool.sh github.com/goreleaser/nfpm/v2/cmd/nfpm 2.44.0 package -f "$stage/nfpm.yaml" -p deb -t "$out"
}

tarball() { # ARCHITECTURE
  local name=assay_${VERSION}_linux_$1
  mv "$stage/$1/tarball" "$stage/$name"
  cp "$stage/$name/doc/sbom.spdx.json" "$out/$name.spdx.json"
  tar -C "$stage" --owner=0 --group=0 --sort=name -I pigz -cf "$out/$name.tar.gz" "$name"
}

windows_client() {
  local name=assay_${VERSION}_windows_amd64
  GOOS=windows CGO_ENABLED=0 GOFLAGS=$ASSAY_GOFLAGS_UNTAGGED \
    go build -ldflags "-s -w -X main.version=$VERSION" -o "$stage/$name/" ./cmd/assay
  node scripts/sbom.mjs assay "$VERSION" "$stage/$name" >"$out/$name.spdx.json"
  cp LICENSE NOTICE "$out/$name.spdx.json" "$stage/$name"
  (cd "$stage" && zip -qr "$out/$name.zip" "$name")
}

rm -rf "$out" "$stage"
mkdir -p "$out" "$stage"
scripts/setup.sh package
scripts/web.sh
scripts/fine.sh "$stage" >/dev/null
scripts/stage.sh "$stage/amd64"
ASSAY_CROSS=arm64 scripts/stage.sh "$stage/arm64"
for shell in bash zsh fish; do "$stage/amd64/assay/lib/assay" completion $shell >"$stage/completion.$shell"; done

for architecture in amd64 arm64; do
  for files in "$stage/$architecture"/assay*; do deb $architecture "${files##*/}"; done
  tarball $architecture
done
windows_client
# The LGPL wants the source of FFmpeg offered in the same place as its libraries.
cp "$ASSAY_FFMPEG"/notices/ffmpeg-*.tar.xz "$out"
scripts/wheel.sh "$out"
(cd "$out" && sha256sum -- assay* ffmpeg* >SHA256SUMS && du -h -- *)
