#!/usr/bin/env bash
# version:  label-studio-sdk 2.1.2
# expected: the exports of Label Studio agree on the place of a scratch that was marked by a box and then turned upright
# seen:     three places: YOLO has the box as it lay before, COCO has it twice as wide and half as long; YOLO_OBB
#           alone is right
# follows:  a model learns scratches where there are none. Export YOLO_OBB, or mark slanted defects by polygons.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py label-studio-sdk==2.1.2
PYTHONPATH=py python3 - <<'PY'
import json, pathlib, sys
from PIL import Image
from label_studio_sdk.converter import Converter

WIDTH, HEIGHT = 1000, 500
Image.new("L", (WIDTH, HEIGHT)).save("part.png")
box = {"x": 40, "y": 40, "width": 20, "height": 2, "rotation": 90, "rectanglelabels": ["scratch"]}  # percent: 200 x 10 px
mark = {"id": "a", "type": "rectanglelabels", "from_name": "label", "to_name": "image", "original_width": WIDTH, "original_height": HEIGHT}
task = {"id": 1, "data": {"image": str(pathlib.Path("part.png").resolve())}, "annotations": [{"id": 1, "result": [mark | {"value": box}]}]}
pathlib.Path("tasks.json").write_text(json.dumps([task]))
labels = '<RectangleLabels name="label" toName="image"><Label value="scratch"/></RectangleLabels>'
pathlib.Path("config.xml").write_text(f'<View><Image name="image" value="$image"/>{labels}</View>')

converter = Converter("config.xml", project_dir=".")
converter.convert_to_coco("tasks.json", "coco", is_dir=False)
converter.convert_to_yolo("tasks.json", "yolo", is_dir=False)
converter.convert_to_yolo("tasks.json", "obb", is_dir=False, is_obb=True)

def line(folder):
    return [float(word) for word in pathlib.Path(folder, "labels/part.txt").read_text().split()[1:]]

def edges(left, top, right, bottom):
    return tuple(round(edge) for edge in (left, top, right, bottom))

x, y, w, h = json.loads(pathlib.Path("coco/result.json").read_text())["annotations"][0]["bbox"]
coco = edges(x, y, x + w, y + h)
x, y, w, h = line("yolo")
yolo = edges((x - w / 2) * WIDTH, (y - h / 2) * HEIGHT, (x + w / 2) * WIDTH, (y + h / 2) * HEIGHT)
xs, ys = line("obb")[::2], line("obb")[1::2]
obb = edges(min(xs) * WIDTH, min(ys) * HEIGHT, max(xs) * WIDTH, max(ys) * HEIGHT)
print("expected: left, top, right, bottom (390, 200, 400, 400) in each export")
print(f"seen:     label-studio-sdk 2.1.2: YOLO_OBB {obb}, YOLO {yolo}, COCO {coco}")
if obb != (390, 200, 400, 400) or obb in (yolo, coco) or yolo == coco:
    sys.exit("the behaviour has changed")
PY
