#!/usr/bin/env python3
"""Measure a line's latency with and without training on its node: taught_latency.py FOLDER-OF-100-GOOD-IMAGES

Rounds alternate, so that other load slows both alike. Needs bin/, numpy and Pillow.
"""

import json
import pathlib
import subprocess
import sys
import tempfile
import time

import numpy as np
from taught_node import ROOT, node, run, teach

ROUNDS, FRAMES, RATE = 5, 25, 8


def measure(client, images):
    out = run(
        ROOT / "bin/assay", "--addr", client.grpc, "stream", "--json", "-r", "part", f"--rate={RATE}", *images[:FRAMES]
    )
    summary = json.loads(out.splitlines()[-1])["summary"]
    return summary["p50_ms"], summary["max_ms"]


def measure_during_training(client, images):
    command = [ROOT / "bin/assay", "--addr", client.grpc, "teach", "--name=other", "--size=640", *images]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as teaching:
        time.sleep(2)  # for the upload
        figures = measure(client, images)
        if teaching.poll() is not None:
            sys.exit("training ended before the measurement: give more images")
        teaching.terminate()  # which aborts the training
    time.sleep(0.5)
    return figures


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    images = sorted(pathlib.Path(sys.argv[1]).iterdir())
    with tempfile.TemporaryDirectory() as home:
        teach(pathlib.Path(home), images[:20], ["--grade=standard"])
        with node(pathlib.Path(home)) as client:
            rounds = np.array(
                [[measure(client, images), measure_during_training(client, images)] for _ in range(ROUNDS)]
            )
    print("| node | frames | median of the rounds' medians, ms | slowest, ms |\n|---|---|---|---|")
    for i, name in enumerate(["only inspecting", "also training"]):
        print(f"| {name} | {ROUNDS * FRAMES} | {np.median(rounds[:, i, 0]):.0f} | {rounds[:, i, 1].max():.0f} |")


if __name__ == "__main__":
    main()
