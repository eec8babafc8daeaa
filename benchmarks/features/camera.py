"""camera.py ADDRESS FILE PIXELS sends the array in FILE once for each line of input, and prints each verdict."""

import json
import sys

import assay_camera
import numpy as np

address, file, pixels = sys.argv[1:]
image = np.load(file)
with assay_camera.connect(address, line="l", station=pixels, camera="c", recipe="pass", timeout=600) as camera:
    for number, _ in enumerate(sys.stdin):
        image.flat[0] = number
        verdict = camera.inspect(image, pixels=pixels, budget=600)
        print(json.dumps([verdict.result_id, verdict.name, verdict.detail]), flush=True)
