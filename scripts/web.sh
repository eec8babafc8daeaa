#!/usr/bin/env bash
# Builds the operator's page, web/, into web/dist, from where it goes into the binary. Quick when nothing has
# changed.
#
#     web.sh                build
#     web.sh test           build, then run the page's unit tests
#     web.sh run FLAG...    run Playwright with these flags on build/test-programs, for scripts/test.sh
#     web.sh e2e            build the page and bin/, then run all browser tests
#     web.sh e2e NAME...    the same for the files of web/e2e that match, at full size; Playwright's flags may follow
#     web.sh screenshots    take the screenshots of docs/ again
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# What npm installs lies in .tools, once for each lock file. Go walks the tree for packages, and follows no links.
lock=$(sha256sum web/package-lock.json | cut -c1-16)
modules="$ASSAY_TOOLS/web/$lock"
if [ ! -d "$modules/node_modules" ]; then
  echo "web: installing the page's libraries from npm (once, about 50 MB, half a minute)"
  mkdir -p "$ASSAY_TOOLS/web"
  work=$(mktemp -d "$ASSAY_TOOLS/web/.part.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cp web/package.json web/package-lock.json "$work/"
  (cd "$work" && npm ci --cache "$ASSAY_TOOLS/npm" --prefer-offline --no-audit --no-fund --loglevel=error >/dev/null) ||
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

playwright() { # arguments of "playwright test"
  (cd web && npm run --silent e2e -- "$@")
}

browser_tests() { # arguments of "playwright test"
  # The tests open the page that is in the binary.
  scripts/build.sh
  # `make run` puts the backbone of the grade fine beside the programs, but the tests must not depend on that download.
  rm -rf build/browser-programs
  cp -al bin build/browser-programs
  rm -f build/browser-programs/dinov2-small.onnx
  E2E_PROGRAMS=${E2E_PROGRAMS:-build/browser-programs} playwright "$@"
}

screenshots() {
  # Without such a font Chinese is a row of boxes.
  if [ -z "$(fc-list :lang=zh)" ]; then
    echo "web: no font with Chinese characters. Install fonts-noto-cjk, then run this again." >&2
    exit 1
  fi
  E2E_FULL=1 E2E_SCREENSHOTS=build/screenshots browser_tests \
    screenshots belt.spec cameras classify cluster collection.spec detect.spec filmstrip gauging give-class \
    jobs local losses many-parts objects product proposals start stats stopped system teach.spec thresholds versions
  local file
  for file in docs/images/{,tutorial/}*.png; do
    cp "build/screenshots/$(basename "$file")" "$file"
  done
}

case "${1:-}" in
  "") ;;
  test) (cd web && npm run --silent test) ;;
  run) E2E_PROGRAMS=build/test-programs playwright "${@:2}" ;;
  e2e) E2E_FULL=${2:+1} browser_tests "${@:2}" ;;
  screenshots) screenshots ;;
  *)
    echo "usage: web.sh [test | run FLAG... | e2e [NAME...] | screenshots]" >&2
    exit 2
    ;;
esac
