#!/usr/bin/env bash
# Measures the models through a running node, one table for each task: board layers (detect), steel strip (classify) and
# magnetic tiles (anomaly), each with the frames/s that were served and those of ONNX Runtime alone. JSON and PNG of
# each table stay in build/eval.
#
# The sets are looked for in $INSPECTION_DATA. For one that is absent, rendered data are judged
# instead. The anomaly model is taught first. The others are those in build/models (as models/training writes them),
# then those that ship. If a table cannot be made, the exit status is 1.
#
#   INSPECTION_DATA=DIR   folder of the sets: deeppcb, x_sdd, magnetic_tile
#   EVAL_BOARDS=200       boards to render for a set that is absent
#   EVAL_ONLY=detect      only these tasks, with commas between them
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
. scripts/node.sh

data=${INSPECTION_DATA:-../shared/data}
boards=${EVAL_BOARDS:-200}
only=${EVAL_ONLY:-}
out=build/eval
wait_ready=120 # seconds until the node must be ready
node_pid='' node_grpc='' temp=''
made=() failed=()

say() { printf 'eval: %s\n' "$*"; }
die() { say "$*" >&2; exit 1; }

wanted() { [ -z "$only" ] || [[ ",$only," == *",$1,"* ]]; }

# What prepares a set is called where its failure is counted, and there `set -e` ends nothing: each step returns by
# itself.
declare -A job=() note=() # by task: the arguments of `assay eval`, one a line, and what is measured

# take TASK SET ARGUMENT...: TASK is to be measured with these arguments, by the recipe of build/eval/SET.
take() {
  local task=$1 set=$2
  shift 2
  cp -r "$out/$set/recipes/." "$out/recipes/" || return 1
  job[$task]=$(printf '%s\n' "$@")
}

# render TASK: rendered boards, which the shipped pcb-pair judges.
render() {
  "$out/bin/assay" render "$out/rendered-$1" --task "$1" --boards "$boards"
}

prepare_detect() {
  if [ ! -e "$data/deeppcb/test.txt" ]; then
    note[detect]="$data/deeppcb is absent: $boards rendered boards instead"
    render detect || return 1
    take detect rendered-detect -r rendered-detect --report-at 0.05 --iou 0.33,0.5 "$out/rendered-detect/images/coco.json"
    return
  fi
  note[detect]="board layers: DeepPCB, test.txt (boards that occur in training too; the authors added some defects by hand)"
  models/training/deeppcb.py --data "$data/deeppcb" --split test --out "$out/deeppcb" || return 1
  take detect deeppcb -r deeppcb --iou 0.33,0.5 "$out/deeppcb/images/coco.json"
}

prepare_classify() {
  local split=val
  if [ ! -e "$data/x_sdd/train.txt" ]; then
    note[classify]="$data/x_sdd is absent, and nothing renders steel strip:"
    note[classify]+=" $boards rendered boards with one defect each instead,"
    note[classify]+=" judged by pcb-pair, whose strongest candidate is the class"
    render classify || return 1
    take classify rendered-classify -r rendered-classify --reference test-p00 "$out/rendered-classify/images"
    return
  fi
  note[classify]="steel strip: X-SDD, a fifth of train.txt. A model that was trained on all of it has SEEN these images"
  if [ -e "$data/x_sdd/test.txt" ]; then
    split='test'
    note[classify]="steel strip: X-SDD, test.txt"
  fi
  models/training/x_sdd.py --data "$data/x_sdd" --split $split --out "$out/x-sdd" || return 1
  take classify x-sdd -r x-sdd "$out/x-sdd/images"
}

# teach_anomaly NAME IMAGE...: teaches the model NAME, and writes its recipe. The recipe that teaching writes is not
# used: its image limits would refuse some test images, and the table is about the model's scores.
teach_anomaly() {
  scripts/teach_files.py "$out/bin" "$out/$1/taught" "$1" --name "$1" --grade standard "${@:2}" || return 1
  cp -r "$out/$1/taught/models/$1" "$out/models"
  mkdir -p "$out/$1/recipes"
  cat >"$out/$1/recipes/$1.yaml" <<-RECIPE
	name: $1
	model: $1
	report_at: 0.01
	max_candidates: 300
	budget: 10s
	fallback: REVIEW
	classes:
	  anomaly: {review_at: 0.5}
	RECIPE
}

prepare_anomaly() {
  local tiles=$data/magnetic_tile covers=$out/covers good
  if [ ! -e "$tiles/test.txt" ]; then
    note[anomaly]="$tiles is absent: a few rendered pump covers instead, judged by a model taught from 20 others"
    "$out/bin/assay" render --covers "$covers" >/dev/null || return 1
    teach_anomaly covers "$covers/good" || return 1
    mkdir "$covers/test" && mv "$covers"/{more-good,defective,empty} "$covers/test" || return 1
    take anomaly covers -r covers --normal more-good "$covers/test"
    return
  fi
  note[anomaly]="magnetic tiles: test.txt, judged by a model taught from 20 good tiles, spread evenly over train.txt"
  models/training/magnetic_tile.py --data "$tiles" --split test --out "$out/magnetic-tile" || return 1
  mapfile -t good < <(awk -v dir="$tiles" '{ sub(/\r$/, ""); file[NR] = $0 }
    END { for (i = 0; i < 20; i++) print dir "/" file[1 + int(i * NR / 20)] }' "$tiles/train.txt")
  teach_anomaly magnetic-tile "${good[@]}" || return 1
  take anomaly magnetic-tile -r magnetic-tile "$out/magnetic-tile/images"
}

start_ready_node() {
  local options=(--set node.name=eval --set "node.data_dir=$temp" --set "recipes.dir=$out/recipes" --set listen.grpc=127.0.0.1:0 --set listen.http=127.0.0.1:0)
  options+=(--set "models.dir=$out/models")
  say "a node starts, loads its models and measures them (its log: $out/node.log)"
  start_node "$temp" "$out/node.log" "$out/bin/assayd" "${options[@]}" || exit 1
  local since=$SECONDS
  until "$out/bin/assay" --addr "$node_grpc" status >"$out/status.txt" 2>&1; do
    kill -0 "$node_pid" 2>/dev/null || die "the node ended: $(tail -n 5 "$out/node.log")"
    [ $((SECONDS - since)) -lt $wait_ready ] || { say "the node is not ready after $wait_ready s:"; cat "$out/status.txt"; return 0; }
    sleep 0.2
  done
}

stop() {
  local status=$?
  trap - EXIT
  if [ -n "$node_pid" ]; then
    kill "$node_pid" 2>/dev/null || true
    wait "$node_pid" 2>/dev/null || true
  fi
  [ -z "$temp" ] || rm -rf "$temp"
  exit "$status"
}

tasks=(detect classify anomaly)
for task in ${only//,/ }; do
  [[ " ${tasks[*]} " == *" $task "* ]] || die "EVAL_ONLY=$only: $task is none of ${tasks[*]}"
done
say "building"
# What an earlier run wrote is written anew: the converters fill empty folders only.
rm -rf "$out"
mkdir -p "$out/bin" "$out/recipes" "$out/models"
[ ! -d build/models ] || cp -r build/models/. "$out/models"
go build -o "$out/bin/" ./cmd/...
trap stop EXIT
trap 'exit 130' INT TERM
temp=$(mktemp -d)

for task in "${tasks[@]}"; do
  wanted "$task" || continue
  say "$task: preparing"
  "prepare_$task" || { say "$task: its set could not be prepared" >&2; failed+=("$task"); }
done
[ ${#job[@]} -eq 0 ] || start_ready_node

for task in "${tasks[@]}"; do
  [ -n "${job[$task]:-}" ] || continue
  printf '\n== %s. %s\n' "$task" "${note[$task]}"
  mapfile -t arguments <<<"${job[$task]}"
  if "$out/bin/assay" --addr "$node_grpc" eval --report "$out/$task.json" --plot "$out/$task.png" "${arguments[@]}"; then
    made+=("$task")
  else
    failed+=("$task")
  fi
done

printf '\n'
say "made: ${made[*]:-none}; failed: ${failed[*]:-none}. JSON and PNG of each are in $out."
[ ${#failed[@]} -eq 0 ]
