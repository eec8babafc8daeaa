"""Sends 1,000 arrays to the node at argv[1], at 25 a second. It prints each serial and verdict."""

import concurrent.futures
import sys
import time

import assay_camera
import google.protobuf
import numpy as np

print("protobuf", google.protobuf.__version__, file=sys.stderr)
camera = assay_camera.connect(
    sys.argv[1], line="l1", station="s1", camera="c1", recipe="tiny", max_kept=1000, timeout=60
)


def inspect(i: int) -> None:
    sensor = np.random.default_rng(i).integers(0, 60, (80, 80), dtype=np.uint8)
    verdict = camera.inspect(sensor[8:72, 8:72], pixels="Mono8", serial=f"SN-{i}")  # rows with gaps
    sys.stdout.write(f"SN-{i} {verdict.name}\n")


with concurrent.futures.ThreadPoolExecutor(32) as pool:
    for i in range(1000):
        pool.submit(inspect, i)
        time.sleep(0.04)
sys.exit(min(camera.close(300), 1))
