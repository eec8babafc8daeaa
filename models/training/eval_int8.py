#!/usr/bin/env python3
"""Measure both graphs of taught models through a node, against the build before int8 (`make eval SUITE=taught`).

Each of three draws teaches grade standard from 20 random good training images. A set labelled/NAME is taught in grade
fine from 20 good and 10 bad ones, and a set fine/NAME from the good ones alone. These are compared with their own float
graphs. The exit status is 1 if a product loses more than 0.5 points of image AUROC with either graph, or if more than
1.5 % of all verdicts differ. benchmarks/taught.md explains the table. Needs numpy and Pillow.
"""

import argparse
import hashlib
import json
import pathlib
import random
import sys
import tempfile

import numpy as np
from eval_taught import DEFECTS, GOOD, LABELLED, product, split
from taught_node import ASSAYD, ROOT, node, teach, use_only_graph

DRAWS, MAX_LOSS, REVIEW_AT = 3, 0.5, 0.5
MAX_DIFFERING = 1.5  # percent of all verdicts
# Image AUROC of commit 93439330, mean of the draws.
BEFORE = {"toys": 99.71, "commutator": 90.32, "ballscrew": 74.69, "casting": 85.40, "cookies": 96.50, "solar": 95.81}
SETS = [*BEFORE, *(f"{kind}/{name}" for kind in ("fine", "labelled") for name in LABELLED)]


def images_of(data, name, draw):
    """Returns the good and the bad training images of a draw, and the good and the bad test images."""
    if not name.startswith("labelled/"):
        train, *test = product(data, name.removeprefix("fine/"))
        return random.Random(draw).sample(train, GOOD), [], *test
    good, bad, *test = split(data, name.removeprefix("labelled/"), draw)
    return good[:GOOD], bad[:DEFECTS], *test


def scores(home, images):
    with node(home, ["inference.measure=0s"]) as client:
        answers = client.stream(images)[0]
    if any(a["verdict"] not in ("PASS", "REVIEW") or a["source"] != "model" for a in answers):
        sys.exit(f"the model did not judge every image: {answers}")
    return [max((d["score"] for d in a["defects"]), default=0) for a in answers]


def measure(args, home, name, draw):
    """Returns the scores of the good test images and then the bad ones, for each graph."""
    train, defects, good, bad = images_of(args.data, name, draw)
    if name not in BEFORE:
        flags = ["--grade=fine", "--cycle-time=60s"]
        teach(home, train, flags, {"defect": defects} if defects else None, backbone_dir=args.out)
    else:
        teach(home, train, ["--grade=standard", "--align=none"])
    recipe = home / "recipes/part.yaml"
    recipe.write_text(recipe.read_text().replace("review_at: 0.5", "review_at: 0.1"))  # so that answers hold a score
    out = {}
    for graph, file in {"float": "model.onnx", "int8": "model.int8.onnx"}.items():
        if use_only_graph(home, file):
            out[graph] = scores(home, good + bad)
    return out


def cached(args, name, draw):
    build = hashlib.sha256(ASSAYD.read_bytes() + str(args.data).encode()).hexdigest()[:12]
    file = args.out / build / f"graphs-{name.replace('/', '-')}-{draw}.json"
    if not file.exists():
        print("measuring", name, draw, file=sys.stderr)
        file.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as home:
            file.write_text(json.dumps(measure(args, pathlib.Path(home), name, draw)))
    return json.loads(file.read_text())


def auroc(draws, good):
    """The mean over the draws, in percent. In each draw the first `good` scores are of good images."""
    return 100 * np.mean([(1 + np.sign(np.subtract.outer(s[good:], s[:good]))) / 2 for s in draws])


def print_row(args, name):
    """Prints a product's figures. Returns whether it holds the bar, the verdicts that differ, and all verdicts."""
    good = len(images_of(args.data, name, 0)[2])
    before = BEFORE.get(name)
    draws = [cached(args, name, draw) for draw in range(args.draws)]
    if any("int8" not in d for d in draws):
        sys.exit(f"a model of {name} got no int8 graph")
    exact, rounded = (np.array([d[graph] for d in draws]) for graph in ("float", "int8"))
    after = auroc(exact, good), auroc(rounded, good)
    before = before or after[0]
    differences = np.abs(exact - rounded)
    flips = np.sum((exact >= REVIEW_AT) != (rounded >= REVIEW_AT))
    met = min(after) >= before - MAX_LOSS
    print(
        f"| {name} | {before:.2f} | {after[0]:.2f} | {after[1]:.2f} | {differences.mean():.4f} | "
        f"{differences.max():.4f} | {flips} of {exact.size} | {'met' if met else 'MISSED'} |"
    )
    return met, flips, exact.size


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/eval-taught", help="keeps the scores")
    parser.add_argument("--sets", nargs="+", choices=SETS, default=SETS)
    parser.add_argument("--draws", type=int, default=DRAWS)
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    print("| product | AUROC before | float | int8 | score difference, mean | largest | verdicts that differ | bar |")
    print("|---" * 8 + "|")
    met, flips, verdicts = zip(*[print_row(args, name) for name in args.sets], strict=True)
    differing = 100 * sum(flips) / sum(verdicts)
    print(f"\n{differing:.2f} % of all verdicts differ. The bar is {MAX_DIFFERING} %.")
    sys.exit(int(not all(met) or differing > MAX_DIFFERING))


if __name__ == "__main__":
    main()
