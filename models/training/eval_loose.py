#!/usr/bin/env python3
"""Teach models from each object of an image, and measure them on real parts through a node (`make eval SUITE=loose`).

The exit status is 1 if a bar is missed. benchmarks/taught.md describes the method.
"""

import argparse
import collections
import json
import pathlib
import re
import sys
import tempfile

import cv2
import numpy as np
from taught_node import ASSAYD, BIN, ROOT, ChildNode, Client, make_serials_unique, run

MAX_AUROC_LOSS = 5
BELT = (1900, 1300)
PASS = "VERDICT_PASS"

FINDER_RECIPE = """name: template
budget: 10m
image: {size: [1900, 1300]}
tools: {find: {count: {find_only: true}}}
regions: [{name: belt, tool: find, box: [0, 0, 1900, 1300]}]
"""

WHEELS_RECIPE = """name: loose
budget: 10m
report_at: 0.1
image: {size: [1900, 1300]}
tools:
  find: {count: FINDER}
  surface: {model: loose, classes: {"*": {review_at: 0.5}}}
regions:
  - {name: belt, tool: find, box: [0, 0, 1900, 1300]}
  - {name: wheel, tool: surface, each: {of: belt, max: 12, margin_px: 16}}
"""

# The size of the crops is stated, so that all fifteen teachings find the same features in the node's cache.
RODS_RECIPE = """name: rods
budget: 10m
image: {{size: [256, 255]}}
tools:
  find:
    count:
      find_only: true
      object: dark
      background: [255, 255, 255]
      min_contrast: 70
      min_area_px: 150
      max_dust_px: 110
  kind: {{model: rods, sort: {classes}}}
regions:
  - {{name: table, tool: find, box: [0, 0, 256, 255]}}
  - {{name: part, tool: kind, each: {{of: table, max: 12, margin_px: 6, upright: true, size_px: [96, 240]}}}}
"""

ROD_CLASSES = ["one_hole", "two_holes", "washer", "screw"]
ONE, TWO, WASHER, SCREW = ROD_CLASSES
CLUMP = "clump"  # rods that touch, which are not taught and must get no class

# The objects of photos/rods, model-labelled. Each has its class and its box in px.
RODS = {
    "TESI00": [(ONE, 160, 44, 244, 203), (TWO, 97, 46, 133, 178), (ONE, 32, 48, 73, 226)],
    "TESI01": [(ONE, 160, 44, 244, 203), (TWO, 97, 46, 133, 178), (ONE, 32, 48, 73, 226)],
    "TESI12": [(ONE, 26, 23, 144, 141), (TWO, 76, 97, 177, 134), (ONE, 33, 143, 170, 194)],
    "TESI21": [(TWO, 71, 23, 156, 169), (ONE, 76, 88, 226, 239)],
    "TESI31": [(ONE, 128, 52, 249, 242), (TWO, 20, 135, 148, 182)],
    "TESI33": [(ONE, 28, 30, 175, 186), (ONE, 80, 80, 238, 213)],
    "TESI44": [(WASHER, 143, 80, 181, 130), (ONE, 82, 105, 236, 233), (WASHER, 125, 204, 151, 238)],
    "TESI47": [(WASHER, 187, 62, 225, 111), (ONE, 94, 77, 233, 235), (TWO, 28, 135, 147, 217)],
    "TESI48": [(SCREW, 193, 74, 210, 157), (ONE, 93, 87, 232, 244), (TWO, 28, 135, 147, 217)],
    "TESI49": [
        (WASHER, 116, 97, 154, 146),
        (SCREW, 196, 96, 212, 179),
        (SCREW, 87, 106, 109, 145),
        (TWO, 28, 136, 148, 214),
    ],
    "TESI50": [(CLUMP, 23, 39, 201, 207), (TWO, 108, 125, 207, 215)],
    "TESI51": [(CLUMP, 23, 69, 229, 197)],
    "TESI90": [(ONE, 101, 47, 227, 182), (TWO, 40, 91, 127, 201)],
    "TESI92": [(ONE, 10, 16, 117, 177), (TWO, 133, 87, 243, 131), (ONE, 79, 149, 227, 204)],
    "TESI98": [(ONE, 129, 47, 230, 214), (TWO, 23, 90, 126, 170)],
}


def assay(child, *command, accepted=(0,)):
    return run(BIN / "assay", "--addr", child.grpc, *command, accepted=accepted)


def save(folder, images):
    folder.mkdir()
    for i, image in enumerate(images):
        cv2.imwrite(str(folder / f"{i:03}.jpg"), image, [cv2.IMWRITE_JPEG_QUALITY, 95])
    return folder


def cut_out(photo):
    """Returns the wheel of a photograph with some of its belt, and the opacity of each pixel."""
    outlines = cv2.findContours(np.uint8(photo[..., 2] > 170), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]
    hull = cv2.convexHull(max(outlines, key=cv2.contourArea))
    mask = cv2.drawContours(np.zeros(photo.shape[:2], "u1"), [hull], 0, 255, -1)
    mask = cv2.blur(cv2.dilate(mask, np.ones((31, 31), "u1")), (25, 25))
    x, y, w, h = cv2.boundingRect(mask)
    return photo[y : y + h, x : x + w], mask[y : y + h, x : x + w, None] / np.float32(255)


def scatter(belt, wheels, seed):
    """Pastes wheels onto the belt at their own resolution, anywhere, but without touching."""
    chance, image, taken = np.random.default_rng(seed), belt.copy(), np.zeros(belt.shape[:2], bool)
    for pixels, opacity in wheels:
        h, w = opacity.shape[:2]
        places = (chance.integers(0, (BELT[0] - w, BELT[1] - h)) for _ in range(9999))
        at = next(np.s_[y : y + h, x : x + w] for x, y in places if not taken[y : y + h, x : x + w].any())
        image[at], taken[at] = opacity * pixels + (1 - opacity) * image[at], True
    return image


def burnt(wheel, darkness):
    """Browns a wheel, and leaves the belt between its spokes as it is."""
    pixels, opacity = wheel
    share = np.clip((pixels[..., 2:] - 130.0) / 40, 0, 1)
    return pixels * (1 - share * darkness * np.array([1, 1, 0.85])), opacity


def sector(wheel, degrees, start):
    """Keeps a sector of a wheel."""
    pixels, opacity = wheel
    h, w = opacity.shape[:2]
    kept = cv2.ellipse(np.zeros((h, w), "f4"), (w // 2, h // 2), (w + h, w + h), start, 0, degrees, 1, -1)
    return pixels, opacity * cv2.blur(kept, (3, 3))[..., None]


def enlarged(wheel, factor):
    pixels, opacity = (cv2.resize(plane, None, fx=factor, fy=factor) for plane in wheel)
    return pixels, opacity[..., None]


def touched(wheel, other):
    """Lays another part against the right side of a wheel, so that the two overlap by a few pixels."""
    h = max(wheel[1].shape[0], other[1].shape[0])

    def padded(part, left, right):
        below = h - len(part[1])
        return [np.pad(plane, ((below // 2, below - below // 2), (left, right), (0, 0))) for plane in part]

    def material(part):
        return (part[0][..., 2:] > 170) & (part[1] > 0.5)

    width = wheel[1].shape[1]
    for left in range(width, 0, -4):
        first = padded(wheel, 0, max(left + other[1].shape[1] - width, 0))
        second = padded(other, left, first[1].shape[1] - left - other[1].shape[1])
        if (material(first) & material(second)).sum() > 100:
            break
    is_second = material(second) | (second[1] > first[1]) & ~material(first)
    return np.where(is_second, second[0], first[0]), np.maximum(first[1], second[1])


def inspect(child, recipe, folder):
    """Returns each image's verdict and highest score. An image that could not be judged has the score 1."""
    make_serials_unique(folder)
    # The exit status 3 says that a frame was refused, for example because its part could not be located.
    out = assay(child, "stream", "--json", "--budget=10m", "-r", recipe, folder, accepted=(0, 3))
    answers = sorted(map(json.loads, out.splitlines()[:-1]), key=lambda a: a["serial"])
    if re.search("DEADLINE|NOT_READY|OVERLOADED", out):
        sys.exit(f"The node has not judged every image:\n{out}")
    scores = [1 if a["verdict"] == "UNDETERMINED" else Client(child).score(a) for a in answers]
    return np.array([a["verdict"] for a in answers]), np.array(scores)


def wheels_recipe(child, template, temp):
    """Returns the recipe with the finder that the editor proposes for an image of good wheels."""
    (temp / "template").mkdir()
    save(temp / "template/good", [template])
    assay(child, "collection", "add", "template", temp / "template", "--use=teaching")
    client = Client(child)
    [item] = client.call("testsets/template")["items"]
    request = {"edited": {"yaml": FINDER_RECIPE}, "test_set": "template", "item": item["id"], "propose": True}
    proposal = json.loads(client.call("try", request)["sketches"][0]["proposal"])
    finder = json.dumps({key: value for key, value in proposal.items() if value is not None})
    print(f"The proposed finder: {finder}")
    return WHEELS_RECIPE.replace("FINDER", finder)


def measure_wheels(child, data, temp, grade, with_control):
    """Teaches from twenty images of three wheels, and returns which bars are met."""

    def photos(folder, count):
        return [cv2.imread(str(file)) for file in sorted((data / "teach/fryum" / folder).glob("*.jpg"))[:count]]

    def teach(*arguments):
        flags = [f"--grade={grade}", "--cycle-time=60s", "--release", "--override", "--reason=evaluation"]
        print(assay(child, "teach", *flags, *arguments), file=sys.stderr)

    taught, good, bad = photos("train/good", 60), photos("test/good", 78), photos("test/defect", 16)
    belt = cv2.copyMakeBorder(taught[0][:, :200], 0, 600, 0, 1700, cv2.BORDER_REFLECT)
    frames = [scatter(belt, map(cut_out, taught[3 * i : 3 * i + 3]), i) for i in range(20)]
    (temp / "loose.yaml").write_text(wheels_recipe(child, frames[0], temp))
    teach("--recipe", temp / "loose.yaml", save(temp / "taught", frames))

    wheels = [cut_out(photo) for photo in good + bad]
    groups = [[3 * i, 3 * i + 1, 3 * i + 2] for i in range(26)] + [[78 + i, 2 * i, 2 * i + 1] for i in range(16)]
    frames = [scatter(belt, [wheels[k] for k in group], 50 + i) for i, group in enumerate(groups)]
    verdicts, scores = inspect(child, "loose", save(temp / "new", frames))
    print(f"Good images that are stopped: {sum(verdicts[:26] != 'PASS')} of 26")
    print(f"Images with a real defect that pass: {sum(verdicts[26:] == 'PASS')} of 16")

    def auroc(scores):
        return 50 + 50 * np.sign(scores[26:, None] - scores[:26]).mean()

    print(f"AUROC with three wheels in an image: {auroc(scores):.1f}", flush=True)
    met = {}
    if with_control:
        teach("--name=single", save(temp / "single", taught[:20]))
        control = auroc(inspect(child, "single", save(temp / "alone", good + bad))[1][groups].max(1))
        print(f"AUROC if the same wheels are photographed one by one: {control:.1f}", flush=True)
        met["AUROC"] = auroc(scores) >= control - MAX_AUROC_LOSS

    # Only the wheels of images that have passed are used, so that nothing but the damage can stop an image.
    passing = [group for group, verdict in zip(groups[:26], verdicts, strict=False) if verdict == "PASS"]
    damages = {
        "burnt": [lambda w, d=d: burnt(w, d) for d in np.linspace(0.25, 0.95, 8)],
        "half": [lambda w, start=start: sector(w, 180, start) for start in range(0, 360, 45)],
        "fragment": [lambda w, d=d: sector(w, d, 5 * d) for d in (20, 30, 45, 60, 90, 120, 240, 300)],
        "larger": [lambda w, f=f: enlarged(w, f) for f in np.linspace(1.15, 1.5, 8)],
        "touching": [lambda w, d=d: touched(w, sector(w, d, 180 - d / 2)) for d in range(45, 361, 45)],
    }
    for name, changes in damages.items():
        frames = []
        for i, change in enumerate(changes):
            first, *others = (wheels[k] for k in passing[i % len(passing)])
            room = 0 if name in ("larger", "touching") else 2  # A large part may leave no room for two others.
            frames.append(scatter(belt, [change(first), *others[:room]], 100 + i))
        stopped, gross_scores = inspect(child, "loose", save(temp / name, frames))
        print(f"{name}: {sum(stopped == 'PASS')} of {len(frames)} pass; the scores are {gross_scores.round(2)}")
        met[name] = "PASS" not in stopped
    return met


def rods_recipe(classes):
    listed = [{"name": name, "number": ROD_CLASSES.index(name) + 1, "pass": True} for name in classes]
    return RODS_RECIPE.format(classes=json.dumps(listed))


def as_box(corners):
    return dict(zip(("x1", "y1", "x2", "y2"), corners, strict=True))


def overlap(corners, box):
    """Returns the intersection over union of a labelled place and a box of the API."""
    other = [box.get(key, 0) for key in ("x1", "y1", "x2", "y2")]
    common = np.prod(np.clip(np.minimum(corners[2:], other[2:]) - np.maximum(corners[:2], other[:2]), 0, None))
    areas = sum((b[2] - b[0]) * (b[3] - b[1]) for b in (corners, other))
    return common / (areas - common)


def teachable_classes(names):
    """Returns the classes of which these images have enough examples, which is three from at least two images."""
    images = collections.defaultdict(list)
    for name in names:
        for kind, *_ in RODS[name]:
            images[kind].append(name)
    return [kind for kind in ROD_CLASSES if len(images[kind]) >= 3 and len(set(images[kind])) >= 2]


def with_screw(data, name):
    """Returns a photograph in which a real screw has slid against the first rod, and that rod's box."""

    def read(name):
        return cv2.imread(str(data / f"photos/rods/{name}.bmp"), 0)

    def blob_in(image, corners):
        blobs = cv2.connectedComponents(np.uint8(image < 100))[1]
        inside = blobs[corners[1] : corners[3], corners[0] : corners[2]]
        return blobs == np.bincount(inside[inside > 0]).argmax()

    image, corners = read(name), next(corners for kind, *corners in RODS[name] if kind in (ONE, TWO))
    rod, place = blob_in(image, corners), RODS["TESI48"][0][1:]
    screw = blob_in(read("TESI48"), place)[place[1] : place[3], place[0] : place[2]]
    chance, (h, w) = np.random.default_rng(0), screw.shape
    for _ in range(9999):
        x, y = chance.integers(4, (image.shape[1] - w - 4, image.shape[0] - h - 4))
        at = np.s_[y : y + h, x : x + w]
        if 8 < (rod[at] & screw).sum() < 30 and not ((image[at] < 100) & ~rod[at] & screw).any():
            image[at][screw] = np.median(image[rod])
            return image, corners
    sys.exit(f"The screw does not fit into {name}.")


def measure_rods(child, data, temp, grade):
    """Holds out each image in turn, and prints how its objects are sorted."""
    client = Client(child)
    (temp / "rods/good").mkdir(parents=True)
    for name in RODS:
        cv2.imwrite(str(temp / f"rods/good/{name}.png"), cv2.imread(str(data / f"photos/rods/{name}.bmp"), 0))
    assay(child, "collection", "add", "rods", temp / "rods", "--use=teaching")
    items = {pathlib.Path(it["file"]).stem: it["id"] for it in client.call("testsets/rods")["items"]}
    for name, objects in RODS.items():
        labels = [
            {"region": "part", "box": as_box(corners), "number": ROD_CLASSES.index(kind) + 1}
            for kind, *corners in objects
            if kind != CLUMP
        ]
        if labels:
            update = {"items": [items[name]], "yaml": rods_recipe(ROD_CLASSES), "object_classes": labels, "by": "eval"}
            client.call("testsets/rods/items/update", update)

    (temp / "screws/defect").mkdir(parents=True)
    touching = {name: with_screw(data, name) for name in RODS if name != "TESI51"}
    for name, (image, _) in touching.items():
        cv2.imwrite(str(temp / f"screws/defect/{name}.png"), image)
    assay(child, "collection", "add", "touching", temp / "screws", "--use=teaching")
    touching_items = {pathlib.Path(it["file"]).stem: it["id"] for it in client.call("testsets/touching")["items"]}

    def objects_in(edited, test_set, item):
        judgement = client.call("try", {"edited": edited, "test_set": test_set, "item": item})["judgement"]
        return [o for region in judgement["regions"] for o in region.get("objects", [])]

    counts = collections.defaultdict(collections.Counter)
    touching_passed = 0
    for name, objects in RODS.items():
        others = [other for other in RODS if other != name]
        classes = teachable_classes(others)
        request = {"edited": {"yaml": rods_recipe(classes)}, "items": [items[other] for other in others]}
        taught = client.call("collections/rods/teach", {**request, "grade": grade, "no_draft": True, "by": "eval"})
        edited = {"yaml": taught["yaml"], "models": [f"rods@{taught['model']['version']}"]}
        if name in touching:
            found = objects_in(edited, "touching", touching_items[name])
            touching_passed += max(found, key=lambda o: overlap(touching[name][1], o["box"]))["verdict"] == PASS
        found = objects_in(edited, "rods", items[name])
        for kind, *corners in objects:
            seen = next((o for o in found if overlap(corners, o["box"]) > 0.5), {"class": "not found"})
            answer = seen.get("class", "")
            outcome = {kind: "right", "unsure": "unsure", "not found": "not found"}.get(answer, "wrong")
            if outcome in ("right", "wrong") and seen["verdict"] != PASS:
                outcome += ", but outside its ranges"
            counts[kind if kind in classes else f"{kind}, not taught"][outcome] += 1
            if outcome != "right":
                print(f"{name}: the {kind} at {corners} is {answer}", file=sys.stderr)
    for kind, outcomes in sorted(counts.items()):
        print(f"{kind}: {dict(outcomes)}")
    print(f"All objects: {dict(sum(counts.values(), collections.Counter()))}")
    print(f"Rods that pass although a screw touches them: {touching_passed} of {len(touching)}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--backbone-dir", type=pathlib.Path, default=ROOT / "build/eval-taught")
    parser.add_argument("--grade", choices=["fine", "standard"], default="fine")
    sets = ["wheels", "control", "rods"]
    parser.add_argument("--sets", nargs="+", choices=sets, default=sets, help="control includes wheels")
    args = parser.parse_args()
    if not (args.data / "photos/rods").is_dir():
        sys.exit(f"{args.data} does not have the data sets: name their folder in INSPECTION_DATA")
    met = {}
    settings = [f"models.dir={args.backbone_dir}", "inference.threads=1", "inference.measure=0s"]
    with tempfile.TemporaryDirectory() as name:
        temp = pathlib.Path(name)
        with ChildNode(ASSAYD, temp / "data", temp / "node.log", settings) as child:
            if "rods" in args.sets:
                measure_rods(child, args.data, temp, args.grade)
            if args.sets != ["rods"]:
                met = measure_wheels(child, args.data, temp, args.grade, "control" in args.sets)
    if missed := [name for name, ok in met.items() if not ok]:
        sys.exit("These bars are missed: " + ", ".join(missed))


if __name__ == "__main__":
    main()
