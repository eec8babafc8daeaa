#!/usr/bin/env bash
# Warns if Debian offers a newer version of an image library that `make build` links statically. These libraries parse
# the cameras' images, and upgrading the system later does not change a program that is already built.
# The script reads only the package lists that are on the disk, so it needs neither root nor a network, and never fails.
set -euo pipefail
command -v apt-cache >/dev/null || exit 0

outdated=() details=()
while read -r package installed candidate; do
  if [ "$installed" != '(none)' ] && dpkg --compare-versions "$installed" lt "$candidate"; then
    outdated+=("$package")
    details+=("$package is $installed, and Debian has $candidate")
  fi
done < <(LC_ALL=C apt-cache policy libpng-dev zlib1g-dev libjpeg62-turbo-dev libopencv-core-dev libopencv-imgproc-dev |
  awk '/^[a-z]/ { package = $1; sub(/:$/, "", package) }
    $1 == "Installed:" { installed = $2 }
    $1 == "Candidate:" { print package, installed, $2 }')

[ ${#outdated[@]} -gt 0 ] || exit 0
{
  echo "build: warning: the programs contain outdated image libraries, which may lack security fixes:"
  printf '  %s\n' "${details[@]}"
  echo "To upgrade them, run this as root:"
  echo "  apt-get update && apt-get install --only-upgrade ${outdated[*]}"
  echo "Then run 'make clean build', because Go does not notice that a C library has changed."
} >&2
