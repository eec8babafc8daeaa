#!/usr/bin/env python3
"""Measure taught models through a node: accuracy and speed, before and after learning (`make eval SUITE=taught`).

A draw picks the training images at random, or shuffles them where it takes all. "baseline" has the settings from before
there were grades. The exit status is 1 if a bar is missed. benchmarks/taught.md explains the tables. Needs numpy and
Pillow.
"""

import argparse
import contextlib
import hashlib
import json
import pathlib
import random
import re
import sys
import tempfile
import time

import numpy as np
from taught_node import ASSAYD, ROOT, node, teach

GOOD, DEFECTS = 20, 10
GRADES = {
    "baseline": ["--size=384", "--random-bank=10000"],
    "standard": [],
    "standard-256": ["--size=256"],
    "fine": ["--grade=fine"],
}
PRODUCTS = ["toys", "solar", "tiles"]
NEW_PRODUCTS = ["commutator", "casting", "ballscrew", "cookies"]
LABELLED = ["casting", "commutator", "ballscrew"]
KINDS = ["Blowhole", "Break", "Crack", "Fray", "Uneven"]  # of the tiles' defects
# Image AUROC of commit 80f857c6, before there was a classifier: the mean of the first three draws.
BEFORE = {
    "standard": {"toys": 99.71, "solar": 95.81, "tiles": 87.8},
    "fine": {"toys": 99.94, "solar": 95.65, "tiles": 91.37},
}
BOARD_SIDE = 640  # px


def without_copies(tests, training):
    """Leaves out the test images that are also training images. The commutators have some."""
    known = {hashlib.sha256(p.read_bytes()).digest() for p in training}
    return [p for p in tests if hashlib.sha256(p.read_bytes()).digest() not in known]


def product(data, name):
    """Returns the good training images, the good test images and the bad ones."""
    if name != "tiles":
        folder = data / "teach" / {"solar": "solar_mono"}.get(name, name)
        train, *test = (sorted((folder / part).iterdir()) for part in ("train/good", "test/good", "test/defect"))
        return train, *(without_copies(images, train) for images in test)
    folder = data / "magnetic_tile"
    train, test = (
        sorted(folder / line for line in (folder / f).read_text().split()) for f in ("train.txt", "test.txt")
    )
    return train, [p for p in test if "MT_Free" in p.parts], [p for p in test if "MT_Free" not in p.parts]


def first_version(args, home, grade, good, *flags, defects=None, boxes=None):
    """Teaches a model and returns what the command printed."""
    return teach(home, good, [*GRADES[grade], f"--set=models.dir={args.out}", *flags, *args.flags], defects, boxes)


def accuracy(args, home, name, grade, draw):
    train, good, bad = product(args.data, name)
    first_version(args, home, grade, random.Random(draw).sample(train, GOOD))
    with node(home) as client:
        return {name: client.evaluate(good, bad)}


def labelled(args, home, name, grade, draw):
    """name is a product of labelled/ and its labels: all, few (20 good, 10 bad), or wrong (5 % are swapped)."""
    folder, labels = name.split(", ")
    good, bad, *test = (
        sorted((args.data / "labelled" / folder / part).iterdir())
        for part in ("train/good", "train/defect", "test/good", "test/defect")
    )
    test = [without_copies(images, good + bad) for images in test]
    shuffle, few = random.Random(draw).sample, labels == "few labels"
    good, bad = shuffle(good, GOOD if few else len(good)), shuffle(bad, DEFECTS if few else len(bad))
    swapped = round(0.05 * (len(good) + len(bad)) / 2) if labels == "wrong labels" else 0
    good[:swapped], bad[:swapped] = bad[:swapped], good[:swapped]
    start = time.monotonic()
    printed = first_version(args, home, grade, good, defects={"defect": bad})
    seconds = time.monotonic() - start
    listed = [int(n) for n in re.findall(r"(?m)^ +[\d.]+  labelled .*/(\d+)\.\w+$", printed)]
    note = f"taught in {seconds:.0f} s"
    if swapped:
        note = f"{sum(n < swapped for n in listed)} of {2 * swapped} wrong labels among {len(listed)} listed"
    with node(home) as client:
        return {name: {**client.evaluate(*test), "note": note}}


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


def learning(args, home, _, grade, draw):
    """Solar cells: is taught again with the false calls among the other training images, and 10 defects."""
    train, good, bad = product(args.data, "solar")
    first, defects = random.Random(draw).sample(train, GOOD), random.Random(draw).sample(bad, DEFECTS)
    others, bad = [p for p in train if p not in first], [p for p in bad if p not in defects]
    first_version(args, home, grade, first)
    with node(home) as client:
        before = client.evaluate(good, bad)
        called = [p for p, a in zip(others, client.stream(others)[0], strict=True) if a["verdict"] != "PASS"]
    first_version(args, home, grade, first + called, defects={"defect": defects})
    with node(home) as client:
        return {"solar, before learning": before, "solar, after learning": client.evaluate(good, bad)}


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
    file = args.results / ("-".join(map(str, key)) + ".json")
    if not file.exists() and not args.report:
        with tempfile.TemporaryDirectory() as home:
            file.write_text(json.dumps(measure(args, pathlib.Path(home), *key)))
        print(*key, file.read_text(), file=sys.stderr)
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
    print("\n| grade | images a second |\n|---|---|")
    for grade, rate in rates.items():
        print(f"| {grade} | {rate:.1f} |")


def check_bars(rows):
    """Prints each bar and returns whether one was missed."""

    def mean(names, grade, key="auroc"):
        """The mean over the products and their draws; NaN if a product was not measured."""
        return np.mean([np.mean([d[key] for d in rows.get((n, grade), {0: {key: np.nan}}).values()]) for n in names])

    every, few = ([f"{p}, {labels} labels" for p in LABELLED] for labels in ("all", "few"))
    unseen_loss = mean([f"tiles without {k}" for k in KINDS], "fine") - mean(["tiles by kind, no labels"], "fine")
    print("\n| bar | wanted | measured | result |\n|---|---|---|---|")
    missed = False
    for name, value, sign, bar in [
        ("all labels, standard: AUROC", mean(every, "standard"), ">=", 98),
        ("all labels, fine: AUROC", mean(every, "fine"), ">=", 99),
        ("all labels, fine: false calls, %", mean(every, "fine", "called"), "<=", 5),
        ("all labels, fine: escapes, %", mean(every, "fine", "missed"), "<=", 5),
        ("20 good and 10 bad, standard: AUROC", mean(few, "standard"), ">=", 96),
        ("tiles, a kind left out, fine: AUROC minus no labels", unseen_loss, ">=", -2),
        ("four products, 20 good, fine: AUROC", mean(NEW_PRODUCTS, "fine"), ">=", 92.5),
        *((f"{p}, {g}: AUROC minus before", mean([p], g) - BEFORE[g][p], ">=", -1) for g in BEFORE for p in PRODUCTS),
    ]:
        result = "| not measured"
        if not np.isnan(value):
            met = value >= bar if sign == ">=" else value <= bar
            result, missed = f"{value:.2f} | {'met' if met else 'MISSED'}", missed or not met
        print(f"| {name} | {sign} {bar} | {result} |")
    return missed


# Each set has a measure, its names and its grades.
SETS = {
    "labels": (labelled, [f"{p}, all labels" for p in LABELLED], ["standard", "fine"]),
    "few": (labelled, [f"{p}, few labels" for p in LABELLED], ["standard"]),
    "unseen": (unseen, [f"tiles without {kind}" for kind in ["none", *KINDS]], ["fine"]),
    "new": (accuracy, NEW_PRODUCTS, ["fine"]),
    **{p: (accuracy, [p], list(GRADES)) for p in PRODUCTS},
    "wrong": (labelled, [f"{p}, wrong labels" for p in LABELLED], ["standard"]),
    "classes": (classes, ["tiles, classes"], ["standard", "fine"]),
    "learning": (learning, ["learning"], list(GRADES)),
    "boards": (boards, ["boards"], ["fine"]),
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
    parser.add_argument("--grades", nargs="+", choices=GRADES, default=list(GRADES))
    parser.add_argument("--draws", type=int, default=3)
    parser.add_argument("--flag", dest="flags", action="append", default=[], help="of teach: --flag=--align=none")
    parser.add_argument("--report", action="store_true", help="print the kept results and measure nothing")
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    if "fine" in args.grades and not (args.out / "dinov2-small.onnx").exists():
        sys.exit(f"the backbone of grade fine is missing: run make fine MODELS={args.out}")
    args.results = (
        args.out / hashlib.sha256(ASSAYD.read_bytes() + f"{args.data} {args.flags}".encode()).hexdigest()[:12]
    )
    args.results.mkdir(parents=True, exist_ok=True)
    rates, rows = cached(args, speed, *args.grades) if "speed" in args.sets else {}, {}
    jobs = [(SETS[s][0], n, g) for s in args.sets if s in SETS for n in SETS[s][1] for g in SETS[s][2]]
    for draw in range(args.draws):
        for measure, name, grade in (job for job in jobs if job[2] in args.grades):
            for row, figures in cached(args, measure, name, grade, draw).items():
                rows.setdefault((row, grade), {})[draw] = figures
    print_tables(rows, rates)
    sys.exit(int(check_bars(rows)))


if __name__ == "__main__":
    main()
