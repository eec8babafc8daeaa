#!/usr/bin/env bash
# Runs the pinned golangci-lint. All clones of one user share its cache.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
home=$ASSAY_TOOLS/golangci-lint

if [ "${1:-}" = run ]; then
  # The cache names each finding's file by its absolute path, and the linter opens that file to look for a nolint
  # comment. So every clone is linted as a copy at the same path. The printed paths are relative, and fit the clone.
  lock_tool golangci-lint
  rm -rf "$home/checkout"
  mkdir -p "$home/checkout"
  folders=$(find ./*/ -maxdepth 0 ! -name bin ! -name build -exec sh -c 'find "$1" -name "*.go" | grep -q .' - {} \; -print)
  xargs -d '\n' cp -a -t "$home/checkout" go.mod go.sum .golangci.yml <<<"$folders"
  cd "$home/checkout"
  # The Go files that cgo generates name their checkout, despite -trimpath. The linter would follow them into another
  # clone. A compiler flag without effect gives these packages an entry of their own in Go's build cache.
  checkout=$(cksum <<<"$PWD" | cut -d ' ' -f 1)
  template="{{if .CgoFiles}}-gcflags={{.ImportPath}}=-D=/$checkout{{end}}"
  GOFLAGS+=" $(go list -e -tags gocv_specific_modules,opcua -f "$template" ./... | xargs)"
fi
export GOLANGCI_LINT_CACHE=$home/cache
# The linter spends much of its time collecting garbage.
export GOGC=400 GOMEMLIMIT=6GiB
exec "$ASSAY_ROOT/scripts/go-tool.sh" github.com/golangci/golangci-lint/v2/cmd/golangci-lint 2.16.0 "$@"
