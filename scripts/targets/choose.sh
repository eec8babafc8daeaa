# What the scripts of this folder share. Each offers the choices of one make target, as functions of this form:
#
#     choice_NAME() { # What it does, for the list
#
# shellcheck shell=bash
set -euo pipefail
choices=$(realpath "$0")
cd "$(dirname "$choices")/../.."
. scripts/env.sh

list_choices() { # VARIABLE
  sed -nE 's/^choice_([a-z0-9-]+)\(\) \{ # (.*)/\1\t\2/p' "$choices" |
    awk -F '\t' -v variable="$1" '{ printf "  %-20s %s\n", variable "=" $1, $2 }'
}

choose() { # VARIABLE NAME
  if [ "$2" = help ]; then
    list_choices "$1"
  elif declare -F "choice_$2" >/dev/null; then
    "choice_$2"
  else
    echo "make: there is no $1=$2. Choose one of these:" >&2
    list_choices "$1" >&2
    exit 2
  fi
}

# Runs tests with the build tag "acceptance", which `make test` leaves out.
go_acceptance() { # flags of go test, packages
  go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=60m -v "$@"
}
