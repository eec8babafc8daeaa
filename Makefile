# Build, test and run Assay. `make` alone lists the targets. What a target does stands in scripts/; the build environment
# (tags, linker flags, where ONNX Runtime lies) stands in scripts/env.sh and nowhere else.

SHELL         := /bin/bash
.SHELLFLAGS   := -euo pipefail -c
.DEFAULT_GOAL := help
.NOTPARALLEL:

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@printf '\nFurther demos: make demo DEMO=NAME\n'
	@scripts/targets/demo.sh help
	@printf '\nThese list their own choices: make test SUITE=help, make check-all PART=help, make eval SUITE=help, make bench BENCH=help\n'

##@ Build

.PHONY: setup
setup: ## Install what is missing: Debian packages, ONNX Runtime
	@scripts/setup.sh

.PHONY: build
build: setup ## Build bin/assayd and bin/assay, with the operator's page in it and ONNX Runtime beside them
	@scripts/web.sh
	@scripts/build.sh

.PHONY: fine
fine: ## Download DINOv2-small and write the backbone of the grade fine beside the programs (or into MODELS=DIR)
	@scripts/fine.sh "$(or $(MODELS),bin)"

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

.PHONY: run
run: build ## Start a node for your own products, at http://127.0.0.1:7071/. It begins empty, and keeps its data in assay-data
	@scripts/fine.sh --optional bin
	@bin/assayd --cameras assay-cameras

.PHONY: demo-programs
demo-programs: setup
	@scripts/web.sh
	@scripts/build.sh assay assayd

.PHONY: demo
demo: demo-programs ## Start a node, judge a line's frames and show the results (DEMO_SECONDS=5 ends it early)
	@$(if $(DEMO),scripts/targets/demo.sh "$(DEMO)",bin/assay demo)

##@ Develop

.PHONY: fmt
fmt: ## Format Go, TypeScript, Python and Protocol Buffers
	@scripts/setup.sh lint
	@scripts/fmt.sh

.PHONY: lint
lint: ## Check the format, and run the linters
	@scripts/setup.sh lint
	@scripts/lint.sh

.PHONY: generate
generate: setup ## Generate the Go in proto/, openapi.yaml, the page's wire types and the pages of docs/reference
	@scripts/generate.sh
	@scripts/reference.sh

.PHONY: docs
docs: ## Build the documentation site with its search into build/docs; fails on a broken link (SERVE=1 serves it)
	@scripts/setup.sh docs
	@scripts/docs.sh $(if $(SERVE),serve)

.PHONY: golden
golden: setup ## Record the golden set of the model that ships, of rendered boards (MODEL=models/pcb-pair/1)
	@. scripts/env.sh; go run ./cmd/assayd golden $(or $(MODEL),models/pcb-pair/1) --rendered 2 --write

##@ Test and measure

.PHONY: test
test: ## Run the quick unit tests, and ten smoke tests with real nodes and a browser
	@$(if $(SUITE),scripts/targets/test.sh "$(SUITE)",scripts/test.sh)

.PHONY: check
check: ## Run the rest of CI: linters, race detector, and the main integration, end-to-end and browser tests
	@scripts/test.sh check

.PHONY: check-all
check-all: ## Run both of the above, and all tests that CI leaves out (PART=browser runs one part)
	@scripts/test.sh $(or $(PART),all)

.PHONY: chaos
chaos: ## Inject faults into three nodes and their database, and check every yes (CHAOS=kill); needs root, 20 minutes
	@scripts/setup.sh chaos
	@scripts/chaos.sh

.PHONY: simulate
simulate: setup codes ## Search for a false yes with random parts, people and faults (MINUTES=10; SEED=7 repeats one run)
	@scripts/setup.sh postgres
	@. scripts/env.sh; go test -vet=off -count=1 -v -timeout=0 -run PlantSimulation ./test/e2e/plant -plant.patience=1m \
	  $(if $(SEED),-plant.seed=$(SEED),-plant.search=$(or $(MINUTES),10)m)

.PHONY: fuzz
fuzz: ## Run every fuzz target for FUZZTIME (20s), and the property tests with new cases
	@scripts/setup.sh fuzz
	@scripts/fuzz.sh

.PHONY: eval
eval: ## Measure accuracy through a node (SUITE=taught, INSPECTION_DATA=DIR)
	@scripts/targets/eval.sh "$(or $(SUITE),models)"

.PHONY: bench
bench: ## Measure speed; needs an idle machine (BENCH=peers)
	@scripts/targets/bench.sh "$(or $(BENCH),node)"

##@ Release

.PHONY: package
package: ## Build the packages and archives for amd64 and arm64, with SBOMs and checksums, into build/package
	@scripts/package.sh

.PHONY: fixture
fixture: setup ## Record the data and the APIs of deploy/VERSION in test/releases, against which later builds are tested
	@scripts/setup.sh postgres
	@scripts/setup.sh openvino
	@scripts/releases.sh record

.PHONY: audit
audit: ## Look for known vulnerabilities with govulncheck and npm audit; needs the internet
	@scripts/setup.sh opcua
	@scripts/audit.sh

.PHONY: release
release: ## Check that version, changelog and schemas agree, run make check-all, then build that version's packages
	@scripts/check-release.sh
	@CI=true scripts/test.sh all
	@VERSION=$$(cat deploy/VERSION) scripts/package.sh
