#!/usr/bin/env bash
# Installs what a build needs and this machine lacks: Debian packages and the ONNX Runtime library. Run it as often as
# you like: it leaves alone what is in place. `setup.sh test` also installs what `make test` needs, and `setup.sh check`
# what `make check` and `make check-all` need.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. scripts/env.sh

# g++ compiles gocv.
debian_packages=(libopencv-imgcodecs-dev libjpeg-dev libpng-dev libtbb-dev pkg-config g++)
# For assay-video. Its tests encode with ffmpeg and cjpeg.
debian_packages+=(libavcodec-dev libavformat-dev libswscale-dev)
if [ "${1:-}" = package ]; then debian_packages+=(nasm zlib1g-dev xz-utils ca-certificates curl); fi # for ffmpeg.sh
if [[ "${1:-}" =~ ^(check|cameras)$ ]]; then debian_packages+=(ffmpeg libjpeg-turbo-progs); fi
if [[ "${1:-}" =~ ^(test|check)$ ]]; then debian_packages+=(libaravis-0.8-0); fi # for internal/capture/genicam
if [ "${1:-}" = test ]; then debian_packages+=(unzip); fi # browser tests unpack a taught product
if [ "${1:-}" = check ]; then debian_packages+=(strace); fi # a test asks it whether fdatasync came before the reply
if [ "${1:-}" = check ]; then debian_packages+=(curl jq); fi # for the commands of docs/tutorial.md
# For `make fmt`, `make lint` and `make docs`; ruff and MkDocs come from PyPI. Python also compiles the OPC UA nodeset.
if [[ "${1:-}" =~ ^(check|lint)$ ]] && ! command -v shellcheck >/dev/null; then debian_packages+=(shellcheck); fi
if [[ "${1:-}" =~ ^(check|lint|docs|opcua|package)$ ]] && ! command -v python3 >/dev/null; then debian_packages+=(python3-venv); fi
# The camera client's oldest libraries have no build for a newer Python than Debian's.
if [ "${1:-}" = client ]; then debian_packages+=(python3-venv); fi
# The operator's page is tested in a browser. Debian's headless shell is the quickest; elsewhere any Chromium will do.
if [[ "${1:-}" =~ ^(test|check)$ ]] && [ -z "${CHROMIUM:-}" ]; then
  if grep -qsx ID=debian /etc/os-release; then
    debian_packages+=(chromium-headless-shell)
  elif ! command -v chromium-headless-shell chromium chromium-browser google-chrome >/dev/null; then
    debian_packages+=(chromium)
  fi
fi
# Tests and the cluster demo (`setup.sh postgres`) start private servers from PostgreSQL's programs.
if [[ "${1:-}" =~ ^(test|check|postgres|plc|chaos|containers|arm64)$ ]] &&
  ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null && ! command -v initdb >/dev/null; then
  debian_packages+=(postgresql)
fi
if [ "${1:-}" = check ]; then debian_packages+=(gerbv); fi # assay template runs it
# What the unpacked PgBouncer links.
if [[ "${1:-}" =~ ^(check|chaos)$ ]] && ! command -v pgbouncer >/dev/null; then debian_packages+=(libc-ares2 libevent-2.1-7); fi
# What the unpacked mosquitto links.
if [[ "${1:-}" =~ ^(check|mqtt|brokers)$ ]] && ! command -v mosquitto >/dev/null; then debian_packages+=(libdlt2 libwrap0); fi
if [[ "${1:-}" =~ ^(check|lint|gpu)$ ]]; then debian_packages+=(ca-certificates curl unzip zstd); fi # for conda-files.sh
if [ "${1:-}" = openvino ]; then debian_packages+=(ca-certificates curl unzip); fi
if [ "${1:-}" = chaos ]; then debian_packages+=(nftables iproute2); fi
if [ "${1:-}" = containers ]; then debian_packages+=(nftables iproute2 openssl); fi
if [ "${1:-}" = cameras ]; then debian_packages+=(libaravis-0.8-0 aravis-tools nftables iproute2 ffmpeg); fi
if [ "${1:-}" = plc ]; then debian_packages+=(tshark); fi
if [ "${1:-}" = arm64 ]; then debian_packages+=(qemu-user); fi
if [ "${1:-}" = fuzz ]; then debian_packages+=(clang libclang-rt-dev); fi # libFuzzer
# zxing-cpp is built only for what reads codes. A library of the user's own (ASSAY_ZXING_LIB) takes its place.
zxing=
if [[ "${1:-}" =~ ^(check|codes|package)$ ]] && [ "$ASSAY_ZXING_LIB" = "$ASSAY_ZXING_OWN" ]; then zxing=yes; fi
if [ -n "$zxing" ] && [ ! -f "$ASSAY_ZXING_OWN" ]; then debian_packages+=(cmake ca-certificates curl); fi
if [ "${1:-}" = package ]; then debian_packages+=(zip pigz g++-aarch64-linux-gnu ca-certificates curl unzip zstd); fi
if [ "${1:-}" = test-package ]; then debian_packages+=(debootstrap systemd-container procps ffmpeg libjpeg-turbo-progs); fi

# SHA-256 of libonnxruntime.so.1 itself, as it lies in the npm package onnxruntime-node 1.31.1.
onnxruntime_x64=f19a4da48c4c65e0cdccff82354482f657fa91a3455b66174195b94ca55b0e6f
onnxruntime_arm64=152fb7d2f4f06acc5a38627fbca3e56ba2a9b984cb060d2ac500ac272afbb9ba

say() { printf 'setup: %s\n' "$*"; }
die() { printf 'setup: %s\n' "$*" >&2; exit 1; }

need_programs() {
  local program missing=()
  for program in go gcc make node npm tar sha256sum; do
    command -v "$program" >/dev/null || missing+=("$program")
  done
  [ ${#missing[@]} -eq 0 ] ||
    die "not on PATH: ${missing[*]}. Install what is named (Go 1.27 or later, Node.js 26 or later with npm, gcc and make), then run this again."
  node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' ||
    die "Node.js $(node --version) is too old for the tools that build the operator's page. Install 26 or later, then run this again."
}

install_debian_packages() {
  if ! command -v dpkg-query >/dev/null; then
    command -v pkg-config >/dev/null && pkg-config --exists opencv4 libjpeg libpng libavcodec libavformat libswscale && return
    die "this is not Debian, and pkg-config does not find all libraries." \
      "Install OpenCV 4, FFmpeg 5, libpng and libjpeg-turbo with their headers," \
      "pkg-config and g++, then run this again."
  fi
  local package status missing=()
  for package in "${debian_packages[@]}"; do
    status=$(dpkg-query -W -f='${db:Status-Status} ' "$package" 2>/dev/null) || true
    [[ " $status" == *" installed "* ]] || missing+=("$package")
  done
  # Debian's python3 comes without it, and a test runs the Python camera client in a virtual environment.
  if [ "$1" != test ] && command -v python3 >/dev/null && ! python3 -c 'import ensurepip, venv' 2>/dev/null; then
    missing+=(python3-venv)
  fi
  [ ${#missing[@]} -gt 0 ] || return 0

  local as_root=()
  if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null ||
      die "Debian packages are missing and there is no sudo. As root: apt-get update && apt-get install --no-install-recommends ${missing[*]}"
    as_root=(sudo)
  fi
  local apt=("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3)
  say "installing Debian packages: ${missing[*]} (1 to 10 minutes)"
  # A fresh machine has no package lists, an old one lists of files that are gone. Where only the refresh fails, the
  # lists on disk may still do.
  "${apt[@]}" update || say "apt-get update failed; trying with the package lists that are here"
  "${apt[@]}" install -y --no-install-recommends "${missing[@]}" ||
    die "apt-get could not install: ${missing[*]}. Install them yourself (apt-get install --no-install-recommends ${missing[*]}), then run this again."
  say "Debian packages are in place after ${SECONDS} s"
}

install_onnxruntime() {
  if [ "$ASSAY_ONNXRUNTIME_LIB" != "$ASSAY_ONNXRUNTIME_OWN" ]; then
    [ -r "$ASSAY_ONNXRUNTIME_LIB" ] ||
      die "ASSAY_ONNXRUNTIME_LIB=$ASSAY_ONNXRUNTIME_LIB cannot be read." \
        "Point it at a libonnxruntime of version 1.24 or later," \
        "or unset it to have $ASSAY_ONNXRUNTIME_VERSION installed."
    say "taking ONNX Runtime from ASSAY_ONNXRUNTIME_LIB=$ASSAY_ONNXRUNTIME_LIB"
    return
  fi
  local arch digest
  case "$(uname -s)-${ASSAY_CROSS:-$(uname -m)}" in
    Linux-x86_64) arch=x64 digest=$onnxruntime_x64 ;;
    Linux-aarch64 | Linux-arm64) arch=arm64 digest=$onnxruntime_arm64 ;;
    *) die "no ONNX Runtime for $(uname -s) on $(uname -m) is known here. Set ASSAY_ONNXRUNTIME_LIB to a libonnxruntime of version 1.24 or later." ;;
  esac
  # Never `npm install` of this package: its install script downloads CUDA.
  scripts/npm-file.sh onnxruntime-node "$ASSAY_ONNXRUNTIME_VERSION" "package/bin/napi-v6/linux/$arch/libonnxruntime.so.1" \
    "$digest" "$ASSAY_ONNXRUNTIME_OWN" "115 MB"
}

# Servers for tests are unpacked, not installed: that would start them on their usual ports.
unpack_server() {
  local name=$1 dir=$ASSAY_TOOLS/$1 as_root=()
  if compgen -G "$dir/usr/*bin/$name" >/dev/null || command -v "$name" >/dev/null; then return; fi
  command -v apt-get >/dev/null || die "$name is needed, and this is not Debian. Put $name on PATH, then run this again."
  [ "$(id -u)" -eq 0 ] || as_root=(sudo)
  local download=(apt-get -qq -o "APT::Sandbox::User=$(id -un)" download "$name")
  mkdir -p "$dir"
  (cd "$dir" && { "${download[@]}" || { "${as_root[@]}" apt-get -q update && "${download[@]}"; }; } &&
    dpkg-deb -x "$name"_*.deb . && rm "$name"_*.deb) ||
    die "Debian's $name could not be unpacked. Put $name on PATH, then run this again."
}

# install_from_conda_forge DIR/bin/PROGRAM PACKAGE... makes the environment DIR, unless it has the program.
install_from_conda_forge() {
  [ ! -x "$1" ] || return 0
  local conda
  conda=$(command -v micromamba || command -v mamba || command -v conda) ||
    die "conda-forge has what is needed: ${*:2}. Put micromamba, mamba or conda on PATH, then run this again."
  say "installing from conda-forge: ${*:2}"
  "$conda" create -q -y -p "$(realpath -m "${1%/bin/*}")" --override-channels -c conda-forge "${@:2}"
}

need_programs
lock_tool setup
install_debian_packages "${1:-}"
if [ -n "$zxing" ]; then # it compiles while the rest downloads
  scripts/zxing.sh &
  zxing=$!
  trap wait EXIT
fi
install_onnxruntime
if [ "${1:-}" = check ]; then unpack_server nginx; fi
if [ "${1:-}" = check ]; then scripts/text-model.sh; fi
if [[ "${1:-}" =~ ^(check|openvino)$ ]]; then scripts/openvino.sh; fi
if [[ "${1:-}" =~ ^(check|chaos)$ ]]; then unpack_server pgbouncer; fi
if [[ "${1:-}" =~ ^(check|mqtt|brokers)$ ]]; then unpack_server mosquitto; fi
if [[ "${1:-}" =~ ^(check|gpu)$ ]]; then scripts/lavapipe.sh; fi
if [[ "${1:-}" =~ ^(check|lint|opcua|package)$ ]]; then
  scripts/debian-files.sh "$ASSAY_OPEN62541" trixie "$(go env GOARCH)" \
    libopen62541-1.4{,-dev,-tools} libmbedcrypto16 libmbedx509-7
fi
# Debian 12 has RabbitMQ 3, where AMQP 1.0 is a plugin with other addresses.
if [ "${1:-}" = brokers ]; then install_from_conda_forge "$ASSAY_RABBITMQ/bin/rabbitmq-server" rabbitmq-server=4.1; fi
if [ "${1:-}" = containers ]; then
  install_from_conda_forge .tools/kubernetes/bin/kube-apiserver \
    kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 kubernetes-helm=4.2.0
  install_from_conda_forge .tools/helm3/bin/helm kubernetes-helm=3.19.0
fi
if [ "${1:-}" = dashboard ]; then unpack_server prometheus; fi
if [ -n "$zxing" ]; then wait "$zxing"; fi
if [ -n "$zxing" ] && [ -z "${ASSAY_CROSS:-}" ]; then
  # A program finds the library beside itself.
  library=bin/$(basename "$ASSAY_ZXING_OWN")
  cmp -s "$ASSAY_ZXING_OWN" "$library" || install -D -m 0644 "$ASSAY_ZXING_OWN" "$library"
fi
