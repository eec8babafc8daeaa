#!/usr/bin/env bash
# version:  opencv-python-headless 4.12.0.88
# expected: phaseCorrelate only reads its two images
# seen:     it multiplies both by the window in place at 128 x 128 px; at 127 x 127 px, which it pads, it does not
# follows:  a template that is kept between calls fades with each one, and the shifts go wrong. Pass a copy.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  opencv-python-headless==4.12.0.88 numpy==2.2.6
PYTHONPATH=py python3 - <<'PY'
import sys
import cv2, numpy

print("expected: the template is unchanged at both sizes")
seen = []
for side in (127, 128):
    template = numpy.random.default_rng(1).uniform(0, 255, (side, side)).astype(numpy.float32)
    before = template.copy()
    window = cv2.createHanningWindow((side, side), cv2.CV_32F)
    cv2.phaseCorrelate(template, numpy.roll(before, 4, axis=1), window)
    seen.append(numpy.array_equal(template, before))
    print(f"seen:     OpenCV {cv2.__version__}, {side} px: its mean goes from {before.mean():.0f} to {template.mean():.0f}")
if seen != [True, False]:
    sys.exit("the behaviour has changed")
PY
