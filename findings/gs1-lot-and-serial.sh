#!/usr/bin/env bash
# version:  pylibdmtx 0.1.10 with libdmtx 0.7.7 of Debian 12, zxing-cpp 3.2.1
# expected: two decoders read the same lot and serial number out of one GS1 DataMatrix
# seen:     pylibdmtx drops the separator after the lot, so that lot and serial number run together; zxing-cpp adds
#           brackets by default
# follows:  parts are filed under a lot that does not exist. Read the bytes of zxing-cpp, and split them at the
#           separator 0x1D.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

apt-get -qq -o APT::Sandbox::User="$(id -un)" download libdmtx0b=0.7.7-1
dpkg-deb -x libdmtx0b_*.deb .
python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  pylibdmtx==0.1.10 zxing-cpp==3.2.1 numpy==2.4.6 pillow==13.0.0
LD_LIBRARY_PATH=$(dirname "$dir"/usr/lib/*/libdmtx.so.0) PYTHONPATH=py python3 - <<'PY'
import ctypes.util, sys
import numpy, zxingcpp
from PIL import Image

ctypes.util.find_library = lambda name: f"lib{name}.so.0"  # it is not installed
from pylibdmtx.pylibdmtx import decode

code = zxingcpp.create_barcode("(01)09501101530003(10)LOT7(21)S123", zxingcpp.BarcodeFormat.DataMatrix, gs1=True)
picture = numpy.array(code.to_image(scale=8, add_quiet_zones=True))
zxing = zxingcpp.read_barcode(picture)
dmtx = decode(Image.fromarray(picture), max_count=1)[0].data
print(r"expected: b'010950110153000310LOT7\x1d21S123' from both: article, lot LOT7, serial number S123")
print(f"seen:     pylibdmtx 0.1.10: {dmtx}")
print(f"          zxing-cpp 3.2.1: bytes {zxing.bytes}, text {zxing.text!r}")
if dmtx != b"010950110153000310LOT721S123" or zxing.bytes != b"010950110153000310LOT7\x1d21S123" or "(10)LOT7(21)" not in zxing.text:
    sys.exit("the behaviour has changed")
PY
