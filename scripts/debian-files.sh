#!/usr/bin/env bash
# Unpacks packages of any Debian release, without their dependencies, into a folder, unless it exists. Nothing is installed.
#
#     debian-files.sh FOLDER SUITE ARCHITECTURE PACKAGE...
set -euo pipefail
[ ! -d "$1" ] || exit 0
mkdir -p "$(dirname "$1")"
target=$(realpath "$1")
work=$(mktemp -d "$target.part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial
mirror=${DEBIAN_MIRROR:-http://deb.debian.org/debian}
for source in "$mirror $2" "${DEBIAN_SECURITY_MIRROR:-$mirror-security} $2-security"; do
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $source main"
done >sources.list
apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists"
  -o Dir::State::Status=/dev/null -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)"
  -o "APT::Architecture=$3" -o "APT::Architectures=$3" -o Acquire::Languages=none)
"${apt[@]}" update
"${apt[@]}" download "${@:4}"
for deb in ./*.deb; do dpkg-deb -x "$deb" files; done
mv files "$target"
