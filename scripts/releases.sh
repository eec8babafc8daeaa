#!/usr/bin/env bash
# Keeps the promises of the releases in test/releases. See the README there.
#
#     releases.sh check      fails if a stable call or a migration of a recorded release was broken
#     releases.sh record     writes what deploy/VERSION lacks, and adds to its API what has come since
#     releases.sh recorded   fails unless deploy/VERSION is recorded as it is now
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

current=test/releases/$(cat deploy/VERSION)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

status=0
refuse() {
  echo "releases: $*" >&2
  status=1
}

oasdiff() { scripts/go-tool.sh github.com/oasdiff/oasdiff 1.46.0 "$@"; }
descriptors() { scripts/buf.sh build --exclude-source-info -o -; }
# Prints the headings and the fenced blocks of a page, which are all that the tests of its commands read.
commands() { awk '/^```/ { inside = !inside; print; next } inside || /^## /' "$1"; }
migrations() { sha256sum internal/store/migrations/*/*.sql; }

check() {
  local release
  local remedy="Restore it, and add the new beside the old."
  # The routes with which an engineer teaches, tests and releases a product may change.
  local unstable='^/v1/(activations|collections|drafts|models|products|recipes/|replays|testsets|templates|try)'
  # buf would compare each of the two modules of proto/ by itself, whereas a release has recorded them as one image.
  descriptors >"$work/grpc.binpb"
  for release in test/releases/[0-9]*; do
    scripts/buf.sh breaking "$work/grpc.binpb" --against "$PWD/$release/grpc.binpb.gz" ||
      refuse "the gRPC API of ${release##*/} is broken. $remedy"
    gunzip <"$release/openapi.yaml.gz" >"$work/openapi.yaml"
    oasdiff breaking "$work/openapi.yaml" proto/openapi.yaml --fail-on WARN --format singleline \
      --severity-levels test/releases/oasdiff-levels.txt --unmatch-path "$unstable" ||
      refuse "the HTTP API of ${release##*/} is broken. $remedy"
    # A database that has run a migration never runs it again.
    sha256sum --check --quiet "$release/migrations.sha256" ||
      refuse "a migration of ${release##*/} was changed. Restore it, and add a new one."
  done
}

# The data is never written anew, and the API only grows. So this cannot make a failing check pass.
record() {
  if compgen -G 'test/releases/[0-9]*' >/dev/null; then check; fi
  [ "$status" -eq 0 ] || return
  if [ ! -d "$current" ]; then
    mkdir "$work/new"
    go test -vet=off -count=1 -run '^TestMakingAFixture$' ./test/e2e/process -fixture "$work/new"
    migrations >"$work/new/migrations.sha256"
    mv "$work/new" "$current"
  fi
  descriptors | gzip -9n >"$current/grpc.binpb.gz"
  gzip -9n <proto/openapi.yaml >"$current/openapi.yaml.gz"
  commands README.md >"$current/readme.txt"
  commands docs/tutorial.md >"$current/tutorial.txt"
  recorded
}

recorded() {
  local file
  for file in sqlite.tar.gz postgres.tar.gz migrations.sha256 grpc.binpb.gz openapi.yaml.gz {readme,tutorial}.txt; do
    if [ ! -s "$current/$file" ]; then
      refuse "$current/$file is missing. Restore it. For a new version, run 'make fixture' and commit the folder."
      return
    fi
  done
  migrations | cmp -s - "$current/migrations.sha256" ||
    refuse "$current has an older schema. Raise deploy/VERSION, or remove that folder if it was never shipped." \
      "Then run 'make fixture'."
  if ! descriptors | cmp -s - <(gunzip <"$current/grpc.binpb.gz") ||
    ! gunzip <"$current/openapi.yaml.gz" | cmp -s - proto/openapi.yaml; then
    refuse "the API has changed since $current was recorded. Run 'make fixture', and commit that folder."
  fi
}

case "${1:-}" in
  check) check ;;
  record) record ;;
  recorded) recorded ;;
  *) refuse "there is no command '${1:-}'. Give check, record or recorded." ;;
esac
exit "$status"
