#!/usr/bin/env bash
# Builds the wheel of clients/python into a folder.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}") work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r "$here"/../clients/python/{assay_camera,pyproject.toml,README.md} "$here/../LICENSE" "$work" # pip builds in place
"$("$here/venv.sh" setuptools==80.9.0)" -m pip wheel --quiet --disable-pip-version-check --no-deps --no-build-isolation -w "$1" "$work"
