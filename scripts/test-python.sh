#!/usr/bin/env bash
# Installs the wheel into clean environments, with the oldest and the newest protobuf, and tests it against a node.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
scripts/wheel.sh "$work"

environment() { # NAME PYTHON REQUIREMENTS...
  "$2" -m venv "$work/$1"
  "$work/$1/bin/pip" install --quiet --disable-pip-version-check --no-compile --only-binary :all: "$work"/*.whl numpy "${@:3}"
}
scripts/setup.sh client
environment oldest /usr/bin/python3 protobuf==4.25.0 grpcio==1.60.0
environment newest project_python mypy opencv-python-headless pypylon
ASSAY_PYTHONS=$work go test -tags gocv_specific_modules,acceptance -count=1 -vet=off -timeout=60m -v -run Wheel ./test/acceptance
