#!/usr/bin/env bash
# Runs a pinned Go program, putting it into .tools first where it is missing.
#
#     go-tool.sh PACKAGE VERSION ARGUMENTS...
#
# On x86-64 Linux it takes conda-forge's build, if go-tool.sha256 pins one. Otherwise it builds the program, apart from
# scripts/tools/go.mod: its hundreds of modules would decide the versions of the generators' ones.
set -euo pipefail
callers_goflags=${GOFLAGS:-}
. "$(dirname "${BASH_SOURCE[0]}")/env.sh"
package=$1 version=$2 name=${1##*/}

dir=$ASSAY_TOOLS/$name/$version
if [ ! -x "$dir/$name" ]; then
  mkdir -p "$dir"
  work=$(mktemp -d "$dir/.part.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  pin=$(grep -F " $name-$version-" "$ASSAY_ROOT/scripts/go-tool.sha256") || true
  if [ -n "$pin" ] && [ "$(uname -s)-$(uname -m)" = Linux-x86_64 ]; then
    echo "setup: installing $name $version from conda-forge (once)" >&2
    "$ASSAY_ROOT/scripts/conda-files.sh" "$work" "bin/$name" <<<"$pin"
  else
    echo "setup: building $name $version into .tools (once, 2 to 4 minutes)" >&2
    GOFLAGS=$ASSAY_GOFLAGS_UNTAGGED GOBIN="$work/bin" go install "$package@v$version"
  fi
  mv -f "$work/bin/$name" "$dir/$name"
fi
GOFLAGS=$callers_goflags "$dir/$name" "${@:3}"
