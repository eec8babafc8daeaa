#!/usr/bin/env bash
# Fuzzes our Huffman decoder against libjpeg's own, under AddressSanitizer and UndefinedBehaviorSanitizer (ADR 0054).
# FUZZTIME is in seconds (default 60s). LD_LIBRARY_PATH selects another build of libjpeg-turbo.
# A failing input is left in build/fuzz-jpeg. Give it as the argument to run it again.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

fuzztime=${FUZZTIME:-60s}
[[ $fuzztime =~ ^[0-9]+s?$ ]] || { echo "fuzz-jpeg: FUZZTIME is $fuzztime: give seconds, such as 300s" >&2; exit 1; }

out=build/fuzz-jpeg
mkdir -p $out
read -ra libjpeg < <(pkg-config --cflags --libs libjpeg)
# With address randomisation of 32 bits, older sanitizers fail to start a position-independent program.
clang -g -O2 -no-pie -fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all \
  -fno-sanitize-coverage=trace-cmp -o $out/fuzzer inference/imaging/testdata/huffman_fuzz.c "${libjpeg[@]}"
$out/fuzzer -max_total_time="${fuzztime%s}" -max_len=131072 -timeout=60 -verbosity=0 -print_funcs=0 \
  -print_final_stats=1 -artifact_prefix=$out/ "$@"
