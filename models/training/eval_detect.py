#!/usr/bin/env python3
"""Teach detectors from real images with boxes, and measure them through a node (`make eval SUITE=detect`).

The exit status is 1 if a bar is missed. benchmarks/taught.md describes the method.
"""

import argparse
import collections
import json
import pathlib
import re
import shutil
import sys
import tempfile

import cv2
import numpy as np
from taught_node import ASSAYD, BIN, ROOT, ChildNode, Client, run

PARTS = ["bolts_washers", "bottles", "nuts_bolts", "screws"]
DEFECTS = "ballscrew_pits"
FOUND, DOUBTFUL = 0.5, 0.33  # inspection.FoundScore and inspection.DoubtfulScore
MATCH, ALTERED_MATCH = 0.3, 0.25
MAX_GROWTH_MB = 300

Box = collections.namedtuple("Box", "x1 y1 x2 y2 label score", defaults=[1])


def read(folder):
    """Returns each image's path with its labelled boxes."""
    coco = json.loads((folder / "annotations.json").read_text())
    names = {c["id"]: c["name"] for c in coco["categories"]}
    boxes = collections.defaultdict(list)
    for a in coco["annotations"]:
        x, y, w, h = a["bbox"]
        boxes[a["image_id"]].append(Box(x, y, x + w, y + h, names[a["category_id"]]))
    return [(folder / image["file_name"], boxes[image["id"]]) for image in coco["images"]]


def first_images(folder, count, to):
    """Copies the first images of a folder, with their annotations."""
    coco = json.loads((folder / "annotations.json").read_text())
    coco["images"] = coco["images"][:count]
    ids = {image["id"] for image in coco["images"]}
    coco["annotations"] = [a for a in coco["annotations"] if a["image_id"] in ids]
    to.mkdir()
    (to / "annotations.json").write_text(json.dumps(coco))
    for image in coco["images"]:
        shutil.copy(folder / image["file_name"], to)
    return to


def overlap(a, b):
    shared = max(min(a.x2, b.x2) - max(a.x1, b.x1), 0) * max(min(a.y2, b.y2) - max(a.y1, b.y1), 0)
    return shared / ((a.x2 - a.x1) * (a.y2 - a.y1) + (b.x2 - b.x1) * (b.y2 - b.y1) - shared)


def compare(boxes, labelled):
    """Gives each found box, the best first, to the free labelled box that it overlaps most."""
    counts = collections.Counter(objects=len(labelled), images=1, doubtful=any(b.score < FOUND for b in boxes))
    free = list(labelled)
    for box in sorted((b for b in boxes if b.score >= FOUND), key=lambda b: -b.score):
        best = max(free, key=lambda other, box=box: overlap(box, other), default=None)
        if best and overlap(box, best) >= MATCH:
            free.remove(best)
            counts.update(found=1, wrong=best.label != box.label)
        else:
            counts.update(extra=1)
    return counts


def altered(path, boxes):
    """Returns the box nearest to the centre, an image in which that object is darkened, and one with half of it."""
    image = cv2.imread(str(path))
    height, width = image.shape[:2]
    box = min(boxes, key=lambda b: abs(b.x1 + b.x2 - width) + abs(b.y1 + b.y2 - height))
    centre = int((box.x1 + box.x2) / 2), int((box.y1 + box.y2) / 2)

    def ellipse(grow):
        axes = int((box.x2 - box.x1) / 2) + grow, int((box.y2 - box.y1) / 2) + grow
        return cv2.ellipse(np.zeros((height, width), "u1"), centre, axes, 0, 0, 360, 255, -1)

    share = cv2.GaussianBlur(ellipse(0), (0, 0), 1)[..., None] / 255
    half = ellipse(4)
    half[:, : centre[0]] = 0
    return box, [(image * (1 - share * 2 / 3)).astype("u1"), cv2.inpaint(image, half, 3, cv2.INPAINT_TELEA)]


def hostile(path, boxes):
    """Returns images of the same size that must never pass, by their names."""
    image = cv2.imread(str(path))
    height, width = image.shape[:2]
    box = boxes[0]
    one = image[int(box.y1) : int(box.y2), int(box.x1) : int(box.x2)]
    crowd = np.tile(cv2.resize(one, (width // 40, height // 25), interpolation=cv2.INTER_AREA), (25, 40, 1))
    random = np.random.default_rng(0)
    return {
        "black": np.zeros_like(image),
        "noise": random.integers(0, 256, image.shape, "u1"),
        "faint noise": np.clip(random.normal(image.mean(), 25, image.shape), 0, 255).astype("u1"),
        "1,000 objects": cv2.resize(crowd, (width, height)),
    }


class Products:
    """Teaches products on one node, and inspects images with them."""

    def __init__(self, child, temp):
        self.child = child
        self.client = Client(child)
        self.temp = temp

    def teach(self, name, folder, *flags):
        """Teaches and releases a product. Returns the CPU seconds of the teaching."""
        assay = [BIN / "assay", "--addr", self.child.grpc]
        before = self.child.cpu_seconds()
        printed = run(*assay, "teach", "--wait=10m", "--detect", f"--name={name}", "--cycle-time=10m", *flags, folder)
        seconds = self.child.cpu_seconds() - before
        print(printed, file=sys.stderr)
        run(*assay, "recipes", "release", re.findall(r"(?i)draft (\w{12})\b", printed)[-1], "--reason=evaluation")
        return seconds

    def inspect(self, name, images):
        """Returns the answer for each image, which is a path or an array."""
        paths = []
        for i, image in enumerate(images):
            paths.append(image if isinstance(image, pathlib.Path) else self.temp / f"{i}.png")
            if paths[-1] is not image:
                cv2.imwrite(str(paths[-1]), image)
        return self.client.stream(paths, accepted=(0, 1, 3), recipe=name)[0]

    def boxes(self, name, images):
        """Returns the detector's found and doubtful boxes in each image, as the node has recorded them."""
        for answer in self.inspect(name, images):
            defects = self.client.call(f"results/{answer['result_id']}")["result"]["judgements"][0]["defects"]
            corners = ["x1", "y1", "x2", "y2"]
            yield [
                Box(*(d["box"].get(key, 0) for key in corners), d["class"], d["score"])
                for d in defects
                if not (d.get("count") or d.get("value") or d["class"] == "unknown_object") and d["score"] >= DOUBTFUL
            ]

    def frame_seconds(self, name, images):
        """Returns the node's CPU time for a frame, with decoding and recording."""
        before = self.child.cpu_seconds()
        self.inspect(name, 2 * images)
        return (self.child.cpu_seconds() - before) / (2 * len(images))

    def memory_mb(self):
        status = pathlib.Path(f"/proc/{self.child.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) / 1024

    def stops_hostile_images(self, name, example):
        images = hostile(*example)
        before = self.memory_mb()
        verdicts = dict(zip(images, (a["verdict"] for a in self.inspect(name, images.values())), strict=True))
        growth = self.memory_mb() - before
        print(f"{name}: {verdicts}; the peak of memory grew by {growth:.0f} MB", flush=True)
        return not any("PASS" in verdict for verdict in verdicts.values()) and growth <= MAX_GROWTH_MB


def describe(c):
    return (
        f"found {c['found']} of {c['objects']} ({100 * c['found'] / c['objects']:.1f} %), "
        f"extra {c['extra']} ({100 * c['extra'] / c['objects']:.1f} %), wrong class {c['wrong']}, "
        f"a doubtful box in {c['doubtful']} of {c['images']} images"
    )


def measure(products, folder, images, prototype, met):
    """Teaches from the first images of a set, and returns the counts for its test images."""
    name = f"{folder.name}-{images}"
    flags = ["--defects"] if folder.name == DEFECTS else []
    teaching = products.teach(name, first_images(folder / "train", images, products.temp / name), *flags)
    tests = read(folder / "test")
    paths = [path for path, _ in tests]
    found = products.boxes(name, paths)
    counts = sum(map(compare, found, (boxes for _, boxes in tests)), collections.Counter())
    print(f"{name}: {describe(counts)}; teaching {teaching:.0f} s", flush=True)
    if images == 2:
        return counts

    frame = products.frame_seconds(name, paths)
    changes = [(box, image) for box, both in (altered(*test) for test in tests) for image in both]
    for (box, _), boxes in zip(changes, products.boxes(name, [image for _, image in changes]), strict=True):
        counts.update(altered=1, seen=any(overlap(box, other) >= ALTERED_MATCH for other in boxes))
    print(f"{name}: {counts['seen']} of {counts['altered']} altered objects have a box; {1000 * frame:.0f} ms a frame")
    met[f"{name} stops hostile images"] = products.stops_hostile_images(name, tests[0])
    if prototype.exists():
        backbone = ROOT / "internal/teach/graph/backbone.int8.onnx"
        printed = run(sys.executable, prototype, backbone, str(images), folder)
        seconds, milliseconds = map(float, re.search(r"(\d+) s, (\d+) ms", printed).groups())
        ratios = teaching / seconds, 1000 * frame / milliseconds
        print(f"prototype: {printed.strip()}\n{name}: {ratios[0]:.1f} and {ratios[1]:.1f} times its times", flush=True)
        met[f"CPU time of {name}"] = ratios[0] <= 4 and ratios[1] <= 2
    else:
        print(f"The CPU times are not compared, because {prototype} is missing.")
    return counts


def measure_finder(products, folder, met):
    """Teaches a finder with a surface check of each object from four images."""
    images = first_images(folder / "train", 4, products.temp / "finder")
    good = products.temp / "good"
    shutil.copytree(images, good, ignore=shutil.ignore_patterns("*.json"))
    products.teach("finder", images, "--finder", "--good", good, "--grade=standard")
    met["the finder stops hostile images"] = products.stops_hostile_images("finder", read(images)[0])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--prototype", type=pathlib.Path, help="default: detector.py beside the data sets' folder")
    sets = [*PARTS, DEFECTS, "finder"]
    parser.add_argument("--sets", nargs="+", choices=sets, default=sets)
    args = parser.parse_args()
    boxes = args.data / "boxes"
    if not boxes.is_dir():
        sys.exit(f"{args.data} does not have the data sets: name their folder in INSPECTION_DATA")
    prototype = args.prototype or args.data.parent / "detector.py"
    met = {}
    pooled = {10: collections.Counter(), 2: collections.Counter()}
    for job in args.sets:
        with tempfile.TemporaryDirectory() as name:
            temp = pathlib.Path(name)
            with ChildNode(ASSAYD, temp / "data", temp / "node.log", ["inference.threads=1"]) as child:
                products = Products(child, temp)
                if job == "finder":
                    measure_finder(products, boxes / "nuts_bolts", met)
                    continue
                for images, total in pooled.items():
                    counts = measure(products, boxes / job, images, prototype, met)
                    total.update(counts if job in PARTS else {})
    if set(PARTS) <= set(args.sets):
        ten, two = pooled[10], pooled[2]
        print(f"All parts, from ten images: {describe(ten)}\nAll parts, from two images: {describe(two)}")
        print(f"Altered objects with a box: {ten['seen']} of {ten['altered']}")
        met["94 % found from ten images"] = ten["found"] >= 0.94 * ten["objects"]
        met["at most 12 % extra boxes"] = ten["extra"] <= 0.12 * ten["objects"]
        met["85 % found from two images"] = two["found"] >= 0.85 * two["objects"]
        met["95 % of the altered objects"] = ten["seen"] >= 0.95 * ten["altered"]
    if missed := [name for name, ok in met.items() if not ok]:
        sys.exit("These bars are missed: " + ", ".join(missed))


if __name__ == "__main__":
    main()
