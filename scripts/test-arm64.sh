#!/usr/bin/env bash
# Runs the arm64 packages under qemu-user, and compares them with those for amd64. It needs no root.
#
#     test-arm64.sh FOLDER_OF_PACKAGES [FLAG_OF_GO_TEST...]
set -euo pipefail
packages=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

programs=(assayd assay assay-opcua)
work=$PWD/build/test-arm64
root=$work/root-arm64

debs_of() { # ARCHITECTURE
  local program found
  for program in "${programs[@]}"; do
    found=("$packages/${program}_"*"_$1.deb")
    if [ ${#found[@]} -ne 1 ] || [ ! -f "${found[0]}" ]; then
      echo "$packages has not exactly one package $program for $1: run make package" >&2
      return 1
    fi
    echo "${found[0]}"
  done
}

# Of alternatives, the first counts.
declared_libraries() { # files of packages, on standard input
  xargs -d '\n' -I {} dpkg-deb --field {} Depends | tr , '\n' | awk '$1 ~ /^z?lib/ { print $1 }' | sort -u
}

# ONNX Runtime chooses its kernels by /proc/cpuinfo, and qemu would show the host's. This is a Cortex-A76.
write_cpuinfo() {
  local core
  mkdir -p "$root/proc"
  for ((core = 0; core < $(getconf _NPROCESSORS_CONF); core++)); do
    printf '%s\t: %s\n' processor "$core" \
      Features 'fp asimd evtstrm aes pmull sha1 sha2 crc32 atomics fphp asimdhp cpuid asimdrdm lrcpc dcpop asimddp' \
      'CPU implementer' 0x41 'CPU architecture' 8 'CPU variant' 0x4 'CPU part' 0xd0b 'CPU revision' 1
    echo
  done >"$root/proc/cpuinfo"
}

# Unpacks the packages, and makes a folder of commands that run their programs.
install_packages() { # ARCHITECTURE [EMULATOR...]
  local program
  debs_of "$1" | xargs -d '\n' -I {} dpkg-deb -x {} "$work/root-$1"
  mkdir "$work/$1"
  for program in "${programs[@]}"; do
    {
      echo '#!/usr/bin/env bash'
      # Without these variables, a program takes the libraries of its package.
      printf '%q ' exec env -u ASSAY_ONNXRUNTIME_LIB -u ASSAY_ZXING_LIB "${@:2}" "$(realpath "$work/root-$1/usr/bin/$program")"
      echo '"$@"'
    } >"$work/$1/$program"
    chmod +x "$work/$1/$program"
  done
}

rm -rf "$work"
libraries=$(debs_of arm64 | declared_libraries)
# shellcheck disable=SC2086 # a list of names
scripts/debian-files.sh "$root" bookworm arm64 $libraries
write_cpuinfo
install_packages arm64 qemu-aarch64 -cpu cortex-a76 -L "$root"
install_packages amd64

ASSAY_ARCHITECTURES=$work go test -tags gocv_specific_modules,acceptance -vet=off -count=1 -timeout=60m -v \
  -run '^TestArm64' ./test/acceptance "${@:2}"

# An arm64 gateway before an x86 node.
mkdir "$work/mixed"
ln -s ../amd64/assay{,d} ../arm64/assay-opcua "$work/mixed"
ASSAY_PROGRAMS=$work/mixed scripts/opcua-clients.sh smoke
