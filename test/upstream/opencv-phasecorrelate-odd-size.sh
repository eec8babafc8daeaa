#!/usr/bin/env bash
# version:  opencv-python-headless 5.1.0.95
# expected: phaseCorrelate finds no shift between an image and its copy
# seen:     half a pixel on an axis whose padded DFT length is odd, which includes even sides such as 74 px
# follows:  a shift that is measured on a copy of 1/32 of the size is 16 px off. Choose sizes with an even DFT length.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --no-compile \
  --target=py opencv-python-headless==5.1.0.95 numpy==2.4.6
PYTHONPATH=py python3 - <<'PY'
import sys
import cv2, numpy

print("expected: a shift of 0 at every height")
seen = []
for height in (72, 74, 75, 77):
    image = numpy.random.default_rng(1).uniform(0, 255, (height, 128)).astype(numpy.float32)
    (_, shift), _ = cv2.phaseCorrelate(image, image.copy())
    seen.append(round(abs(shift), 2))
    print(f"seen:     OpenCV {cv2.__version__}, {height} px, DFT length {cv2.getOptimalDFTSize(height)}: {seen[-1]} px")
if seen != [0, 0.5, 0.5, 0]:
    sys.exit("the behaviour has changed")
PY
