#!/usr/bin/env bash
# Unpacks the files that match PATTERN out of conda-forge's packages for x86-64 Linux.
#
#     conda-files.sh FOLDER PATTERN <PINS
#
# PINS names the packages as sha256sum prints them. A package is a zip file with a tar file in it, so no conda is needed.
set -euo pipefail
target=$(realpath "$1") pattern=$2
channel=${CONDA_FORGE_MIRROR:-https://conda.anaconda.org/conda-forge}

die() { printf 'setup: %s\n' "$*" >&2; exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
while read -r digest package; do
  curl --fail --silent --show-error --location --retry 3 --remote-name "$channel/linux-64/$package" ||
    die "$package could not be fetched from $channel. Check the network, or set CONDA_FORGE_MIRROR, then run this again."
  sha256sum --check --status <<<"$digest  $package" ||
    die "$package from $channel does not have the SHA-256 that is expected; it was not installed."
  unzip -p "$package" 'pkg-*.tar.zst' | tar --zstd --no-same-owner -x -C "$target" --wildcards "$pattern"
done
