#!/usr/bin/env bash
# Prints the Python of a virtual environment in .tools that has these requirements, making it first where it is missing.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/env.sh"
version=$(project_python --version) ||
  { echo "setup: the Python that .python-version names is not on PATH. Install it, then run this again." >&2; exit 1; }
home=$ASSAY_TOOLS/venv/$(echo "$version $*" | sha256sum | cut -c1-16)
lock_tool "venv-${home##*/}"
if [ ! -e "$home/installed" ]; then
  echo "setup: installing $* into .tools (once)" >&2
  project_python -m venv --clear "$home"
  "$home/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --prefer-binary "$@" >&2
  touch "$home/installed"
fi
echo "$home/bin/python"
