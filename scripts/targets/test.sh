#!/usr/bin/env bash
# make test SUITE=NAME. test/README.md says when to run which.
. "$(dirname "$0")/choose.sh"

choice_short() { # Only the quick unit tests of make test
  scripts/test.sh short
}

choice_race() { # All Go tests under the race detector, but the board of 128 Mpx
  make -s codes
  go test -race -timeout=90m -skip TestTiledRecallAt128Megapixels ./...
}

choice_jpeg() { # Fuzz our Huffman decoder against libjpeg's under AddressSanitizer, for FUZZTIME (60s)
  scripts/setup.sh fuzz
  scripts/fuzz-jpeg.sh
}

choice_openapi() { # A generated Python client and schemathesis test a node against its OpenAPI description
  make -s build
  scripts/test-openapi.sh
}

choice_review() { # Two browsers clear 200 parts; a shift with a product that has no template
  make -s setup
  scripts/web.sh e2e operators plant
}

choice_cameras() { # Simulated cameras with packet loss and outages (CAMERAS=Station); needs root, over 10 minutes
  scripts/setup.sh cameras
  scripts/test-cameras.sh
}

choice_plc() { # Modbus, EtherNet/IP and an I/O module, with killed programs; 300 simulated lines; needs root
  scripts/setup.sh plc
  scripts/test-enip.sh
  go test -vet=off -count=1 -v -run PLCWithPymodbus ./test/e2e/process
  go test -vet=off -count=1 -v -timeout=60m -run StationSimulation ./internal/line/plc -rapid.checks=300
  scripts/setup.sh postgres
  go_acceptance -run '^TestIOModule' ./test/acceptance
  go test -vet=off -count=1 -timeout=60m -run StationSimulation ./internal/line/iomodule -fixtures=30
}

choice_opcua() { # asyncua and node-opcua make 3,000 requests, while gateway and node are each killed five times
  make -s build opcua
  scripts/setup.sh postgres
  scripts/opcua-clients.sh vision
  scripts/opcua-clients.sh cluster
  scripts/opcua-clients.sh test
}

choice_gpu() { # Real models, a device loss and a hang on lavapipe, a software GPU (INSPECTION_DATA=DIR)
  scripts/setup.sh gpu
  scripts/fine.sh --optional build/bench/fine
  go_acceptance ./test/e2e/gpu
  scripts/test-providers.sh
}

choice_cuda() { # Real images through trained networks on an NVIDIA card (INSPECTION_DATA=DIR, PACK=DIR)
  scripts/test-cuda.sh
}

choice_callers() { # Each route at its maximum beside a line with a budget of 1 s; needs an idle machine
  make -s setup
  go_acceptance -run '^$' -bench LargestRequests -benchtime 1x ./benchmarks/latency
}

choice_brokers() { # MQTT through 20 restarts of mosquitto, and IPC-CFX through RabbitMQ; 2 minutes
  scripts/setup.sh brokers
  go_acceptance -run '^TestBrokers' ./internal/report/delivery ./test/acceptance
}

choice_package() { # Install, run, upgrade and remove the packages in fresh Debian roots (DEBIAN=12); needs root
  make -s package
  scripts/test-package.sh
}

choice_arm64() { # The arm64 packages under qemu-user, beside those for amd64 and in one plant with them
  make -s package
  scripts/setup.sh arm64
  scripts/test-arm64.sh build/package
}

choice_cluster-guide() { # Type docs/how-to/cluster.md on three hosts in network namespaces; needs root
  make -s build
  scripts/setup.sh chaos
  scripts/test-cluster-guide.sh
}

choice_containers() { # Lint the Dockerfile; run the Helm chart in a real control plane (CHART=one-node); needs root
  scripts/setup.sh containers
  scripts/test-containers.sh
}

choice_dashboard() { # Prometheus reads real nodes: each panel has data, and each alert fires; 12 minutes
  scripts/setup.sh dashboard
  PATH=$PATH:$ASSAY_TOOLS/prometheus/usr/bin go_acceptance -run Dashboard ./test/acceptance
}

choice_clients() { # Ask a node with tritonclient, kserve and perf_analyzer, also beside a running line
  make -s setup
  scripts/test-clients.sh
}

choice_exporters() { # Real exports of Ultralytics, anomalib and others: a node must answer as their libraries do
  make -s build
  scripts/test-exporters.sh
}

choice_python() { # The camera wheel on the oldest and newest protobuf: 1,000 frames while the node is killed twice
  make -s setup
  scripts/test-python.sh
}

choose SUITE "$1"
