#!/usr/bin/env bash
# Looks up the Go modules and npm packages in the databases of known vulnerabilities. It needs vuln.go.dev and
# registry.npmjs.org. A database that cannot be reached is a failure.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

failed=()
scripts/opcua.sh env scripts/go-tool.sh golang.org/x/vuln/cmd/govulncheck 1.11.0 -tags gocv_specific_modules,opcua ./... ||
  failed+=(govulncheck)
for folder in web scripts/tools; do
  npm audit --prefix "$folder" || failed+=("npm audit of $folder")
done

if [ ${#failed[@]} -gt 0 ]; then
  printf 'audit: %s found a vulnerability, or could not run\n' "${failed[@]}" >&2
  echo "audit: upgrade what it names, or repeat this on a machine that reaches its database." >&2
  exit 1
fi
