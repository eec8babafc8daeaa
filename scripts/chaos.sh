#!/usr/bin/env bash
# Injects faults into three nodes and a PostgreSQL (benchmarks/README.md). CHAOS=kill,stop plays only those scenarios.
# CHAOS_KEEP=1 keeps all logs. Namespaces, packet filter and tmpfs need root; the machine's own network is not touched.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

as_root=(env)
[ "$(id -u)" -eq 0 ] || as_root=(sudo env)
as_root+=("PATH=$PATH:/usr/sbin:/sbin" "ASSAY_ONNXRUNTIME_LIB=$ASSAY_ONNXRUNTIME_LIB" "ASSAY_PGBOUNCER=$ASSAY_PGBOUNCER")
"${as_root[@]}" unshare --net --ipc --pid --mount-proc --kill-child nft add table ip chaos || {
  echo "chaos: namespaces or nftables are not available: run it on Linux with root or sudo; a container needs --privileged" >&2
  exit 1
}

mkdir -p build/chaos
echo '{"Replace": {"cmd/assayd/chaos_clock.go": "test/chaos/testdata/clock.go"}}' >build/chaos/overlay.json
GOFLAGS="${GOFLAGS/-tags=/-tags=assay_failpoint,}" \
  go build -overlay build/chaos/overlay.json -ldflags=-checklinkname=0 -o build/chaos/assayd ./cmd/assayd
go build -o build/chaos/chaos ./test/chaos/cmd/chaos

IFS=', ' read -ra scenarios <<<"${CHAOS:-}"
exec "${as_root[@]}" build/chaos/chaos ${CHAOS_KEEP:+-keep} "${scenarios[@]}"
