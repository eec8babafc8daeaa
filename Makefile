# Build, test and run Assay. `make` alone lists the targets. What a target does stands in scripts/; the build environment
# (tags, linker flags, where ONNX Runtime lies) stands in scripts/env.sh and nowhere else.

SHELL         := /bin/bash
.SHELLFLAGS   := -euo pipefail -c
.DEFAULT_GOAL := help
.NOTPARALLEL:

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Build

.PHONY: setup
setup: ## Install what is missing: Debian packages, ONNX Runtime
	@scripts/setup.sh

.PHONY: build
build: setup ## Build bin/assayd and bin/assay, with the operator's page in it and ONNX Runtime beside them
	@scripts/web.sh
	@scripts/build.sh

.PHONY: fine
fine: ## Download DINOv2-small and write the backbone for `assayd teach --grade fine` (MODELS=my-models)
	@scripts/fine.sh "$(or $(MODELS),my-models)"

.PHONY: codes
codes: ## Build zxing-cpp, which a recipe with a code tool needs, and lay it beside the programs; 1 minute
	@scripts/setup.sh codes

.PHONY: opcua
opcua: ## Build bin/assay-opcua, the OPC UA server, with open62541 beside it
	@scripts/setup.sh opcua
	@scripts/opcua.sh

.PHONY: clean
clean: ## Remove what was built; .tools with its downloads stays
	rm -rf bin build web/dist

##@ Demos

.PHONY: demo
demo: build ## Start a node, judge a line's frames and show the results (DEMO_SECONDS=5 ends it early)
	@bin/assay demo

.PHONY: demo-teach
demo-teach: build ## Teach a product from 20 good images, learn from an operator, and compare both versions
	@rm -rf build/demo-teach
	@bin/assay demo --teach --dir build/demo-teach

.PHONY: demo-assembly
demo-assembly: build ## Teach and inspect assemblies at any angle: screws, seal, surface and serial (SEED=2 draws others)
	@scripts/setup.sh codes
	@. scripts/env.sh; bin/assay-lab assembly $(if $(SEED),--seed $(SEED))

.PHONY: demo-release
demo-release: build ## A draft is refused, a better one released; an escape is contained; the audit log shows each step
	@. scripts/env.sh; bin/assay-lab release

.PHONY: demo-cluster
demo-cluster: build ## Nodes share one camera and a new product, and survive two kills (DEMO_SECONDS=5 ends it early)
	@scripts/setup.sh postgres
	@bin/assay-lab cluster

.PHONY: demo-line
demo-line: build ## Six boards in an SMT line with Hermes: bad ones are diverted, even when the node is killed
	@bin/assay-lab hermes

.PHONY: demo-mes
demo-mes: build ## One line with Hermes, a PLC, MQTT, IPC-CFX, files, a webhook and an alarm (DEMO_SECONDS=5 ends it early)
	@scripts/setup.sh mqtt
	@scripts/setup.sh brokers || echo "The demo goes on without IPC-CFX."
	@. scripts/env.sh; bin/assay-lab mes

.PHONY: demo-opcua
demo-opcua: build opcua ## An OPC UA client selects a product, and requests good, bad and unseen boards
	@scripts/opcua-clients.sh demo

##@ Develop

.PHONY: test
test: ## Lint, then unit, end-to-end and browser tests (TIER=unit runs one tier)
	@scripts/test.sh $(TIER)

.PHONY: test-short
test-short: ## The quick unit tests; under two minutes on two cores
	@scripts/test.sh short

.PHONY: fmt
fmt: ## Format Go, TypeScript, Python and Protocol Buffers
	@scripts/setup.sh lint
	@scripts/fmt.sh

.PHONY: lint
lint: ## Check the format, and run the linters
	@scripts/setup.sh lint
	@scripts/lint.sh

.PHONY: generate
generate: ## Generate the Go in proto/, openapi.yaml, the page's wire types and the pages of docs/reference
	@scripts/generate.sh
	@scripts/reference.sh

.PHONY: check-generate
check-generate: ## Fail if a generated file is out of date
	@scripts/check-generate.sh

.PHONY: docs
docs: ## Build the documentation site with its search into build/docs; fails on a broken link (SERVE=1 serves it)
	@scripts/setup.sh docs
	@scripts/docs.sh $(if $(SERVE),serve)

.PHONY: golden
golden: setup ## Record the golden set of the model that ships, of rendered boards (MODEL=models/pcb-pair/1)
	@. scripts/env.sh; go run ./cmd/assayd golden $(or $(MODEL),models/pcb-pair/1) --rendered 2 --write

##@ Further tests

.PHONY: chaos
chaos: ## Inject faults into three nodes and their database, and check every yes (CHAOS=kill); needs root, 16 minutes
	@scripts/setup.sh chaos
	@scripts/chaos.sh

.PHONY: simulate
simulate: setup codes ## Search for a false yes with random parts, people and faults (MINUTES=10; SEED=7 repeats one run)
	@scripts/setup.sh postgres
	@. scripts/env.sh; go test -vet=off -count=1 -v -timeout=0 -run PlantSimulation ./test/e2e/plant -plant.patience=1m \
	  $(if $(SEED),-plant.seed=$(SEED),-plant.search=$(or $(MINUTES),10)m)

.PHONY: race
race: setup codes ## All tests under the race detector, but the board of 128 Mpx
	@. scripts/env.sh; go test -race -timeout=90m -skip TestTiledRecallAt128Megapixels ./...

.PHONY: fuzz
fuzz: ## Run every fuzz target for FUZZTIME (20s), and the property tests with new cases
	@scripts/setup.sh fuzz
	@scripts/fuzz.sh

.PHONY: fuzz-jpeg
fuzz-jpeg: ## Fuzz our Huffman decoder against libjpeg's under AddressSanitizer, for FUZZTIME (60s)
	@scripts/setup.sh fuzz
	@scripts/fuzz-jpeg.sh

.PHONY: test-openapi
test-openapi: build ## A generated Python client and schemathesis test a node against its OpenAPI description
	@scripts/test-openapi.sh

.PHONY: test-review
test-review: setup ## Two browsers clear 200 parts; a shift with a product that has no template
	@scripts/web.sh e2e operators plant

.PHONY: test-cameras
test-cameras: ## Run simulated cameras with packet loss and outages (CAMERAS=Station); needs root, over 10 minutes
	@scripts/setup.sh cameras
	@scripts/test-cameras.sh

.PHONY: test-plc
test-plc: setup ## Run the PLC handshake against pymodbus, with a cut connection and a killed node, and 300 simulated lines
	@. scripts/env.sh; go test -vet=off -count=1 -v -run PLCWithPymodbus ./test/e2e/process
	@. scripts/env.sh; go test -vet=off -count=1 -v -timeout=60m -run StationSimulation ./internal/line/plc -rapid.checks=300

.PHONY: test-opcua
test-opcua: build opcua ## asyncua and node-opcua make 3,000 requests, while gateway and node are each killed five times
	@scripts/setup.sh postgres
	@scripts/opcua-clients.sh vision
	@scripts/opcua-clients.sh cluster
	@scripts/opcua-clients.sh test

.PHONY: test-gpu
test-gpu: ## Run real models, a device loss and a hang through nodes on lavapipe, a software GPU (INSPECTION_DATA=DIR)
	@scripts/setup.sh gpu
	@. scripts/env.sh; go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=60m -v ./test/e2e/gpu
	@scripts/test-providers.sh

.PHONY: test-callers
test-callers: setup ## Call each route at its maximum beside a line with a budget of 1 s; needs an idle machine
	@. scripts/env.sh; go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -v \
	  -run '^$$' -bench LargestRequests -benchtime 1x ./benchmarks/latency

.PHONY: test-brokers
test-brokers: ## MQTT through 20 restarts of mosquitto, and IPC-CFX through RabbitMQ (from conda-forge); 2 minutes
	@scripts/setup.sh brokers
	@. scripts/env.sh; go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=60m -v -run '^TestBrokers' ./internal/delivery ./test/acceptance

.PHONY: test-package
test-package: package ## Install, run, upgrade and remove the packages in fresh Debian roots (DEBIAN=12); needs root
	@scripts/test-package.sh

.PHONY: test-cluster-guide
test-cluster-guide: build ## Type docs/how-to/cluster.md on three hosts in network namespaces, and count the steps; needs root
	@scripts/setup.sh chaos
	@scripts/test-cluster-guide.sh

.PHONY: test-containers
test-containers: ## Lint the Dockerfile; install and upgrade the Helm chart in a real control plane (CHART=one-node); needs root
	@scripts/setup.sh containers
	@scripts/test-containers.sh

.PHONY: test-dashboard
test-dashboard: setup ## Prometheus reads real nodes: each panel has data, and each alert fires; 12 minutes
	@scripts/setup.sh dashboard
	@. scripts/env.sh; PATH=$$PATH:$$PWD/.tools/prometheus/usr/bin \
	  go test -tags gocv_specific_modules,acceptance -count=1 -vet=off -timeout=60m -v -run Dashboard ./test/acceptance

.PHONY: test-clients
test-clients: setup ## Ask a node with tritonclient, kserve and perf_analyzer, also beside a running line
	@scripts/test-clients.sh

.PHONY: test-python
test-python: setup ## The camera wheel on the oldest and newest protobuf: 1,000 frames while the node is killed twice
	@scripts/test-python.sh

##@ Measure

.PHONY: eval
eval: setup ## Measure the models through a node: a table for each of three tasks (INSPECTION_DATA=DIR, EVAL_ONLY=detect)
	@scripts/eval.sh

EVAL_DATA = $(if $(INSPECTION_DATA),--data "$(INSPECTION_DATA)")

.PHONY: eval-taught
eval-taught: build ## Accuracy and speed of taught models; fails where a bar is missed (ARGS="--sets labels few --draws 1")
	@scripts/fine.sh build/eval-taught
	@test -x build/eval-taught/venv/bin/pip || python3 -m venv build/eval-taught/venv
	@build/eval-taught/venv/bin/pip install --quiet numpy pillow
	@$(if $(ARGS),true,build/eval-taught/venv/bin/python models/training/eval_int8.py $(EVAL_DATA))
	@build/eval-taught/venv/bin/python models/training/eval_taught.py $(EVAL_DATA) $(ARGS)

.PHONY: eval-locate
eval-locate: build ## Accuracy and time of locating, and taught parts at any angle; fails where a bar is missed (ARGS="--sets toys")
	@. scripts/env.sh; go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -v -run '^TestLocateBars$$' ./inference/locate
	@test -x build/eval-taught/venv/bin/pip || python3 -m venv build/eval-taught/venv
	@build/eval-taught/venv/bin/pip install --quiet numpy pillow
	@build/eval-taught/venv/bin/python models/training/eval_locate.py $(EVAL_DATA) $(ARGS)

.PHONY: eval-codes
eval-codes: codes ## Read real and generated codes through a node; fails where a bar is missed (INSPECTION_DATA=DIR)
	@. scripts/env.sh; INSPECTION_DATA=$$(realpath -m "$(or $(INSPECTION_DATA),../shared/data)") \
	  go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=60m -v -run '^TestCodeBars$$' ./test/acceptance
	@. scripts/env.sh; go test -vet=off -run '^$$' -bench Read -benchtime 5x ./inference/code

.PHONY: bench
bench: setup ## Measure throughput and deadlines against ONNX Runtime alone (BENCH=throughput, BENCH_QUICK=1)
	@scripts/bench.sh

.PHONY: bench-cluster
bench-cluster: setup ## Measure how nodes share their work, and what they cost the database (BENCH=far-node, BENCH_BASE=COMMIT), 10 minutes
	@scripts/setup.sh postgres
	@scripts/bench-cluster.sh

.PHONY: bench-replay
bench-replay: setup ## Measure a line's frames in time beside a replay, and a replay's speed (BENCH_QUICK=1); 3 minutes
	@BENCH=replay-beside-line BENCH_PAIRS=$(or $(BENCH_PAIRS),$(if $(BENCH_QUICK),1,3)) BENCH_UNIT=$(or $(BENCH_UNIT),$(if $(BENCH_QUICK),1s,4s)) scripts/bench.sh

.PHONY: bench-record
bench-record: build ## Measure the shared PostgreSQL beside SQLite: answer time, four writers, interlock, lists; 1 minute
	@. scripts/env.sh; go test -vet=off ./benchmarks -run '^$$' -bench '^BenchmarkRecord$$' -benchtime 1x

.PHONY: bench-containment
bench-containment: setup ## Compare the interlock's time with ten open containments and with none; 1 minute
	@scripts/setup.sh postgres
	@. scripts/env.sh; go test -vet=off ./internal/containment -run '^$$' -bench '^BenchmarkInterlock$$' -benchtime 1x

.PHONY: bench-scale
bench-scale: setup ## Compare query times at 2,000,000 results and at 10,000 (BENCH=postgres); keeps 2 GB in build/scale; 5 minutes
	@. scripts/env.sh; SCALE_DIR="$$PWD/build/scale" go test -vet=off ./internal/store -run '^$$' -bench '^BenchmarkScale$$/$(or $(BENCH),sqlite)' -benchtime 1x

.PHONY: bench-search
bench-search: setup ## Time the search for a serial's beginning or end in 2,000,000 results (BENCH=postgres); 3 minutes
	@. scripts/env.sh; go test -vet=off ./internal/store -run '^$$' -bench '^BenchmarkSerialSearch$$/$(or $(BENCH),sqlite)' -benchtime 1x

.PHONY: bench-line
bench-line: build opcua ## Measure the time from a part's commit to Hermes, PLC, OPC UA, MQTT and webhook at 20 parts/s; 2 minutes
	@scripts/setup.sh mqtt
	@scripts/setup.sh postgres
	@. scripts/env.sh; go test -vet=off ./benchmarks -run '^$$' -bench '^BenchmarkLine$$' -benchtime 1x

.PHONY: bench-engine
bench-engine: setup ## Check the engine's bars on latency beside a large board, idle CPU, allocations and twelve regions
	@. scripts/env.sh; go test -vet=off ./benchmarks/engine -run '^$$' -bench . -benchtime 1x

.PHONY: bench-peers
bench-peers: setup ## Measure a node beside mosec on six workloads, each with a bar (BENCH=taught-raw, BENCH_QUICK=1), 15 minutes
	@scripts/bench-peers.sh

.PHONY: microbench
microbench: setup codes ## Run the Go benchmarks (BENCH=regexp, BENCH_COUNT=6), kept for benchstat
	@scripts/microbench.sh

##@ Release

.PHONY: package
package: ## Build the Debian packages, client archives, SBOMs and checksums into build/package
	@scripts/package.sh

.PHONY: release
release: ## Check that version, changelog and schemas agree, then build that version's packages
	@scripts/check-release.sh
	@VERSION=$$(cat deploy/VERSION) scripts/package.sh
