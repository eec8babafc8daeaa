#!/usr/bin/env bash
# make bench BENCH=NAME. CASES selects within a benchmark. See benchmarks/README.md.
. "$(dirname "$0")/choose.sh"

run_once() { # PACKAGE PATTERN
  go test -vet=off "$1" -run '^$' -bench "$2" -benchtime 1x
}

choice_node() { # The default: throughput and deadlines beside mosec and an earlier commit (CASES=throughput, BENCH_QUICK=1)
  make -s setup
  scripts/bench.sh
}

choice_peers() { # A node beside mosec on eleven workloads (CASES=taught-raw, BENCH_QUICK=1); over 20 minutes
  make -s setup
  scripts/bench-peers.sh
}

choice_gpu() { # An NVIDIA card beside mosec, the network alone and the host alone (CASES=yolov8n, PACK=DIR)
  scripts/bench-gpu.sh
}

choice_call() { # Single calls over gRPC and HTTP beside streams, with 16 requests in flight; 1 minute
  make -s build
  run_once ./benchmarks '^BenchmarkCall$'
}

choice_teach() { # Teaching, loading and proposals beside an earlier commit, and a line beside them (CASES=first, BENCH_QUICK=1)
  make -s setup
  scripts/bench-teach.sh
}

choice_features() { # Every check, image format, read and export beside a baseline and an earlier commit (CASES=guards)
  make -s setup
  scripts/bench-features.sh
}

choice_catalogue() { # Memory and start with many taught products, grade fine, reduced images (CASES=standard); 30 minutes
  local cases
  IFS=, read -ra cases <<<"${CASES:-}"
  make -s build
  scripts/fine.sh build/catalogue
  BENCH_MOSEC=none . scripts/bench-common.sh
  "$(scripts/venv.sh numpy pillow)" benchmarks/catalogue.py ${before:+--before "$before"} --cases "${cases[@]}"
}

choice_cluster() { # How nodes share their work, and what they cost the database (CASES=far-node); 20 minutes
  scripts/setup.sh postgres
  scripts/bench-cluster.sh
}

choice_replay() { # A line's frames in time beside a replay, and a replay's speed (BENCH_QUICK=1); 3 minutes
  local pairs=3 unit=4s
  [ -z "${BENCH_QUICK:-}" ] || { pairs=1 unit=1s; }
  make -s setup
  export BENCH_NAME=replay BENCH_MOSEC=none BENCH_BEFORE=none
  CASES=replay-beside-line BENCH_PAIRS=${BENCH_PAIRS:-$pairs} BENCH_UNIT=${BENCH_UNIT:-$unit} scripts/bench.sh
}

choice_record() { # The shared PostgreSQL beside SQLite: answer time, four writers, interlock, lists; 1 minute
  make -s build
  scripts/setup.sh postgres
  run_once ./benchmarks '^BenchmarkRecord$'
}

choice_containment() { # The interlock's time with ten open containments and with none; 1 minute
  scripts/setup.sh postgres
  run_once ./internal/quality/containment '^BenchmarkInterlock$'
}

choice_scale() { # Query times at 2,000,000 results and at 10,000 (CASES=postgres); keeps 2 GB in build/scale; 5 minutes
  make -s setup
  SCALE_DIR=$PWD/build/scale run_once ./internal/store "^BenchmarkScale\$/${CASES:-sqlite}"
}

choice_search() { # The search for a serial's beginning or end in 2,000,000 results (CASES=postgres); 3 minutes
  make -s setup
  run_once ./internal/store "^BenchmarkSerialSearch\$/${CASES:-sqlite}"
}

choice_line() { # The time from a part's commit to Hermes, PLC, OPC UA, MQTT and webhook at 20 parts/s; 2 minutes
  make -s build opcua
  scripts/setup.sh mqtt
  scripts/setup.sh postgres
  run_once ./benchmarks '^BenchmarkLine$'
}

choice_engine() { # The engine's bars on latency beside a large board, idle CPU, allocations and twelve regions
  make -s setup
  run_once ./benchmarks/engine .
}

choice_micro() { # The Go benchmarks of all packages, kept for benchstat (CASES=regexp, BENCH_COUNT=6)
  make -s codes
  scripts/microbench.sh
}

choose BENCH "$1"
