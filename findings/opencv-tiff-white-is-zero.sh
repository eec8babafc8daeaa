#!/usr/bin/env bash
# version:  opencv-python-headless 5.1.0.95; files written by tifffile 2026.3.3
# expected: a TIFF that says "zero is white" is read the same with each flag
# seen:     with 8 bits it is; with 16 bits IMREAD_UNCHANGED gives the negative of what IMREAD_GRAYSCALE gives
# follows:  dark defects become bright ones as soon as a camera writes 16 bits. Look at the tag before you choose the
#           flag.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  opencv-python-headless==5.1.0.95 numpy==2.4.6 tifffile==2026.3.3
PYTHONPATH=py python3 - <<'PY'
import sys
import cv2, numpy, tifffile

print("expected: white first, black last, each time")
seen = []
for kind in numpy.uint8, numpy.uint16:
    tifffile.imwrite("part.tif", numpy.array([[0, numpy.iinfo(kind).max]], kind), photometric="miniswhite")
    for flag in "IMREAD_GRAYSCALE", "IMREAD_UNCHANGED":
        pixels = cv2.imread("part.tif", getattr(cv2, flag))[0].tolist()
        seen.append(pixels)
        print(f"seen:     OpenCV {cv2.__version__}, {kind.__name__}, {flag}: {pixels}")
if seen != [[255, 0], [255, 0], [255, 0], [0, 65535]]:
    sys.exit("the behaviour has changed")
PY
