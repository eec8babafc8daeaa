#!/usr/bin/env python3
"""Measure taught models through a node: accuracy and speed, before and after learning (`make eval SUITE=taught`).

A draw picks the training images at random, or shuffles them where it takes all. In the grade "default", teaching
chooses. The exit status is 1 if a bar is missed. benchmarks/taught.md explains the tables. Needs numpy,
scipy, OpenCV and Pillow. To measure another build, set EVAL_BIN to the folder that holds its assayd and assay.
"""

import argparse
import contextlib
import csv
import hashlib
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import time

import numpy as np
from eval_alterations import COLOURED, LOOSE
from eval_grid import mosaic, unwarned_draws
from eval_line import line
from eval_products import (
    GOOD,
    OTHERS,
    from_good,
    print_altered,
    print_locating,
    product,
    product_bars,
    stated_share,
    without_copies,
)
from PIL import Image
from scipy import ndimage
from taught_node import ASSAYD, ROOT, grade_and_size, node, teach

DEFECTS = 10
GRADES = ["default", "standard", "fine"]
STATED = ["standard", "fine"]
PRODUCTS = ["toys", "solar", "tiles"]
NEW_PRODUCTS = ["commutator", "casting", "ballscrew", "cookies"]
LABELLED = ["casting", "commutator", "ballscrew"]
KINDS = ["Blowhole", "Break", "Crack", "Fray", "Uneven"]  # of the tiles' defects
FEW = [*LABELLED, "solar", "tiles"]
LINES = ["solar", "tiles"]
BOX_DRAWS = 5
LINE_ESCAPES_BEFORE = 27.2  # percent, by the programs of commit dac4c01f
# Image AUROC before the threshold had its cap and teaching chose the grade: the mean of the first three draws.
BEFORE = {
    "standard": {
        "toys": 99.7,
        "solar": 95.9,
        "tiles": 87.8,
        **{f"{p}, all labels": a for p, a in zip(LABELLED, [100, 98.9, 97.2], strict=True)},
        **{f"{p}, few labels": a for p, a in zip(LABELLED, [99.9, 98.7, 96.2], strict=True)},
    },
    # These were measured with --grade=fine.
    "default": dict(zip(PRODUCTS + NEW_PRODUCTS, [99.3, 95.2, 91.5, 94.2, 98.5, 78.7, 96.5], strict=True)),
    "fine": {
        **{f"{p}, all labels": a for p, a in zip(LABELLED, [100, 100, 97.9], strict=True)},
        **{f"tiles without {k}": a for k, a in zip(KINDS, [89.2, 84.1, 93.9, 98.2, 91.5], strict=True)},
        "tiles by kind, no labels": 92.5,
    },
}
BOARD_SIDE = 640  # px


def first_version(args, home, grade, good, *flags, defects=None, boxes=None, serials=None):
    """Teaches a model and returns the node's response."""
    flags = [*([] if grade == "default" else [f"--grade={grade}"]), *flags, *args.flags]
    return teach(home, good, flags, defects, boxes, serials, backbone_dir=args.out)


def described(home, taught):
    """Returns the model's grade and size, and the CPU time of teaching, as figures."""
    seconds = taught["cpu_seconds"]
    return {"cpu_seconds": seconds, "note": f"{grade_and_size(home)}, taught in {seconds:.1f} CPU s"}


def accuracy(args, home, name, grade, draw):
    train, good, bad = product(args.data, name)
    taught = first_version(args, home, grade, random.Random(draw).sample(train, GOOD))
    with node(home) as client:
        is_int8 = "graph=int8 threads_per_frame" in (home / "node.log").read_text()
        return {name: {**client.evaluate(good, bad), **described(home, taught), "int8": is_int8}}


def labelled_product(data, name):
    """Returns the good and the bad training images, and the good and the bad test images."""
    good, bad, *test = (
        sorted((data / "labelled" / name / part).iterdir())
        for part in ("train/good", "train/defect", "test/good", "test/defect")
    )
    return good, bad, *(without_copies(images, good + bad) for images in test)


def tile_serials(data):
    folder = data / "magnetic_tile"
    return {folder / row["file"]: row["tile"] for row in csv.DictReader((folder / "tiles.csv").read_text().split())}


def split(data, name, draw):
    """As labelled_product, shuffled, for any product. Half of the bad parts are for training, with all their images."""
    shuffle = random.Random(draw).sample
    if name in LABELLED:
        good, bad, *test = labelled_product(data, name)
        return shuffle(good, len(good)), shuffle(bad, len(bad)), *test
    train, good, bad = (shuffle(images, len(images)) for images in product(data, name))
    serials = tile_serials(data)
    parts = list(dict.fromkeys(serials.get(p, p) for p in bad))
    learned = set(parts[::2])
    test = ([p for p in images if serials.get(p, p) not in learned][:100] for images in (good, bad))
    return train, [p for p in bad if serials.get(p, p) in learned], *test


def added(args, home, name, grade, draw):
    """name is a product, and "20 good" or "20 good and 10 bad". Both have the same good images and the same test."""
    good, bad, *test = split(args.data, name.split(",")[0], draw)
    defects = {"defect": bad[:DEFECTS]} if name.endswith("bad") else None
    taught = first_version(args, home, grade, good[:GOOD], defects=defects, serials=tile_serials(args.data))
    with node(home) as client:
        return {name: {**client.evaluate(*test), **described(home, taught)}}


def mask_boxes(image):
    """Returns a box around each blob of a tile's mask."""
    blobs, _ = ndimage.label(np.asarray(Image.open(image.with_suffix(".png")).convert("L")) > 127, np.ones((3, 3)))
    return [[x.start, y.start, x.stop, y.stop] for y, x in ndimage.find_objects(blobs)]


def boxed(args, home, name, grade, draw):
    """Tiles, 60 good and 30 bad. The grade "default" gets boxes. With a cycle time of 5 s, it is fine too."""
    good, bad, *test = split(args.data, "tiles", draw)
    labels = {"defects": {"defect": bad[:30]}, "serials": tile_serials(args.data)}
    if grade == "default":
        labels["boxes"] = [mask_boxes(p) for p in bad[:30]]
    taught = first_version(args, home, grade, good[:60], "--cycle-time=5s", **labels)
    with node(home) as client:
        return {name: {**client.evaluate(*test), **described(home, taught)}}


def labelled(args, home, name, grade, draw):
    """name is a product of labelled/ and its labels: all, few (20 good, 10 bad), or wrong (5 % are swapped)."""
    folder, labels = name.split(", ")
    good, bad, *test = labelled_product(args.data, folder)
    shuffle, few = random.Random(draw).sample, labels == "few labels"
    good, bad = shuffle(good, GOOD if few else len(good)), shuffle(bad, DEFECTS if few else len(bad))
    swapped = round(0.05 * (len(good) + len(bad)) / 2) if labels == "wrong labels" else 0
    good[:swapped], bad[:swapped] = bad[:swapped], good[:swapped]
    start = time.monotonic()
    taught = first_version(args, home, grade, good, defects={"defect": bad})
    seconds = time.monotonic() - start
    figures = {"note": f"taught in {seconds:.0f} s"}
    if swapped:
        figures = doubts(taught, swapped)
        figures["note"] = f"{figures['found']} of {2 * swapped} wrong labels among {figures['listed']} listed"
    with node(home) as client:
        return {name: {**client.evaluate(*test), **figures}}


def doubts(taught, swapped=0):
    """Counts teaching's errors and doubtful labels. The first `swapped` images of each label are labelled wrongly.

    The result also keeps each image's held-out score, so that another rule can be tried without teaching again.
    """
    images = [{**image, "number": int(pathlib.Path(image["name"]).stem)} for image in taught["images"]]
    listed = [image["number"] for image in images if image.get("doubtful")]
    held_out = [
        {"bad": image.get("defective", False), "score": image.get("score", 0), "wrong": image["number"] < swapped}
        for image in images
    ]
    errors = sum((image["score"] >= 0.5) != image["bad"] for image in held_out)
    return {"listed": len(listed), "found": sum(n < swapped for n in listed), "errors": errors, "held_out": held_out}


def doubtful(args, home, name, grade, draw):
    """Teaches 60 good and 30 bad images whose labels are right, so each label that is listed is listed wrongly."""
    good, bad, *_ = split(args.data, name.split(",")[0], draw)
    taught = first_version(args, home, grade, good[:60], defects={"defect": bad[:30]}, serials=tile_serials(args.data))
    figures = doubts(taught)
    note = f"{figures['listed']} of {figures['errors']} errors listed as doubtful"
    return {name: {**figures, "n": "held out", "note": note}}


def tiles_by_kind(args, draw):
    """Returns 60 good training images, every third good test image, and the shuffled bad images of each kind."""
    train, good, bad = product(args.data, "tiles")
    shuffle = random.Random(draw).sample
    kinds = {kind: [p for p in bad if f"MT_{kind}" in p.parts] for kind in KINDS}
    return shuffle(train, 60), good[draw % 3 :: 3], {kind: shuffle(of, len(of)) for kind, of in kinds.items()}


def unseen(args, home, name, grade, draw):
    """Tiles: learns 8 images of each other kind, and is tested on the kind that name ends with. "none" learns none."""
    train, good, kinds = tiles_by_kind(args, draw)
    left_out = name.split()[-1]
    if left_out == "none":
        first_version(args, home, grade, train)
        with node(home) as client:
            figures = client.evaluate(good, kinds)
        return {"tiles by kind, no labels": {**figures, "auroc": np.mean(list(figures["kinds"].values()))}}
    others = [p for kind, of in kinds.items() if kind != left_out for p in of[:8]]
    first_version(args, home, grade, train, defects={"defect": others})
    with node(home) as client:
        return {name: client.evaluate(good, kinds[left_out])}


def classes(args, home, name, grade, draw):
    """Tiles: learns 8 images of each kind from a folder for each, and names 10 more of each."""
    train, _, kinds = tiles_by_kind(args, draw)
    first_version(args, home, grade, train, defects={kind: of[:8] for kind, of in kinds.items()})
    truths, images = zip(*[(kind, p) for kind, of in kinds.items() for p in of[8:18]], strict=True)
    with node(home) as client:
        answers = client.stream(images)[0]
    right = [
        max(a["defects"], key=lambda d: d["score"])["class"] == kind
        for a, kind in zip(answers, truths, strict=True)
        if a["verdict"] == "REVIEW" and a["defects"]
    ]
    return {name: {"n": f"{len(images)} bad", "note": f"{sum(right)} of {len(right)} called have the right class"}}


def missed_boxes(client, layers):
    """Percent of boxes without a patch above the score that 1 % of the patches outside all boxes exceed."""
    peaks, others = [], []
    for answer, (_, boxes) in zip(client.stream([image for image, _ in layers])[0], layers, strict=True):
        heat = client.heatmap(answer)
        outside = np.ones(heat.shape, bool)
        for x1, y1, x2, y2 in np.array(boxes) * len(heat) / BOARD_SIDE:
            inside = np.s_[int(y1) : int(np.ceil(y2)), int(x1) : int(np.ceil(x2))]
            peaks.append(heat[inside].max())
            outside[inside] = False
        others.extend(heat[outside])
    return {"missed": 100 * np.mean(np.array(peaks) <= np.quantile(others, 0.99)), "n": f"{len(peaks)} boxes"}


def boards(args, home, _, grade, draw):
    """One kind of DeepPCB board: 20 templates, then 10 defective layers, tested inside 20 other defective layers."""
    folder = args.data / "deeppcb"
    lines = [line for line in (folder / "train.txt").read_text().split() if line.startswith("group20085")]
    stems = [folder / "PCBData" / line for line in random.Random(draw).sample(lines, GOOD + DEFECTS + 20)]
    layers = [
        (pathlib.Path(f"{s}_test.jpg"), np.loadtxt(f"{s.parent}_not/{s.name}.txt", ndmin=2)[:, :4].tolist())
        for s in stems[GOOD:]
    ]
    good, flags = [pathlib.Path(f"{s}_temp.png") for s in stems[:GOOD]], ["--size=448", "--align=none"]
    first_version(args, home, grade, good, *flags)
    with node(home) as client:
        before = missed_boxes(client, layers[DEFECTS:])
    images, boxes = zip(*layers[:DEFECTS], strict=True)
    first_version(args, home, grade, good, *flags, defects={"defect": images}, boxes=boxes)
    with node(home) as client:
        return {"boards, before learning": before, "boards, after learning": missed_boxes(client, layers[DEFECTS:])}


def speed(args, home, *grades):
    """Images a second: the median of 5 rounds in which the grades take turns, so that other load slows all alike."""
    train, good, _ = product(args.data, "solar")
    clients, rates = {}, {grade: [] for grade in grades}
    with contextlib.ExitStack() as stack:
        for grade in grades:
            first_version(args, home / grade, grade, train[:GOOD])
            clients[grade] = stack.enter_context(node(home / grade))
        for start in range(0, 100, 20):
            for grade, client in clients.items():
                rates[grade].append(20 / client.stream(good[start : start + 20])[1])
    return {grade: np.median(of) for grade, of in rates.items()}


def cached(args, measure, *key):
    file = args.results / ("-".join(map(str, [measure.__name__, *key])) + ".json")
    if not file.exists() and not args.report:
        with tempfile.TemporaryDirectory() as home:
            file.write_text(json.dumps(measure(args, pathlib.Path(home), *key)))
        print(*key, file.read_text()[:300], file=sys.stderr)
    return json.loads(file.read_text()) if file.exists() else {}


def print_tables(rows, rates):
    print(
        "| set | grade | draws | tests | image AUROC | false calls, % | missed, % | first draw |\n" + "|---" * 8 + "|"
    )
    for (name, grade), by_draw in rows.items():
        draws = list(by_draw.values())
        means = [
            f"{np.mean([d[k] for d in draws]):.1f}" if k in draws[0] else "" for k in ("auroc", "called", "missed")
        ]
        print("|", " | ".join([name, grade, str(len(draws)), draws[0]["n"], *means, draws[0].get("note", "")]), "|")
    print_locating(rows)
    print_altered(rows)
    print("\n| grade | images a second |\n|---|---|")
    for grade, rate in rates.items():
        print(f"| {grade} | {rate:.1f} |")


def escape_intervals(rows):
    """Gives the scores of the lines' first versions to the node's own spot checks and estimator."""
    scores = [
        {"name": name, **d["scores"]}
        for name in LINES
        for d in rows.get((f"{name}, line, first version", "default"), {}).values()
    ]
    if not scores:
        return np.nan, np.nan, np.nan
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(scores, file)
        file.flush()
        test = ["go", "test", "-count=1", "-v", "-run=TestEscapeRateOnSimulatedLine", "./inspection/stats"]
        env = {**os.environ, "ASSAY_LINE_SCORES": file.name}
        printed = subprocess.run(test, cwd=ROOT, env=env, stdout=subprocess.PIPE, text=True, check=False).stdout
    return map(float, re.search(r"coverage=([\d.]+) width=([\d.]+) gain=([\d.]+)", printed).groups())


def check_bars(rows):
    """Prints each bar and returns whether one was missed."""

    def mean(names, grade, key="auroc"):
        """The mean over the products and their draws; NaN if a product was not measured."""
        return np.mean([np.mean([d[key] for d in rows.get((n, grade), {0: {key: np.nan}}).values()]) for n in names])

    def missed_by_default(*names):
        return mean(names, "default", "missed")

    lines = [f"{p}, line, after 200 decisions" for p in LINES]
    coverage, width, gain = escape_intervals(rows)
    rises = [missed_by_default(f"{p}, 20 good and 10 bad") - missed_by_default(f"{p}, 20 good") for p in FEW]
    by_boxes = mean(["tiles, 60 good and 30 bad"], "default") - mean(["tiles, 60 good and 30 bad"], "fine")
    every, few = ([f"{p}, {labels} labels" for p in LABELLED] for labels in ("all", "few"))
    unseen_loss = mean([f"tiles without {k}" for k in KINDS], "fine") - mean(["tiles by kind, no labels"], "fine")
    right, wrong = [f"{p}, right labels" for p in LINES], [f"{p}, wrong labels" for p in LABELLED]
    doubted = mean(right, "standard", "listed") / mean(right, "standard", "errors")
    print("\n| bar | wanted | measured | result |\n|---|---|---|---|")
    missed = False
    for name, value, sign, bar in [
        *product_bars(rows, mean),
        ("castings, 20 good: escapes, %", missed_by_default("casting"), "<=", 30),
        ("castings, 20 good: false calls, %", mean(["casting"], "default", "called"), "<=", 15),
        ("line: escapes over before", missed_by_default(*lines) / LINE_ESCAPES_BEFORE, "<=", 0.8),
        ("line: false calls, %", mean(lines, "default", "called"), "<=", 15),
        ("line: the interval holds the escape rate, %", coverage, ">=", 95),
        ("line: its width, points", width, "<=", 55),
        ("line: escapes found, over random checks", gain, ">=", 1.7),
        ("10 bad parts added: rise of escapes, mean", np.mean(rises), "<=", 2),
        ("10 bad parts added: rise of escapes, worst", np.max(rises), "<=", 10),
        ("tiles: AUROC gained by boxes", by_boxes, ">=", 4),
        ("right labels: errors listed as doubtful, %", 100 * doubted, "<=", 33.34),
        ("wrong labels: listed, of 12", len(wrong) * mean(wrong, "standard", "found"), ">=", 7),
        ("all labels, standard: AUROC", mean(every, "standard"), ">=", 98),
        ("all labels, fine: AUROC", mean(every, "fine"), ">=", 99),
        ("all labels, fine: escapes, %", mean(every, "fine", "missed"), "<=", 5),
        ("20 good and 10 bad, standard: AUROC", mean(few, "standard"), ">=", 96),
        ("tiles, a kind left out, fine: AUROC minus no labels", unseen_loss, ">=", -2),
        ("four products, 20 good: AUROC", mean(NEW_PRODUCTS, "default"), ">=", 92.5),
        ("module in a grid, standard: AUROC", mean(["module, grid"], "standard"), ">=", 98),
        ("tray in a grid, fine: AUROC", mean(["tray, grid"], "fine"), ">=", 85),
        ("grids that miss more than the whole image, without a warning", unwarned_draws(rows), "<=", 0),
        ("20 good: nodes that chose int8, %", 100 * mean(BEFORE["default"], "default", "int8"), ">=", 100),
        *(
            (f"{p}, {g}: AUROC minus before", mean([p], g) - BEFORE[g][p], ">=", -1 if g == "standard" else -2)
            for g in BEFORE
            for p in BEFORE[g]
        ),
    ]:
        result = "| not measured"
        if not np.isnan(value):
            met = value >= bar if sign == ">=" else value <= bar
            result, missed = f"{value:.2f} | {'met' if met else 'MISSED'}", missed or not met
        print(f"| {name} | {sign} {bar} | {result} |")
    return missed


# Each set has a measure, its names and its grades.
SETS = {
    "products": (from_good, LOOSE + OTHERS, ["fine"]),
    "altered": (from_good, [f"{p}, altered" for p in COLOURED], ["standard"]),
    "share": (stated_share, [f"{p}, all good" for p in LOOSE], ["fine"]),
    "good": (accuracy, NEW_PRODUCTS + PRODUCTS, ["default"]),
    "added": (added, [f"{p}, 20 good{bad}" for p in FEW for bad in ("", " and 10 bad")], ["default"]),
    "boxes": (boxed, ["tiles, 60 good and 30 bad"], ["default", "fine"]),
    "line": (line, LINES, ["default"]),
    "labels": (labelled, [f"{p}, all labels" for p in LABELLED], STATED),
    "few": (labelled, [f"{p}, few labels" for p in LABELLED], ["standard"]),
    "unseen": (unseen, [f"tiles without {kind}" for kind in ["none", *KINDS]], ["fine"]),
    "standard": (accuracy, PRODUCTS, ["standard"]),
    "wrong": (labelled, [f"{p}, wrong labels" for p in LABELLED], ["standard"]),
    "doubtful": (doubtful, [f"{p}, right labels" for p in LINES], ["standard"]),
    "classes": (classes, ["tiles, classes"], STATED),
    "boards": (boards, ["boards"], ["fine"]),
    "mosaics": (mosaic, ["module, whole image", "tray, whole image"], ["default"]),
    "module": (mosaic, ["module, grid"], ["standard"]),
    "tray": (mosaic, ["tray, grid"], ["fine"]),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument(
        "--out",
        type=pathlib.Path,
        default=ROOT / "build/eval-taught",
        help="folder with dinov2-small.onnx; results are kept there for each build, so a run can resume",
    )
    parser.add_argument("--sets", nargs="+", choices=[*SETS, "speed"], default=[*SETS, "speed"])
    parser.add_argument("--grades", nargs="+", choices=GRADES, default=GRADES)
    parser.add_argument("--draws", type=int, help=f"default: 3, and {BOX_DRAWS} for boxes")
    parser.add_argument("--only", default="", help="measure only the rows whose name matches this pattern")
    parser.add_argument("--flag", dest="flags", action="append", default=[], help="of teach: --flag=--align=none")
    parser.add_argument("--report", action="store_true", help="print the kept results and measure nothing")
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    if args.grades != ["standard"] and not (args.out / "dinov2-small.onnx").exists():
        sys.exit(f"the backbone of grade fine is missing: run make fine MODELS={args.out}")
    args.results = (
        args.out / hashlib.sha256(ASSAYD.read_bytes() + f"{args.data} {args.flags}".encode()).hexdigest()[:12]
    )
    args.results.mkdir(parents=True, exist_ok=True)
    rates, rows = cached(args, speed, *STATED) if "speed" in args.sets else {}, {}
    jobs = [(SETS[s][0], n, g) for s in args.sets if s in SETS for n in SETS[s][1] for g in SETS[s][2]]
    for draw in range(args.draws or BOX_DRAWS):
        for measure, name, grade in jobs:
            is_drawn = args.draws or draw < 3 or measure is boxed
            if measure is stated_share:  # it takes all images, so there is nothing to draw
                is_drawn = draw == 0
            if not (is_drawn and grade in args.grades and re.search(args.only, name)):
                continue
            for row, figures in cached(args, measure, name, grade, draw).items():
                rows.setdefault((row, grade), {})[draw] = figures
    print_tables(rows, rates)
    sys.exit(int(check_bars(rows)))


if __name__ == "__main__":
    main()
