# What the benchmarks share: the programs that they compare. Source it in the checkout's root.
#
#   BENCH_BEFORE=COMMIT   the earlier commit, which is built once; or an assayd; or none
#   BENCH_BEFORE_FAILPOINTS=PROGRAM   with an assayd as BENCH_BEFORE: the same with -tags assay_failpoint
#   BENCH_MOSEC=none      leave mosec out
# shellcheck shell=bash
# shellcheck disable=SC2034 # the scripts that source this file read its variables
. scripts/env.sh

# Release 0.6.0. Move this forward after a gain, so that the guards keep the gain.
baseline=844806224
mosec=$(<benchmarks/peers/mosec-version.txt)

# build_node FILE [TAG] builds the assayd of the current directory.
build_node() {
  GOFLAGS="${GOFLAGS/-tags=/-tags=${2:+$2,}}" go build -ldflags "-w $(scripts/link-flags.sh)" -o "$1" ./cmd/assayd
}

mkdir -p build/bench ${BENCH_PROFILES:+"$BENCH_PROFILES"}
build_node build/bench/assayd

before=${BENCH_BEFORE:-$baseline}
before_failpoints=${BENCH_BEFORE_FAILPOINTS:-}
if [ "$before" = none ]; then
  before=
  before_commit=
elif [ -f "$before" ]; then
  before_commit=$("$before" --version)
elif before_commit=$(git rev-parse --quiet --verify --short=8 "$before^{commit}"); then
  before=$PWD/build/bench/$before_commit/assayd
  before_failpoints=$before-failpoints
  [[ -f $before_failpoints && -f ${before%d} ]] || (
    echo "bench: building commit $before_commit to compare with (once)" >&2
    sources=$(mktemp -d)
    trap 'rm -rf "$sources"' EXIT
    git archive "$before_commit" | tar -x -C "$sources"
    cd "$sources" || exit
    build_node "$before"
    go build -ldflags -w -o "${before%d}" ./cmd/assay
    build_node "$before_failpoints" assay_failpoint
  )
else
  echo "bench: $before is neither a program nor a commit of this clone. Fetch it, or set BENCH_BEFORE=none." >&2
  exit 2
fi

python=
if [ "${BENCH_MOSEC:-}" != none ]; then
  mapfile -t requirements < <(grep -v '^#' benchmarks/peers/requirements.txt)
  python=$(scripts/venv.sh "${requirements[@]}" "mosec==$mosec")
fi

common=(-only "${CASES:-}" -python "$python" -before "$before" -before-commit "$before_commit"
  -profiles "${BENCH_PROFILES:-}" -out "${BENCH_OUT:-build/bench}"
  -commit "$(git describe --always --dirty 2>/dev/null || echo unversioned)")
