#!/usr/bin/env python3
"""Compare the grade multiscale with the grade fine, through a node (`make eval SUITE=scales`).

Each product is taught in both grades from the same images. The exit status is 1 if a bar is missed.
benchmarks/taught.md has the result.
"""

import argparse
import collections
import contextlib
import hashlib
import pathlib
import random
import re
import shutil
import sys

import numpy as np
from eval_products import GOOD, escapes_at_share, judge, product, teach_product
from eval_taught import added, cached
from taught_node import ASSAYD, ROOT, node

PRODUCTS = ["cookies", "ballscrew", "commutator", "toys", "capsule", "screw", "fryum"]
WITH_BAD_PARTS = ["commutator", "ballscrew"]
GRADES = ["fine", "multiscale"]
MAX_ESCAPE_RATIO = 0.9
MAX_AUROC_LOSS = 3  # points
MAX_COST_RATIOS = {"CPU time for a frame, ms": 7, "memory for each further product, MB": 4}


def scores(args, home, name, grade, draw):
    """Teaches a product, and returns the scores of its good and its bad test images."""
    train, good, bad = product(args.data, name)
    taught = teach_product(args, home, grade, random.Random(draw).sample(train, GOOD))
    with node(home) as client:
        return {**taught, "good": judge(client, good)["scores"], "bad": judge(client, bad)["scores"]}


def costs(args, home):
    """Returns the figures of MAX_COST_RATIOS for each grade. The grades take turns, so that other load slows both."""
    train, good, _ = product(args.data, "capsule")
    further = 4
    figures = {grade: {} for grade in GRADES}
    cpu_ms = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        clients = {}
        for grade in GRADES:
            teach_product(args, home / grade, grade, train[:GOOD])
            clients[grade] = stack.enter_context(node(home / grade))
        for _ in range(5):
            for grade, client in clients.items():
                before = client.metric("process_cpu_seconds_total")
                client.stream(good[:10])
                cpu_ms[grade].append(100 * (client.metric("process_cpu_seconds_total") - before))
    for grade in GRADES:
        resident = [resident_megabytes(home / grade, count, good[:2]) for count in (2, 2 + further)]
        values = [np.median(cpu_ms[grade]), (resident[1] - resident[0]) / further]
        figures[grade] = dict(zip(MAX_COST_RATIOS, values, strict=True))
    return figures


def resident_megabytes(home, count, images):
    """Returns the memory of a node that has inspected images with each of `count` copies of a product."""
    names = ["part", *(f"copy-{n}" for n in range(1, count))]
    recipe = (home / "recipes/part.yaml").read_text()
    for name in names[1:]:
        version = shutil.copytree(home / "models/part/1", home / "models" / name / "1", dirs_exist_ok=True)
        # A comment makes the version differ from the others, so that the node cannot keep a single copy of all.
        (version / "model.yaml").write_text((version / "model.yaml").read_text() + f"# {name}\n")
        (home / f"recipes/{name}.yaml").write_text(re.sub(r"(?m)^(name|model): part$", rf"\1: {name}", recipe))
    with node(home, recipes=count) as client:
        for name in names:
            client.stream(images, recipe=name)
        return client.metric("process_resident_memory_bytes") / 1e6


def auroc(good, bad):
    return 100 * np.mean((1 + np.sign(np.subtract.outer(bad, good))) / 2)


def compare_escapes(args):
    """Prints the table of the products that are taught from good parts, and returns whether its bars are met."""
    results = {grade: collections.defaultdict(list) for grade in GRADES}
    for draw in range(args.draws):
        for name in PRODUCTS:
            measured = [cached(args, scores, name, grade, draw) for grade in GRADES]
            if all(measured):
                for grade, of_grade in zip(GRADES, measured, strict=True):
                    results[grade][name].append(of_grade)
    if not results["fine"]:
        sys.exit("no results are kept for this build: run without --report")
    print(f"\n| product | draws | {' | '.join(GRADES)} |\n|---|---|---|---|")
    aurocs, counts = collections.defaultdict(dict), collections.defaultdict(collections.Counter)
    for name in results["fine"]:
        cells = []
        for grade, products in results.items():
            draws = products[name]
            aurocs[grade][name] = np.mean([auroc(d["good"], d["bad"]) for d in draws])
            for d in draws:
                good, bad = np.array(d["good"]), np.array(d["bad"])
                counts[grade].update(good=len(good), bad=len(bad), escaped=escapes_at_share(good, bad) * len(bad))
                counts[grade].update(flagged=100 * sum(good >= 0.5), missed=100 * sum(bad < 0.5))
            escapes = np.mean([escapes_at_share(d["good"], d["bad"]) for d in draws])
            cells.append(f"{aurocs[grade][name]:.1f}; {escapes:.1f}")
        print(f"| {name} | {len(draws)} | {' | '.join(cells)} |")
    pooled = [f"{np.mean(list(aurocs[g].values())):.1f}; {c['escaped'] / c['bad']:.1f}" for g, c in counts.items()]
    print(f"| all | | {' | '.join(pooled)} |\n\nCells are AUROC, and escapes in % at 10 % false calls.")
    for grade, c in counts.items():
        false_calls, escapes = c["flagged"] / c["good"], c["missed"] / c["bad"]
        print(f"At its own threshold, {grade} has {false_calls:.1f} % false calls and {escapes:.1f} % escapes.")
    ratio = counts["multiscale"]["escaped"] / counts["fine"]["escaped"]
    loss = max(aurocs["fine"][name] - value for name, value in aurocs["multiscale"].items())
    print(f"The grade multiscale has {ratio:.2f} times the escapes (bar {MAX_ESCAPE_RATIO}).")
    print(f"The largest loss of AUROC is {loss:.1f} points (bar {MAX_AUROC_LOSS}).", flush=True)
    return ratio <= MAX_ESCAPE_RATIO and loss <= MAX_AUROC_LOSS


def compare_with_bad_parts(args):
    """Prints one draw of each product that is also taught from bad parts. These figures have no bar."""
    print("\n| taught from | grade | AUROC | false calls, % | escapes, % |\n|---|---|---|---|---|")
    for name in WITH_BAD_PARTS:
        for grade in GRADES:
            for row, f in cached(args, added, f"{name}, 20 good and 10 bad", grade, 0).items():
                print(f"| {row} | {grade} | {f['auroc']:.1f} | {f['called']:.1f} | {f['missed']:.1f} |", flush=True)
    return True


def compare_costs(args):
    """Prints what each grade costs, and returns whether the bars are met."""
    figures = cached(args, costs)
    print(f"\n| | {' | '.join(GRADES)} | ratio | bar |\n|---|---|---|---|---|")
    is_met = True
    for name, bar in MAX_COST_RATIOS.items() if figures else ():
        fine, multiscale = (figures[grade][name] for grade in GRADES)
        print(f"| {name} | {fine:.0f} | {multiscale:.0f} | {multiscale / fine:.1f} | {bar} |", flush=True)
        is_met &= multiscale / fine <= bar
    return is_met


SETS = {"good": compare_escapes, "bad": compare_with_bad_parts, "costs": compare_costs}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument(
        "--out",
        type=pathlib.Path,
        default=ROOT / "build/eval-taught",
        help="folder with dinov2-small.onnx; results are kept there for each build, so a run can resume",
    )
    parser.add_argument("--sets", nargs="+", choices=SETS, default=list(SETS))
    parser.add_argument("--draws", type=int, default=3)
    parser.add_argument("--report", action="store_true", help="print the kept results and measure nothing")
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    args.flags = []
    args.results = args.out / hashlib.sha256(ASSAYD.read_bytes() + str(args.data).encode()).hexdigest()[:12]
    args.results.mkdir(parents=True, exist_ok=True)
    are_met = [SETS[name](args) for name in args.sets]
    sys.exit(int(not all(are_met)))


if __name__ == "__main__":
    main()
