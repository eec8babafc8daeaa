#!/usr/bin/env bash
# Runs a program of test/opcua against bin/, with pinned OPC UA clients. They are installed into .tools, once.
#
#     opcua-clients.sh smoke
#     opcua-clients.sh demo
#     opcua-clients.sh vision
#     opcua-clients.sh cluster
#     opcua-clients.sh test [REQUESTS [KILLS]]
#     opcua-clients.sh subscriber NODE_DATA_DIR LINE/STATION
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

if [ "$1" = test ]; then
  home=$ASSAY_TOOLS/node-opcua/$(sha256sum test/opcua/package-lock.json | cut -c1-16)
  if [ ! -e "$home/installed" ]; then
    echo "setup: installing node-opcua into .tools (once)" >&2
    mkdir -p "$home"
    cp test/opcua/package{,-lock}.json "$home/"
    (cd "$home" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
    touch "$home/installed"
  fi
  export NODE_PATH=$home/node_modules
fi
python=$(scripts/venv.sh asyncua==2.1.0 grpcio protobuf)
# The C core of gRPC would report each killed node, and each fork.
export PYTHONPATH=$ASSAY_ROOT/clients/python GRPC_VERBOSITY=NONE GRPC_ENABLE_FORK_SUPPORT=0
exec "$python" -u "test/opcua/$1.py" "${@:2}"
