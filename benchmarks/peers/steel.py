"""What every server beside ours does with a request: a JPEG in, the number of its class out, by the classifier that
ships.

The settings come from the environment, so that a sweep can try some: WORKERS processes, batches of up to BATCH images
that wait for WAIT_MS. SCALED=1 decodes JPEGs at a quarter of their size, as ours does.
"""

import os

import cv2
import numpy as np
import onnxruntime

PORT = int(os.environ["PORT"])
WORKERS, BATCH, WAIT_MS = (
    int(os.environ.get(name, default)) for name, default in (("WORKERS", 2), ("BATCH", 1), ("WAIT_MS", 1))
)
SIDE = 128
IMREAD_FLAG = cv2.IMREAD_REDUCED_GRAYSCALE_4 if os.environ.get("SCALED") else cv2.IMREAD_GRAYSCALE

cv2.setNumThreads(1)


def session():
    """The network on one thread: there is a process for each core."""
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    return onnxruntime.InferenceSession(os.environ["MODEL"], options, providers=["CPUExecutionProvider"])


def decode(jpeg):
    """The image as the network takes it, uint8 [1,128,128]."""
    grey = cv2.imdecode(np.frombuffer(jpeg, np.uint8), IMREAD_FLAG)
    return cv2.resize(grey, (SIDE, SIDE), interpolation=cv2.INTER_LINEAR)[None]


def classify(network, images):
    """The number of each image's class."""
    return network.run(["scores"], {"image": np.stack(images)})[0].argmax(1).tolist()
