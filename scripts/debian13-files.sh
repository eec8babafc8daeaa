#!/usr/bin/env bash
# Unpacks packages of Debian 13, without their dependencies, into a folder, unless it exists. Nothing is installed.
#
#     debian13-files.sh FOLDER PACKAGE...
set -euo pipefail
[ ! -d "$1" ] || exit 0
mkdir -p "$(dirname "$1")"
target=$(realpath "$1")
work=$(mktemp -d "$target.part.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${DEBIAN_MIRROR:-http://deb.debian.org/debian} trixie main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists"
  -o Dir::State::Status=/dev/null -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)")
"${apt[@]}" update
"${apt[@]}" download "${@:2}"
for deb in ./*.deb; do dpkg-deb -x "$deb" files; done
mv files "$target"
