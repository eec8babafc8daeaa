#!/usr/bin/env bash
# Runs a pinned Go program, building it into .tools first where it is missing. These are built apart from
# scripts/tools/go.mod: their hundreds of modules would decide the versions of the generators' ones.
#
#     go-tool.sh PACKAGE VERSION ARGUMENTS...
set -euo pipefail
callers_goflags=${GOFLAGS:-}
. "$(dirname "${BASH_SOURCE[0]}")/env.sh"
package=$1 version=$2 name=${1##*/}

dir=$ASSAY_ROOT/.tools/$name/$version
if [ ! -x "$dir/$name" ]; then
  echo "setup: building $name $version into .tools (once, 2 to 4 minutes)" >&2
  mkdir -p "$dir"
  work=$(mktemp -d "$dir/.part.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  GOFLAGS=$ASSAY_GOFLAGS_UNTAGGED GOBIN="$work" go install "$package@v$version"
  mv -f "$work/$name" "$dir/$name"
fi
GOFLAGS=$callers_goflags "$dir/$name" "${@:3}"
