#!/usr/bin/env bash
# make eval SUITE=NAME. Each suite but the first fails where a bar is missed. INSPECTION_DATA names the data sets' folder.
. "$(dirname "$0")/choose.sh"

venv=build/eval-taught/venv
read -ra arguments <<<"${ARGS:-}"

evaluate() { # SCRIPT ARGUMENT...
  [ -x $venv/bin/pip ] || project_python -m venv $venv
  $venv/bin/pip install --quiet numpy opencv-python-headless pillow scipy onnxruntime pyyaml
  $venv/bin/python "models/training/$1" ${INSPECTION_DATA:+--data "$INSPECTION_DATA"} "${@:2}"
}

choice_models() { # The default: a table for each of detection, classification and anomalies (EVAL_ONLY=detect)
  make -s setup
  scripts/eval.sh
}

choice_taught() { # Accuracy and speed of taught models (ARGS="--sets labels few --draws 1")
  make -s build
  scripts/fine.sh build/eval-taught
  [ -n "${ARGS:-}" ] || INSPECTION_DATA=$(realpath -m "${INSPECTION_DATA:-../shared/data}") \
    go_acceptance -run '^TestReal' ./test/e2e/teach
  [ -n "${ARGS:-}" ] || evaluate eval_int8.py
  evaluate eval_taught.py "${arguments[@]}"
}

choice_scales() { # The grade multiscale beside the grade fine: errors, time and memory (ARGS="--sets good --draws 1")
  make -s build
  scripts/fine.sh build/eval-taught
  evaluate eval_scales.py "${arguments[@]}"
}

choice_classes() { # Accuracy and speed of taught classifiers (ARGS="--sets jobs --draws 1")
  make -s build
  scripts/fine.sh build/eval-taught
  evaluate eval_classes.py "${arguments[@]}"
}

choice_loose() { # Models that are taught from each object of an image, on real wheels and rods (ARGS="--sets rods")
  make -s build
  scripts/fine.sh build/eval-taught
  evaluate eval_loose.py "${arguments[@]}"
}

choice_detect() { # Taught detectors on real parts and defects (ARGS="--sets bottles")
  make -s build
  evaluate eval_detect.py "${arguments[@]}"
}

choice_guards() { # Both error rates of unchanged first recipes, beside other programs (ARGS="--before ../old/bin")
  make -s build
  scripts/fine.sh build/eval-taught
  evaluate eval_guards.py "${arguments[@]}"
}

choice_locate() { # Accuracy and time of locating, and taught parts at any angle (ARGS="--sets toys")
  make -s build
  go_acceptance -run '^TestLocateBars$' ./inference/locate
  evaluate eval_locate.py "${arguments[@]}"
}

choice_objects() { # A detector and a second model on its boxes, through a node and in Python
  make -s build
  evaluate eval_objects.py
}

choice_belt() { # One record for each part on real and rendered belts; needs ffmpeg (ARGS="--rows videos --videos DIR")
  make -s build
  evaluate eval_belt.py "${arguments[@]}"
}

choice_optimize() { # What `assay models optimize` gains and loses with three trained models (ARGS="--models steel")
  make -s build
  scripts/openvino.sh
  evaluate eval_optimize.py "${arguments[@]}"
}

choice_codes() { # Real and generated codes, read through a node
  make -s codes
  INSPECTION_DATA=$(realpath -m "${INSPECTION_DATA:-../shared/data}") \
    go_acceptance -run '^TestCodeBars$' ./test/acceptance
  go test -vet=off -run '^$' -bench Read -benchtime 5x ./inference/tools/code
}

choice_tools() { # Real parts, dot grids and prints, through a node
  make -s setup
  scripts/text-model.sh
  INSPECTION_DATA=$(realpath -m "${INSPECTION_DATA:-../shared/data}") \
    go_acceptance -p 1 \
    -run '^(TestToolBars|TestProposalsOnPhotographs|TestEveryday.*|TestPrintOn.*|TestCirclesOfNIST|TestExampleOfAIAG|TestCapabilityOfWashers)$' \
    ./inference/tools ./inference/tools/{gauge,text} ./internal/quality/study ./internal/report/spc ./test/acceptance \
    ./test/e2e/teach
}

choose SUITE "$1"
