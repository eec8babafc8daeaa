# The build environment, in one place. Source it before running go by hand; the Makefile and the scripts source it too:
#
#     . scripts/env.sh && go test ./inspection/...
#
# Changing a value here changes the key of Go's build cache, so everything with C in it is compiled again (minutes).
# shellcheck shell=bash

ASSAY_ROOT="$(cd "$(dirname "${BASH_SOURCE[0]:-$0}")/.." && pwd)"
export ASSAY_ROOT

# Downloaded tools and the linter's cache are in the user's cache folder, where a fresh clone finds them. .tools is a
# link to that folder. If .tools already exists as a folder or as another link, it is used instead.
if [ ! -d "$ASSAY_ROOT/.tools" ]; then
  ASSAY_TOOLS=${XDG_CACHE_HOME:-~/.cache}/assay/tools
  mkdir -p "$ASSAY_TOOLS"
  ln -sfn "$ASSAY_TOOLS" "$ASSAY_ROOT/.tools"
fi
ASSAY_TOOLS=$(realpath "$ASSAY_ROOT/.tools")
export ASSAY_TOOLS

# Waits until no other clone is changing the named tool, and keeps that lock until the calling script ends.
lock_tool() { # NAME
  exec 9>"$ASSAY_TOOLS/$1.lock"
  flock 9
}

# Runs the Python of our scripts. It is one release behind the newest, for which ONNX Runtime has no build yet.
project_python() { "python$(<"$ASSAY_ROOT/.python-version")" "$@"; }

# No VCS stamp: the version comes in by -ldflags, and a stamp would make a build depend on who owns the checkout.
# -trimpath keeps the checkout's path out of the cache keys, so a second clone reuses the first one's build.
# Stack traces and profiles need no DWARF debug information, and the compilers are faster without it. Delve passes
# flags of its own, which turn it on again for Go code.
export ASSAY_GOFLAGS_UNTAGGED="-buildvcs=false -trimpath -gcflags=all=-dwarf=false"
export CGO_CFLAGS=-O2 CGO_CXXFLAGS=-O2
# Go already compiles one package on each core. Each compiler needs less CPU time if it starts fewer threads of its own,
# and collects garbage only near a memory limit. These settings do not change the cache keys.
ASSAY_GOFLAGS_UNTAGGED+=" '-toolexec=env GOMAXPROCS=$((($(nproc) + 1) / 2)) GOGC=off GOMEMLIMIT=1GiB'"
# gocv compiles against Debian's OpenCV 4.6 only as "specific modules": the core alone.
export GOFLAGS="$ASSAY_GOFLAGS_UNTAGGED -tags=gocv_specific_modules"

# ASSAY_CROSS=arm64 selects the cross build of scripts/package.sh. Its libraries have a folder of their own.
export ASSAY_LIBRARIES="$ASSAY_TOOLS${ASSAY_CROSS:+/$ASSAY_CROSS}"
if [ "${ASSAY_CROSS:-}" = arm64 ]; then
  export GOARCH=arm64 CGO_ENABLED=1 CC=aarch64-linux-gnu-gcc CXX=aarch64-linux-gnu-g++
fi

# The ONNX Runtime that scripts/setup.sh installs. It is loaded while running, nothing links against it, and a value
# that is already set wins.
export ASSAY_ONNXRUNTIME_VERSION=1.31.1
export ASSAY_ONNXRUNTIME_OWN="$ASSAY_LIBRARIES/onnxruntime/$ASSAY_ONNXRUNTIME_VERSION/libonnxruntime.so.1"
export ASSAY_ONNXRUNTIME_LIB="${ASSAY_ONNXRUNTIME_LIB:-$ASSAY_ONNXRUNTIME_OWN}"
# For the Python scripts that load ONNX Runtime. A node switches its telemetry off by itself.
export ORT_DISABLE_TELEMETRY=1

# The zxing-cpp that `scripts/setup.sh codes` builds. It is loaded when a recipe reads a code, and a value that is
# already set wins.
export ASSAY_ZXING_VERSION=3.1.1
export ASSAY_ZXING_OWN="$ASSAY_LIBRARIES/zxing/$ASSAY_ZXING_VERSION/libZXing.so.4"
export ASSAY_ZXING_LIB="${ASSAY_ZXING_LIB:-$ASSAY_ZXING_OWN}"

# The FFmpeg libraries that scripts/ffmpeg.sh builds for the package assay-video. Every other build uses Debian's.
export ASSAY_FFMPEG_VERSION=5.1.9
export ASSAY_FFMPEG="$ASSAY_TOOLS/ffmpeg/$ASSAY_FFMPEG_VERSION"

# The OpenVINO that tests and benchmarks name in ASSAY_OPENVINO_LIB. See scripts/openvino.sh.
export ASSAY_TEST_OPENVINO_LIB="$ASSAY_TOOLS/openvino/2026.5.1/libopenvino_c.so.2651"

# The model of the tool `text` that tests use. See scripts/text-model.sh.
export ASSAY_TEST_TEXT_MODEL="$ASSAY_TOOLS/text-model"

# The brokers that scripts/setup.sh provides for tests and demos.
export ASSAY_MOSQUITTO="${ASSAY_MOSQUITTO:-$ASSAY_TOOLS/mosquitto/usr/sbin/mosquitto}"
export ASSAY_PGBOUNCER="${ASSAY_PGBOUNCER:-$ASSAY_TOOLS/pgbouncer/usr/sbin/pgbouncer}"
export ASSAY_RABBITMQ="${ASSAY_RABBITMQ:-$ASSAY_TOOLS/rabbitmq}" # a conda environment
# The software Vulkan driver on which tests run the WebGPU provider. See scripts/lavapipe.sh.
export ASSAY_LAVAPIPE="$ASSAY_TOOLS/lavapipe"

# On Debian only three modules of OpenCV are installed. Another OpenCV in PKG_CONFIG_PATH wins.
if command -v dpkg-query >/dev/null; then
  export PKG_CONFIG_PATH="${PKG_CONFIG_PATH:+$PKG_CONFIG_PATH:}$ASSAY_ROOT/scripts/opencv"
fi

# Elsewhere `pkg-config opencv4` names every module, and some drag in GTK and VTK. --as-needed links only those that are
# called. "-O2 -g" is Go's default, which setting the variable would otherwise drop.
export CGO_LDFLAGS="-O2 -g -Wl,--as-needed"

# Debian 13's open62541, which `scripts/setup.sh opcua` unpacks. Only assay-opcua links it: see scripts/opcua.sh.
export ASSAY_OPEN62541="$ASSAY_LIBRARIES/open62541"
