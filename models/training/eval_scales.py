#!/usr/bin/env python3
"""Measure whether a taught model would gain from looking at two scales (`make eval SUITE=scales`).

Each product is taught twice in the grade fine, from the same 20 good images, at the sizes 256 and 512. The two models
judge the test images through a node, and their scores are joined afterwards. benchmarks/taught.md has the result.
"""

import argparse
import collections
import hashlib
import pathlib
import random
import sys

import numpy as np
from eval_products import GOOD, escapes_at_share, judge, product, teach_product
from eval_taught import cached
from taught_node import ASSAYD, ROOT, node

PRODUCTS = ["cookies", "ballscrew", "commutator", "toys", "capsule", "screw", "fryum"]
COARSE, FINER = 256, 512  # px
MAX_ESCAPE_RATIO = 0.9
MAX_AUROC_LOSS = 3  # points


def scores(args, home, name, size, draw):
    """Teaches a product at one size, and returns the scores of its good and its bad test images."""
    train, good, bad = product(args.data, name)
    teach_product(args, home, "fine", random.Random(draw).sample(train, GOOD), f"--size={size}", "--cycle-time=60s")
    with node(home) as client:
        return {"good": judge(client, good)["scores"], "bad": judge(client, bad)["scores"]}


def joined(coarse, finer):
    """Returns the scores that the geometric mean of two models' distances would get.

    A score is distance / (distance + threshold), so its odds are the distance in units of the threshold.
    """
    coarse, finer = np.array(coarse), np.array(finer)
    for_defect, against = np.sqrt(coarse * finer), np.sqrt((1 - coarse) * (1 - finer))
    return for_defect / (for_defect + against)


def auroc(good, bad):
    return 100 * np.mean((1 + np.sign(np.subtract.outer(bad, good))) / 2)


def report(results):
    """Prints the table. results has a list with each draw's scores, by model and then by product."""
    print(f"\n| product | draws | {' | '.join(results)} |\n" + "|---" * (len(results) + 2) + "|")
    aurocs, escaped = collections.defaultdict(dict), collections.Counter()
    bad_images = sum(len(d["bad"]) for draws in results["joined"].values() for d in draws)
    for name in results["joined"]:
        cells = []
        for model, products in results.items():
            draws = products[name]
            aurocs[model][name] = np.mean([auroc(**d) for d in draws])
            escaped[model] += sum(escapes_at_share(**d) * len(d["bad"]) for d in draws)
            cells.append(f"{aurocs[model][name]:.1f}; {np.mean([escapes_at_share(**d) for d in draws]):.1f}")
        print(f"| {name} | {len(draws)} | {' | '.join(cells)} |")
    pooled = [f"{np.mean(list(aurocs[m].values())):.1f}; {escaped[m] / bad_images:.1f}" for m in results]
    print(f"| all | | {' | '.join(pooled)} |\n\nCells are AUROC, and escapes in % at 10 % false calls.")
    ratio = escaped["joined"] / escaped[f"{COARSE} px"]
    loss = max(aurocs[f"{COARSE} px"][name] - value for name, value in aurocs["joined"].items())
    print(f"Joined, the escapes are {ratio:.2f} times those at {COARSE} px (bar {MAX_ESCAPE_RATIO}).")
    print(f"The largest loss of AUROC is {loss:.1f} points (bar {MAX_AUROC_LOSS}).", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument(
        "--out",
        type=pathlib.Path,
        default=ROOT / "build/eval-taught",
        help="folder with dinov2-small.onnx; results are kept there for each build, so a run can resume",
    )
    parser.add_argument("--draws", type=int, default=3)
    parser.add_argument("--report", action="store_true", help="print the kept results and measure nothing")
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    args.flags = []
    args.results = args.out / hashlib.sha256(ASSAYD.read_bytes() + str(args.data).encode()).hexdigest()[:12]
    args.results.mkdir(parents=True, exist_ok=True)
    results = {model: collections.defaultdict(list) for model in (f"{COARSE} px", f"{FINER} px", "joined")}
    for draw in range(args.draws):
        for name in PRODUCTS:
            coarse, finer = (cached(args, scores, name, size, draw) for size in (COARSE, FINER))
            if coarse and finer:
                both = {label: joined(coarse[label], finer[label]) for label in coarse}
                for products, of_model in zip(results.values(), (coarse, finer, both), strict=True):
                    products[name].append(of_model)
    if not results["joined"]:
        sys.exit("no results are kept for this build: run without --report")
    report(results)


if __name__ == "__main__":
    main()
