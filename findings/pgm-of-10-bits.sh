#!/usr/bin/env bash
# version:  opencv-python-headless 5.1.0.95, pillow 13.0.0
# expected: a PGM file states its white; 1023, as cameras of 10 bits write, is read as white
# seen:     OpenCV divides by 256 whatever the file says: as 8 bits white is 3 of 255. Pillow follows the file: white
#           is 65535
# follows:  a picture that one program shows well is black to the next. Scale by the stated white yourself.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  opencv-python-headless==5.1.0.95 numpy==2.4.6 pillow==13.0.0
PYTHONPATH=py python3 - <<'PY'
import struct, sys
import cv2, PIL
from PIL import Image

with open("part.pgm", "wb") as file:  # black, half, white; white is 1023
    file.write(b"P5\n3 1\n1023\n" + struct.pack(">3H", 0, 512, 1023))
grey = cv2.imread("part.pgm", cv2.IMREAD_GRAYSCALE).tolist()
wide = list(struct.unpack("3i", Image.open("part.pgm").tobytes()))
print("expected: black, half and white from both")
print(f"seen:     OpenCV {cv2.__version__}, IMREAD_GRAYSCALE: {grey}")
print(f"          Pillow {PIL.__version__}, as opened: {wide}, white is 65535")
if grey != [[0, 2, 3]] or wide != [0, 32800, 65535]:
    sys.exit("the behaviour has changed")
PY
