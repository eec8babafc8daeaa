#!/usr/bin/env python3
"""Measure whether training a backbone on a plant's labels beats today's learner (ADR 0127).

    pip install torch timm onnxruntime opencv-python-headless scipy
    make build && make fine MODELS=build/finetune
    models/training/finetune/experiment.py --tiles MAGNETIC_TILES --cells ELPV/src/elpv_dataset/data

The experiment takes over an hour of one core, and downloads two checkpoints from Hugging Face. Each run's scores are
kept in --out, so the same command resumes, or prints the tables again. Delete them after changing a method.
"""

import argparse
import functools
import json
import os
import pathlib
import random
import sys
import tempfile
import time

import cv2
import draws
import methods
import onnxruntime
import table
import today
import torch
from backbone import Backbone, read_frame, read_image

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent))
import taught_node  # noqa: E402

METHODS = ["today", "assayd", "lora", "resnet"]
TIMED_FRAMES = 5


def cpu_seconds():
    """Returns the CPU time of this process and of its finished children."""
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


@functools.cache
def frozen_backbone(grid):
    with torch.random.fork_rng():  # a resumed run must draw the same random numbers
        backbone = Backbone(grid)
    backbone.merge()
    return backbone


def frozen_features(sample, grid):
    return frozen_backbone(grid)(read_image(sample, grid)[None])[0]


cached_features = functools.cache(frozen_features)


def teach_with_assayd(args, train):
    """Runs the real learner, and returns a function that scores a sample with the model's float graph."""
    good = [s.path for s in train if not s.bad]
    bad = [s for s in train if s.bad]
    boxes = []
    for sample in bad:
        height, width, _ = cv2.imread(str(sample.path)).shape
        boxes.append([[x1 * width, y1 * height, x2 * width, y2 * height] for x1, y1, x2, y2 in sample.boxes])
    flags = ["--grade=fine", "--align=none", f"--set=models.dir={args.out}", "--set=inference.threads=1"]
    serials = {s.path: pathlib.Path(s.part).stem for s in train}
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    with tempfile.TemporaryDirectory() as name:
        home = pathlib.Path(name)
        defects = {"defect": [s.path for s in bad]}
        printed = taught_node.teach(home, good, flags, defects, boxes if any(boxes) else None, args.assayd, serials)
        print(printed, file=sys.stderr)
        session = onnxruntime.InferenceSession(home / "models/part/1/model.onnx", options)
    size = session.get_inputs()[0].shape[2:]
    return lambda sample: session.run(["pred_score"], {"frame": read_frame(sample, *size)[None].numpy()})[0]


def run(args, method, train, test, grid):
    """Returns a method's scores by file name, and its times. The training time excludes the cached frozen features."""
    if method in ("today", "lora"):
        features = torch.stack([cached_features(s, grid) for s in train])
    start = cpu_seconds()
    if method == "assayd":
        model = teach_with_assayd(args, train)
    elif method == "today":
        model = today.Learner(train, features, grid).fit()
    elif method == "lora":
        model = methods.train_lora(today.Learner(train, features, grid))
    else:
        model = methods.train_resnet(train, grid)
    training_s = cpu_seconds() - start

    @torch.no_grad()
    def score(sample, extract):
        if method == "assayd":
            return model(sample).item()
        return model(extract(sample, grid) if method == "today" else read_image(sample, grid)[None]).item()

    scores = {s.path.name: score(s, cached_features) for s in test}
    assert len(scores) == len(test), "two images have the same name"
    start = cpu_seconds()
    for sample in test[:TIMED_FRAMES]:
        score(sample, frozen_features)
    return {"scores": scores, "training_s": training_s, "frame_ms": 1000 * (cpu_seconds() - start) / TIMED_FRAMES}


def run_draw(args, product, samples, number):
    train, test = draws.split(samples, product, number)
    runs = {}
    for method in METHODS:
        file = args.out / f"{product}-{number + 1}-{method}.json"
        if method not in args.only or (method == "assayd" and number >= args.checked_draws):
            continue
        if not file.exists():
            random.seed(number)
            torch.manual_seed(number)
            file.write_text(json.dumps(run(args, method, train, test, draws.GRIDS[product])))
            print(f"Wrote {file} after {cpu_seconds():.0f} CPU s.", file=sys.stderr)
        runs[method] = json.loads(file.read_text())
    return table.Draw(product, number, train, test, runs)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tiles", type=pathlib.Path, required=True, help="folder of the tiles, with tiles.csv")
    parser.add_argument("--cells", type=pathlib.Path, required=True, help="folder of ELPV, with labels.csv")
    parser.add_argument("--out", type=pathlib.Path, default=taught_node.ROOT / "build/finetune", help="for the scores")
    parser.add_argument("--assayd", type=pathlib.Path, default=taught_node.ASSAYD, help="the real learner")
    parser.add_argument("--checked-draws", type=int, default=1, help="draws in which assayd runs too (default: 1)")
    parser.add_argument("--only", nargs="+", choices=METHODS, default=METHODS, help="run these, and print no tables")
    args = parser.parse_args()
    needed = [args.tiles / "tiles.csv", args.cells / "labels.csv"]
    if args.checked_draws:
        needed += [args.assayd, args.out / "dinov2-small.onnx"]
    for file in needed:
        if not file.exists():
            sys.exit(f"{file} does not exist: --help says what the experiment needs")
    args.out.mkdir(parents=True, exist_ok=True)
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    cv2.setNumThreads(1)
    products = {"tiles": draws.read_tiles(args.tiles), "cells": draws.read_cells(args.cells)}
    results = [run_draw(args, p, samples, n) for p, samples in products.items() for n in range(draws.DRAWS)]
    if args.only == METHODS:
        table.report(results)


if __name__ == "__main__":
    main()
