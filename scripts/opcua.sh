#!/usr/bin/env bash
# Builds with open62541, which `scripts/setup.sh opcua` unpacks.
#
#     opcua.sh [FOLDER [LDFLAG...]]    builds FOLDER/assay-opcua (bin), and lays its libraries beside it
#     opcua.sh go ARGUMENT...          runs go with the tag and the flags that this needs
#     opcua.sh env COMMAND...          runs any command so
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

libraries=$ASSAY_OPEN62541/usr/lib/$("${CC:-gcc}" -print-multiarch)
if [ ! -d "$libraries" ]; then
  echo "opcua: open62541 is not in $ASSAY_OPEN62541. Run scripts/setup.sh opcua." >&2
  exit 1
fi
scripts/opcua-nodeset.sh >&2
# gcc reads these itself. CGO_CFLAGS would make Go compile every package with C in it again.
export C_INCLUDE_PATH=$ASSAY_OPEN62541/usr/include LIBRARY_PATH=$libraries:$ASSAY_OPEN62541/vision LD_LIBRARY_PATH=$libraries
export GOFLAGS=$GOFLAGS,opcua

case "${1:-}" in go | env) exec "$@" ;; esac

folder=${1:-bin}
version=${VERSION:-$(git describe --tags --always --dirty 2>/dev/null || echo unversioned)}
mkdir -p "$folder"
# Unlike RUNPATH, RPATH also applies to the libraries that open62541 needs.
linker="-Wl,-rpath,\$ORIGIN,--disable-new-dtags"
# A cross compiler ignores LIBRARY_PATH.
linker+=" \"-L$libraries\" \"-L$ASSAY_OPEN62541/vision\" \"-Wl,-rpath-link,$libraries\""
go build -o "$folder/" -ldflags "${*:2} -X main.version=$version -extldflags '$linker'" ./cmd/assay-opcua
for name in libopen62541.so.1.4 libmbedcrypto.so.16 libmbedx509.so.7; do
  cmp -s "$libraries/$name" "$folder/$name" || install -m 0644 "$libraries/$name" "$folder/$name"
done
echo "built $version: $folder/assay-opcua"
