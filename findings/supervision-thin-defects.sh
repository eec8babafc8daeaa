#!/usr/bin/env bash
# version:  supervision 0.33.4
# expected: exported to COCO, each defect with a mask is an object with a box around all its pixels
# seen:     a scratch one pixel wide becomes a "crowd" with a box of no height; a ring becomes a crowd as well
# follows:  evaluations leave crowds out, so a model that misses the scratch loses nothing. Set iscrowd to 0 and mend
#           the boxes.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  supervision==0.33.4 opencv-python-headless==5.1.0.95 numpy==2.4.6 pillow==13.0.0
PYTHONPATH=py python3 - <<'PY'
import json, sys
import numpy, supervision
from PIL import Image

Image.new("L", (200, 100)).save("part.png")
masks = {name: numpy.zeros((100, 200), bool) for name in ("stain", "scratch", "ring")}
masks["stain"][10:30, 10:30] = True
masks["scratch"][50, 10:70] = True
masks["ring"][60:90, 120:150] = True
masks["ring"][70:80, 130:140] = False
stack = numpy.stack(list(masks.values()))
defects = supervision.Detections(xyxy=supervision.mask_to_xyxy(stack).astype(float), mask=stack, class_id=numpy.arange(3))
supervision.DetectionDataset(list(masks), ["part.png"], {"part.png": defects}).as_coco(annotations_path="coco.json")

print("expected: iscrowd 0 for each, and a scratch with a height of 1")
seen = []
for name, written in zip(masks, json.load(open("coco.json"))["annotations"]):
    seen.append((written["iscrowd"], written["bbox"][3]))
    print(f"seen:     supervision {supervision.__version__}: {name}: iscrowd {written['iscrowd']}, bbox {written['bbox']}")
if seen != [(0, 19), (1, 0), (1, 29)]:
    sys.exit("the behaviour has changed")
PY
