#!/usr/bin/env bash
# Prints the Depends of a Debian package for the programs and libraries in a folder: elf-depends.sh FOLDER
# It fails if one of them needs what is neither in the folder nor in Ubuntu 22.04, the oldest system that they serve.
set -euo pipefail
folder=$1

# The newest symbol versions of Ubuntu 22.04, which has glibc 2.35, zlib 1.2.11 and the libraries of GCC 12.
declare -A limit=([GLIBC]=2.35 [GLIBCXX]=3.4.30 [CXXABI]=1.3.13 [GCC]=12.0.0 [ZLIB]=1.2.11)
declare -A needed=() packages=()

die() {
  echo "package: $*" >&2
  exit 1
}
newest() { printf '%s\n' "$@" | sort -V | tail -n 1; }

need_library() { # FILE LIBRARY
  case $2 in
    lib[cm].so.6 | libdl.so.2 | libpthread.so.0 | libresolv.so.2 | librt.so.1 | ld-linux-*) packages[libc6]=yes ;;
    libgcc_s.so.1) packages[libgcc-s1]=yes ;;
    libstdc++.so.6) packages[libstdc++6]=yes ;;
    libz.so.1) packages[zlib1g]=yes ;;
    *) die "$1 needs $2, which not every system has. Link it statically, or ship it." ;;
  esac
}

need_version() { # FILE VERSION, as GLIBC_2.34
  local family=${2%%_*} number=${2#*_}
  # GLIBC_PRIVATE and GLIBC_ABI_DT_RELR are no numbers, and are refused.
  if [[ ! $number =~ ^[0-9.]+$ ]] || [ "$(newest "$number" "${limit[$family]:-0}")" != "${limit[$family]:-0}" ]; then
    die "$1 needs $2, which Ubuntu 22.04 lacks. Build it against an older library."
  fi
  needed[$family]=$(newest "$number" "${needed[$family]:-0}")
}

while IFS= read -r -d '' file; do
  cmp -s -n 4 "$file" <(printf '\177ELF') || continue
  # One line for each library, and one for each symbol version with its library.
  needs=$(LC_ALL=C readelf --wide --dynamic --version-info "$file" | awk '
    /\(NEEDED\)/ { print substr($NF, 2, length($NF) - 2) }
    $4 == "File:" { library = $5 }
    $2 == "Name:" { print library, $3 }')
  while read -r library version; do
    if [ -z "$library" ] || [ -n "$(find "$folder" -name "$library")" ]; then continue; fi
    need_library "$file" "$library"
    if [ -n "$version" ]; then need_version "$file" "$version"; fi
  done <<<"$needs"
done < <(find "$folder" -type f -print0)

[ -n "${packages[libc6]:-}" ] || die "$folder has no program that needs libc. Name the folder of a package's programs."
depends="libc6 (>= ${needed[GLIBC]})"
for name in libgcc-s1 zlib1g; do
  if [ -n "${packages[$name]:-}" ]; then depends+=", $name"; fi
done
if [ -n "${packages[libstdc++6]:-}" ]; then
  # GCC 11 has CXXABI_1.3.13, and GLIBCXX up to 3.4.29.
  gcc=11
  if [ "${needed[GLIBCXX]:-}" = 3.4.30 ]; then gcc=12; fi
  depends+=", libstdc++6 (>= $gcc)"
fi
echo "$depends"
