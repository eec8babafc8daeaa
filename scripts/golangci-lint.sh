#!/usr/bin/env bash
# Runs the pinned golangci-lint.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# The Go files that cgo generates name their checkout, despite -trimpath. The linter would follow them into another
# clone. A compiler flag without effect gives these packages a cache entry of their own in each clone.
if [ "${1:-}" = run ]; then
  checkout=$(cksum <<<"$PWD" | cut -d ' ' -f 1)
  template="{{if .CgoFiles}}-gcflags={{.ImportPath}}=-D=/$checkout{{end}}"
  GOFLAGS+=" $(go list -e -tags gocv_specific_modules,opcua -f "$template" ./... | xargs)"
fi
# A cache that several clones share would report a finding under the path of another clone.
export GOLANGCI_LINT_CACHE=$ASSAY_ROOT/.tools/golangci-lint/cache
# The linter spends much of its time collecting garbage.
export GOGC=400 GOMEMLIMIT=6GiB
exec scripts/go-tool.sh github.com/golangci/golangci-lint/v2/cmd/golangci-lint 2.12.2 "$@"
