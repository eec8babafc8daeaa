#!/usr/bin/env bash
# Builds the operator's page, web/, into web/dist, from where it goes into the binary. Quick when nothing has
# changed.
#
#     web.sh             build
#     web.sh test        build, then the tests of the page's own rules
#     web.sh e2e [NAME]  build it and bin/, then try the page of a demo's node in Chromium, or the file NAME of
#                        web/e2e alone and at full size
#     web.sh pictures    the same, to make the pictures of docs/review.md
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# What npm installs lies in .tools, once for each lock file. Go walks the tree for packages, and follows no links.
lock=$(sha256sum web/package-lock.json | cut -c1-16)
modules="$ASSAY_ROOT/.tools/web/$lock"
if [ ! -d "$modules/node_modules" ]; then
  echo "web: installing the page's libraries from npm (once, about 50 MB, half a minute)"
  mkdir -p "$ASSAY_ROOT/.tools/web"
  work=$(mktemp -d "$ASSAY_ROOT/.tools/web/.part.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cp web/package.json web/package-lock.json "$work/"
  (cd "$work" && npm ci --cache "$ASSAY_ROOT/.tools/npm" --prefer-offline --no-audit --no-fund --loglevel=error >/dev/null) ||
    { echo "web: npm could not install the page's libraries. Check the network and npm's registry setting, then run this again." >&2; exit 1; }
  mv -T "$work" "$modules" 2>/dev/null || [ -d "$modules/node_modules" ] # another run may have been first
fi
ln -sfn "$modules/node_modules" web/node_modules

sources=$(cd web && find src index.html package.json package-lock.json tsconfig.json vite.config.ts -type f | LC_ALL=C sort | xargs sha256sum | sha256sum)
if [ ! -f web/dist/index.html ] || [ "$(cat build/web.stamp 2>/dev/null)" != "$sources" ]; then
  (cd web && node_modules/.bin/tsc && node_modules/.bin/vite build --logLevel warn)
  mkdir -p build
  printf '%s\n' "$sources" >build/web.stamp
  echo "web: built web/dist"
fi

case "${1:-}" in
  "") ;;
  test) (cd web && npm run --silent test) ;;
  e2e)
    scripts/build.sh # the page that is tried is the one in the binary
    (cd web && REVIEW_FULL=${2:-} npm run --silent e2e -- "${@:2}") ;;
  pictures)
    # Without such a font Chinese is a row of boxes.
    [ -n "$(fc-list :lang=zh)" ] || { echo "web: no font with Chinese characters. Install fonts-noto-cjk, then run this again." >&2; exit 1; }
    scripts/build.sh
    (cd web && REVIEW_PICTURES=../docs/review npm run --silent e2e -- pictures stats)
    (cd web && REVIEW_FULL=1 REVIEW_SCREENSHOTS=../build/screenshots npm run --silent e2e -- plant)
    cp build/screenshots/{heatmap-en,held-zh,grid-en,bulk-zh,tablet-en,phone-zh}.png docs/review/ ;;
  *) echo "usage: web.sh [test|e2e [NAME]|pictures]" >&2; exit 2 ;;
esac
