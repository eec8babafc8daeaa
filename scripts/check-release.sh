#!/usr/bin/env bash
# Fails unless deploy/VERSION, the changelog, the database schemas, test/releases and the other version numbers agree.
# It also demands the Go of deploy/GO_VERSION. go.mod allows older patch versions, so that they can still build and test.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
version=$(cat deploy/VERSION) status=0
refuse() { echo "release: $*" >&2; status=1; }
schema() { printf '%s\n' "internal/store/migrations/$1"/*.sql | sed -En '$s|.*/0*([0-9]+)_.*|\1|p'; }

go_version=$(go env GOVERSION) minimum_go=$(cat deploy/GO_VERSION)
printf '%s\n' "go$minimum_go" "$go_version" | sort --version-sort --check=quiet ||
  refuse "this is $go_version, whose standard library has known vulnerabilities. Build a release with Go $minimum_go or later."

notes=$(awk '/^## / { n++ } n == 1' CHANGELOG.md)
[[ ${notes%%$'\n'*} =~ ^"## $version - "[0-9]{4}-[0-9]{2}-[0-9]{2}$ ]] ||
  refuse "CHANGELOG.md begins with '${notes%%$'\n'*}'. Make that '## $version - $(date +%F)', or raise deploy/VERSION."
schemas="Database schema: SQLite $(schema sqlite), PostgreSQL $(schema postgres)."
grep -qxF "$schemas" <<<"$notes" || refuse "the release's notes do not state its schemas. Write this line there: $schemas"
while IFS='|' read -r file line; do
  grep -qxF "$line" "$file" || refuse "$file has another version. Write there: $line"
done <<LINES
deploy/helm/assay/Chart.yaml|version: $version
deploy/helm/assay/Chart.yaml|appVersion: "$version"
clients/python/assay_camera/__init__.py|__version__ = "$version"
LINES
[ -z "$(git status --porcelain)" ] || refuse "there are uncommitted changes. Commit them."
if tagged=$(git rev-parse -q --verify "v$version^{commit}") && [ "$tagged" != "$(git rev-parse HEAD)" ]; then
  refuse "v$version is another commit. Raise deploy/VERSION."
fi
while read -r released; do
  [ -d "test/releases/$released" ] ||
    refuse "test/releases/$released is missing. Restore it. For a new version, run 'make fixture' and commit the folder."
done < <(sed -En 's/^## ([0-9][^ ]*) - .*/\1/p' CHANGELOG.md | sed '/^0\.5\.0$/q') # every version since 0.5.0
[ $status -ne 0 ] || scripts/releases.sh recorded || status=1
[ $status -ne 0 ] || scripts/releases.sh check || status=1
[ $status -ne 0 ] || echo "release: $version is consistent. $schemas"
exit $status
