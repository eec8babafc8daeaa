#!/usr/bin/env bash
# version:  datumaro 1.13.12
# expected: defects that were marked in CVAT by a turned box and by an ellipse are still there after a conversion to
# COCO seen:     both are gone, without a word: the picture has no defect. A plain box and a polygon stay follows:  bad
# parts are taught, and counted, as good ones. Mark defects by polygons, and compare the numbers of annotations.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py datumaro==1.13.12 numpy==2.4.6
PYTHONPATH=py python3 - <<'PY'
import json, pathlib, sys
from datumaro import Dataset
from PIL import Image

marks = {
    "box": '<box label="scratch" occluded="0" z_order="0" xtl="40" ytl="20" xbr="60" ybr="22"/>',
    "turned": '<box label="scratch" occluded="0" z_order="0" xtl="40" ytl="20" xbr="60" ybr="22" rotation="30.00"/>',
    "ellipse": '<ellipse label="scratch" occluded="0" z_order="0" cx="50" cy="25" rx="8" ry="4"/>',
    "polygon": '<polygon label="scratch" occluded="0" z_order="0" points="40,20;60,30;59,32;39,22"/>',
}
pathlib.Path("cvat/images").mkdir(parents=True)
pictures = ""
for number, (name, mark) in enumerate(marks.items()):
    Image.new("L", (100, 50)).save(f"cvat/images/{name}.png")
    pictures += f'<image id="{number}" name="{name}.png" width="100" height="50">{mark}</image>'
labels = "<labels><label><name>scratch</name><attributes/></label></labels>"
task = f"<task><id>1</id><size>4</size><mode>annotation</mode>{labels}</task>"
pathlib.Path("cvat/annotations.xml").write_text(f"<annotations><version>1.1</version><meta>{task}</meta>{pictures}</annotations>")

Dataset.import_from("cvat", "cvat").export("coco", "coco_instances")
coco = json.loads(next(pathlib.Path("coco/annotations").glob("*.json")).read_text())
names = {picture["id"]: pathlib.Path(picture["file_name"]).stem for picture in coco["images"]}
kept = sorted(names[mark["image_id"]] for mark in coco["annotations"])
print("expected: a defect in each of", *sorted(names.values()))
print("seen:     datumaro 1.13.12: only in", *kept)
if kept != ["box", "polygon"] or len(names) != 4:
    sys.exit("the behaviour has changed")
PY
