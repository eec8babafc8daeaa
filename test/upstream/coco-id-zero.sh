#!/usr/bin/env bash
# version:  pycocotools 2.0.11
# expected: defects that were all found exactly give an average precision of 1, whatever number the first annotation has
# seen:     1 where the annotations are numbered from 1, 0.56 for the same four numbered from 0: the one with id 0
#           counts as missed
# follows:  a good model looks bad, the more so the smaller the set. Number annotations from 1.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py pycocotools==2.0.11 numpy==2.4.6
PYTHONPATH=py python3 - <<'PY'
import contextlib, io, sys
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval

def precision(first):
    truth, parts, box = COCO(), range(1, 5), [10, 10, 40, 40]
    truth.dataset = {
        "images": [{"id": part, "width": 100, "height": 100} for part in parts],
        "categories": [{"id": 1, "name": "scratch"}],
        "annotations": [{"id": first + part - 1, "image_id": part, "category_id": 1, "bbox": box, "area": 1600, "iscrowd": 0} for part in parts],
    }
    with contextlib.redirect_stdout(io.StringIO()):
        truth.createIndex()
        found = truth.loadRes([{"image_id": part, "category_id": 1, "bbox": box, "score": 0.9} for part in parts])
        judged = COCOeval(truth, found, "bbox")
        judged.evaluate(), judged.accumulate(), judged.summarize()
    return round(float(judged.stats[0]), 2)

one, zero = precision(1), precision(0)
print("expected: average precision 1.0 for four scratches that were all found exactly")
print(f"seen:     pycocotools 2.0.11: {one} with ids from 1, {zero} with ids from 0")
if one != 1 or zero > 0.6:
    sys.exit("the behaviour has changed")
PY
