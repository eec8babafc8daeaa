#!/usr/bin/env python3
"""Compare a node that checks each object with the same steps in Python (`make eval SUITE=objects`).

YOLOX-nano finds the objects, and a second ONNX model looks at each crop. The Python side is that of
inference/testdata/reference/reference.py, which shares no code with the node. The exit status is 1 if the objects
differ, or if a score differs by more than 0.02. benchmarks/models.md has the results.
Needs numpy, OpenCV, Pillow and onnxruntime.
"""

import argparse
import importlib.util
import io
import json
import math
import pathlib
import shutil
import sys
import tempfile

import cv2
import numpy as np
import onnxruntime
from PIL import Image, ImageOps
from taught_node import BIN, ROOT, node, run

REFERENCE = ROOT / "inference/testdata/reference"
GRAPHS = {
    "yolox-nano": "models/yolox_nano/yolox_nano_coco80_416.onnx",
    "ultraface": "models/ultraface/ultraface_version-RFB-320.onnx",
}
SIZE = (1280, 960)
REPORT_AT, MARGIN_PX = 0.3, 12
MAX_SCORE_ERROR, MAX_CORNER_ERROR_PX = 0.02, 1

spec = importlib.util.spec_from_file_location("reference", REFERENCE / "reference.py")
reference = importlib.util.module_from_spec(spec)
spec.loader.exec_module(reference)
# OpenCV resizes in fixed point, as these models' own code and the node do. Rounding one grey level differently moves a
# box by a fraction of a pixel, and the second model would then get another crop.
reference.linear = lambda image, width, height: cv2.resize(np.ascontiguousarray(image), (width, height))
RUN = {"yolox-nano": reference.run_yolox_nano, "ultraface": reference.run_ultraface}


def scenes(data):
    """Yields images of four photographs each, on a grey ground that keeps the objects away from the border."""
    files = sorted((REFERENCE / "pictures").glob("*.jpg")) + sorted(data.glob("classes/juice/*/000.jpg"))
    photographs = [Image.open(file).convert("RGB") for file in files]
    photographs += [ImageOps.mirror(photograph) for photograph in photographs]
    rng = np.random.default_rng(1)
    for _ in range(12):
        scene = Image.new("RGB", SIZE, (114, 114, 114))
        for place, i in enumerate(rng.permutation(len(photographs))[:4]):
            side = int(rng.integers(300, 400))
            corner = (80 + place % 2 * 600, 60 + place // 2 * 440)
            scene.paste(ImageOps.contain(photographs[i], (side + 100, side)), corner)
        yield scene


def png(image):
    image.save(file := io.BytesIO(), "PNG", compress_level=1)
    file.seek(0)
    return file


def recipe(second):
    return {
        "name": second,
        "budget": "1m",
        "report_at": REPORT_AT,
        "image": {"size": SIZE},
        "tools": {
            "find": {"model": "yolox-nano", "classes": {"*": {"ignore": True}}},
            "check": {"model": second, "classes": {"*": {"reject_at": REPORT_AT}}},
        },
        "regions": [
            {"name": "table", "tool": "find", "box": [0, 0, *SIZE]},
            {"name": "thing", "tool": "check", "each": {"of": "table", "min": 0, "max": 32, "margin_px": MARGIN_PX}},
        ],
    }


def in_python(sessions, second, scene):
    """Returns each object's class, score and box, and the second model's highest score on its crop."""
    objects, _ = RUN["yolox-nano"](sessions["yolox-nano"], png(scene), None, REPORT_AT)
    for found in objects:
        box = (np.array(found["box"]) + np.array([-1, -1, 1, 1]) * MARGIN_PX).clip(0, SIZE * 2)
        crop = scene.crop((*map(math.floor, box[:2]), *map(math.ceil, box[2:])))
        candidates, _ = RUN[second](sessions[second], png(crop), None, REPORT_AT)
        found["second"] = max((c["score"] for c in candidates), default=0)
    return objects


def through_node(client, second, scene):
    """Returns the same as in_python."""
    with client.opener.open(f"http://{client.http}/v1/inspect?recipe={second}", png(scene).read()) as response:
        result_id = json.load(response)["resultId"]
    judgement = client.call(f"results/{result_id}")["result"]["judgements"][0]
    (region,) = (region for region in judgement["regions"] if region["name"] == "thing")
    return [
        {
            "class": found["finderClass"],
            "score": found["finderScore"],
            "box": [found["box"][key] for key in ("x1", "y1", "x2", "y2")],
            "second": found["score"],
        }
        for found in region["objects"]
    ]


def corner_error(a, b):
    return np.abs(np.subtract(a["box"], b["box"])).max()


def compare(second, ours, theirs):
    """Prints a row of the table, and returns whether it meets the bars. ours and theirs list each scene's objects."""
    pairs = [
        (a, b)
        for node_objects, python_objects in zip(ours, theirs, strict=True)
        for a in node_objects
        for b in python_objects
        if a["class"] == b["class"] and corner_error(a, b) <= MAX_CORNER_ERROR_PX
    ]
    counts = [sum(map(len, ours)), sum(map(len, theirs)), len(pairs)]
    errors = [max((abs(a[key] - b[key]) for a, b in pairs), default=math.inf) for key in ("score", "second")]
    corner = max((corner_error(a, b) for a, b in pairs), default=math.inf)
    flagged = sum(b["second"] > 0 for _, b in pairs)
    is_met = len(set(counts)) == 1 and flagged > 0 and max(errors) <= MAX_SCORE_ERROR
    cells = [second, *counts, flagged, f"{corner:.2f}", *(f"{error:.4f}" for error in errors)]
    print("|", " | ".join(map(str, cells)), "|", "met" if is_met else "MISSED", "|")
    return is_met


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    data = parser.parse_args().data
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.log_severity_level = 3
    sessions = {name: onnxruntime.InferenceSession(data / graph, options) for name, graph in GRAPHS.items()}
    images = list(scenes(data))
    with tempfile.TemporaryDirectory() as folder:
        home = pathlib.Path(folder)
        (home / "recipes").mkdir()
        for name, graph in GRAPHS.items():
            shutil.copytree(ROOT / "models/examples" / name / "1", home / "models" / name / "1")
            shutil.copy(data / graph, home / "models" / name / "1/model.onnx")
            (home / "recipes" / f"{name}.yaml").write_text(json.dumps(recipe(name)))
        with node(home) as client:
            run(BIN / "assay", "--addr", client.grpc, "status", "--wait=5m")
            print("| second model | node | Python | the same | flagged | corner, px | finder's score | score | bars |")
            met = [
                compare(
                    second,
                    [through_node(client, second, image) for image in images],
                    [in_python(sessions, second, image) for image in images],
                )
                for second in GRAPHS
            ]
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
