#!/usr/bin/env python3
"""Measure taught models through a node: accuracy and images a second, before and after learning (`make eval-taught`).

Each draw teaches from 20 random good training images. "baseline" has the settings from before there were grades.
The exit status is 1 if a bar is missed. docs/teach.md explains the tables. Needs numpy and Pillow.
"""

import argparse
import contextlib
import hashlib
import json
import pathlib
import random
import sys
import tempfile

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
BOARD_SIDE = 640  # px


def product(data, name):
    """Returns the good training images, the good test images and the bad ones."""
    if name != "tiles":
        folder = data / "teach" / {"solar": "solar_mono"}.get(name, name)
        return [sorted((folder / part).iterdir()) for part in ("train/good", "test/good", "test/defect")]
    folder = data / "magnetic_tile"
    train, test = (
        sorted(folder / line for line in (folder / f).read_text().split()) for f in ("train.txt", "test.txt")
    )
    return train, [p for p in test if "MT_Free" in p.parts], [p for p in test if "MT_Free" not in p.parts]


def first_version(args, home, grade, good, *flags):
    """Teaches a model and returns the program that is to serve it."""
    if grade == "baseline" and args.baseline:
        teach(home, good, [], assayd=args.baseline)
        return args.baseline
    teach(home, good, [*GRADES[grade], f"--set=models.dir={args.out}", *flags])
    return ASSAYD


def accuracy(args, home, name, grade, draw):
    train, good, bad = product(args.data, name)
    with node(home, first_version(args, home, grade, random.Random(draw).sample(train, GOOD))) as client:
        return {name: client.evaluate(good, bad)}


def learning(args, home, _, grade, draw):
    """Solar cells: learns the false calls among the other training images and, in grade fine, 10 defects."""
    train, good, bad = product(args.data, "solar")
    first, defects = random.Random(draw).sample(train, GOOD), random.Random(draw).sample(bad, DEFECTS)
    others, bad = [p for p in train if p not in first], [p for p in bad if p not in defects]
    assayd = first_version(args, home, grade, first)
    with node(home, assayd) as client:
        before = client.evaluate(good, bad)
        called = [p for p, a in zip(others, client.stream(others)[0], strict=True) if a["verdict"] != "PASS"]
    boxes = [(p, [[0, 0, 300, 300]]) for p in defects if grade == "fine"]  # the set has no boxes
    if called or boxes:
        teach(
            home,
            called,
            ["--add", *(GRADES[grade][1:] if grade == "baseline" and not args.baseline else [])],
            boxes,
            assayd,
        )
    with node(home, assayd) as client:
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
    first_version(args, home, grade, [pathlib.Path(f"{s}_temp.png") for s in stems[:GOOD]], "--size=448")
    with node(home) as client:
        before = missed_boxes(client, layers[DEFECTS:])
    teach(home, [], ["--add"], layers[:DEFECTS])
    with node(home) as client:
        return {"boards, before learning": before, "boards, after learning": missed_boxes(client, layers[DEFECTS:])}


def speed(args, home, *grades):
    """Images a second: the median of 5 rounds in which the grades take turns, so that other load slows all alike."""
    train, good, _ = product(args.data, "solar")
    clients, rates = {}, {grade: [] for grade in grades}
    with contextlib.ExitStack() as stack:
        for grade in grades:
            clients[grade] = stack.enter_context(
                node(home / grade, first_version(args, home / grade, grade, train[:GOOD]))
            )
        for start in range(0, 100, 20):
            for grade, client in clients.items():
                rates[grade].append(20 / client.stream(good[start : start + 20])[1])
    return {grade: np.median(of) for grade, of in rates.items()}


def cached(args, measure, *key):
    file = args.results / ("-".join(map(str, key)) + ".json")
    if not file.exists() and not args.report:
        print("measuring", *key, file=sys.stderr)
        with tempfile.TemporaryDirectory() as home:
            file.write_text(json.dumps(measure(args, pathlib.Path(home), *key)))
    return json.loads(file.read_text()) if file.exists() else {}


def print_tables(rows, rates):
    print("| set | grade | draws | first draw tests | image AUROC | false calls, % | missed, % |\n" + "|---" * 7 + "|")
    for (name, grade), by_draw in rows.items():
        draws = list(by_draw.values())
        means = [
            f"{np.mean([d[k] for d in draws]):.1f}" if k in draws[0] else "" for k in ("auroc", "called", "missed")
        ]
        print(f"| {name} | {grade} | {len(draws)} | {draws[0]['n']} | " + " | ".join(means) + " |")
    print("\n| grade | images a second |\n|---|---|")
    for grade, rate in rates.items():
        print(f"| {grade} | {rate:.1f} |")


def check_bars(rows, rates):
    """Prints each bar and returns whether one was missed."""

    def of(name, grade, key="auroc"):
        return [d[key] for d in rows.get((name, grade), {}).values()]

    def gain(name, grade):
        new, old = rows.get((name, grade), {}), rows.get((name, "baseline"), {})
        return [new[draw]["auroc"] - old[draw]["auroc"] for draw in new if draw in old]

    def ratio(a, b):
        return [rates[a] / rates[b]] if a in rates and b in rates else []

    print("\n| bar | wanted | measured | result |\n|---|---|---|---|")
    missed = False
    for name, values, sign, bar in [
        ("standard: speed over baseline", ratio("standard", "baseline"), ">=", 2.2),
        *((f"standard: {p}, AUROC minus baseline", gain(p, "standard"), ">=", -0.5) for p in PRODUCTS),
        ("fine: time over baseline", ratio("baseline", "fine"), "<=", 3),
        ("fine: toys, AUROC", of("toys", "fine"), ">=", 99.5),
        ("fine: tiles, AUROC", of("tiles", "fine"), ">=", 91),
        ("fine: solar, AUROC minus baseline", gain("solar", "fine"), ">=", -0.7),
        ("fine: solar after learning, AUROC", of("solar, after learning", "fine"), ">=", 97),
        ("fine: boards after learning, % missed", of("boards, after learning", "fine", "missed"), "<=", 15),
    ]:
        result = "| not measured"
        if values:
            met = np.mean(values) >= bar if sign == ">=" else np.mean(values) <= bar
            result, missed = f"{np.mean(values):.2f} | {'met' if met else 'MISSED'}", missed or not met
        print(f"| {name} | {sign} {bar} | {result} |")
    return missed


def main():
    measures = {**dict.fromkeys(PRODUCTS, accuracy), "learning": learning, "boards": boards}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument(
        "--out",
        type=pathlib.Path,
        default=ROOT / "build/eval-taught",
        help="folder with dinov2-small.onnx; results are kept there for each build, so a run can resume",
    )
    parser.add_argument("--sets", nargs="+", choices=[*measures, "speed"], default=[*measures, "speed"])
    parser.add_argument("--grades", nargs="+", choices=GRADES, default=list(GRADES))
    parser.add_argument("--draws", type=int, default=3)
    parser.add_argument("--baseline", type=pathlib.Path, help="an older assayd to use as the baseline")
    parser.add_argument("--report", action="store_true", help="print the kept results and measure nothing")
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    if "fine" in args.grades and not (args.out / "dinov2-small.onnx").exists():
        sys.exit(f"the backbone of grade fine is missing: run make fine MODELS={args.out}")
    args.results = (
        args.out / hashlib.sha256(ASSAYD.read_bytes() + f"{args.data} {args.baseline}".encode()).hexdigest()[:12]
    )
    args.results.mkdir(parents=True, exist_ok=True)
    rates, rows = cached(args, speed, *args.grades) if "speed" in args.sets else {}, {}
    jobs = [(s, g) for s in args.sets if s in measures for g in args.grades if s != "boards" or g == "fine"]
    for draw in range(args.draws):
        for name, grade in jobs:
            for row, figures in cached(args, measures[name], name, grade, draw).items():
                rows.setdefault((row, grade), {})[draw] = figures
    print_tables(rows, rates)
    sys.exit(int(check_bars(rows, rates)))


if __name__ == "__main__":
    main()
