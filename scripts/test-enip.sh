#!/usr/bin/env bash
# Runs parts through assay-enip with three scanners, and lets tshark check the packets. The capture needs root.
# Arguments are passed to go test.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

scanners=test/acceptance/testdata/scanners
home=$ASSAY_TOOLS/st-ethernet-ip/$(sha256sum $scanners/package-lock.json | cut -c1-16)
if [ ! -e "$home/installed" ]; then
  echo "setup: installing st-ethernet-ip into .tools (once)" >&2
  mkdir -p "$home"
  cp $scanners/package{,-lock}.json "$home/"
  (cd "$home" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
  touch "$home/installed"
fi
NODE_PATH=$home/node_modules exec go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=60m -v \
  -run EtherNetIP "$@" ./test/acceptance
