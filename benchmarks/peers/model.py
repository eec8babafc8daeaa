"""What mosec does with a request: an image in, the model's candidates out.

An answer is a flat list with six numbers for each candidate: class, score, x1, y1, x2, y2.

SPEC describes the model and its frames (peerSpec in ../peer_workloads.go). The other variables are what a trial varies:
WORKERS processes with THREADS threads each, and batches of up to BATCH images that wait for WAIT_MS.
RUNTIME=openvino runs the model in OpenVINO, which computes in bfloat16 wherever the processor has that.
PROVIDER=cuda runs it in ONNX Runtime's CUDA provider.
SHORTCUT replaces the model's area filter by a much cheaper approximation, which moves the scores a little.
"""

import json
import os
import sys
from collections.abc import Callable
from types import SimpleNamespace

import cv2
import numpy as np
import onnxruntime

WORKERS = int(os.environ.get("WORKERS", 1))
THREADS = int(os.environ.get("THREADS", 1))
BATCH = int(os.environ.get("BATCH", 1))
WAIT_MS = int(os.environ.get("WAIT_MS", 1))
SHORTCUT = "SHORTCUT" in os.environ
SPEC = SimpleNamespace(**json.loads(os.environ["SPEC"]))

FILTERS = {"area": cv2.INTER_AREA, "linear": cv2.INTER_LINEAR}

cv2.setNumThreads(THREADS)


def resized_size():
    """The width and height of a frame within the input."""
    if not SPEC.letterbox:
        return SPEC.width, SPEC.height
    ratio = min(SPEC.width / SPEC.frame_width, SPEC.height / SPEC.frame_height)
    return round(SPEC.frame_width * ratio), round(SPEC.frame_height * ratio)


WIDTH, HEIGHT = resized_size()


def imread_flag():
    """Scaled decoding, as small as the input allows. A grey JPEG stays grey."""
    kind = "GRAYSCALE" if SPEC.frame_grey else "COLOR"
    for scale in (8, 4, 2):
        if SPEC.frame_width >= scale * WIDTH and SPEC.frame_height >= scale * HEIGHT:
            return getattr(cv2, f"IMREAD_REDUCED_{kind}_{scale}")
    return getattr(cv2, f"IMREAD_{kind}")


IMREAD_FLAG = imread_flag() | cv2.IMREAD_IGNORE_ORIENTATION


def decode(body):
    """A request's image at its size within the input: uint8, [H,W] or [H,W,3] in BGR."""
    image = np.frombuffer(body, np.uint8)
    if SPEC.decoder == "ssd":  # the benchmarks' own networks get raw RGB frames of their input's size
        return image.reshape(HEIGHT, WIDTH, 3)
    if SPEC.frame_raw:
        image = image.reshape(SPEC.frame_height, SPEC.frame_width)
    else:
        image = cv2.imdecode(image, IMREAD_FLAG)
    if SHORTCUT:
        image = cv2.resize(halve(image), (2 * WIDTH, 2 * HEIGHT), interpolation=cv2.INTER_LINEAR)
        return halve(image)
    return cv2.resize(image, (WIDTH, HEIGHT), interpolation=FILTERS[SPEC.interpolation])


def halve(image):
    """The only case of INTER_AREA for which OpenCV has vector code."""
    return cv2.resize(image, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)


Run = Callable[[list[str], np.ndarray], list[np.ndarray]]


def open_onnxruntime(model: str) -> Run:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = THREADS
    options.inter_op_num_threads = 1
    provider = ("CPUExecutionProvider", {})
    if os.environ.get("PROVIDER") == "cuda":
        # All else is the provider's default, which includes TF32.
        choices = {"cudnn_conv_algo_search": "HEURISTIC"}
        provider = ("CUDAExecutionProvider", choices)
    session = onnxruntime.InferenceSession(model, options, providers=[provider])
    if provider[0] not in session.get_providers():
        raise RuntimeError(f"{provider[0]} does not load, and ONNX Runtime would use the CPU")
    return lambda outputs, tensor: session.run(outputs, {SPEC.input: tensor})


def open_openvino(model: str) -> Run:
    """The batch is fixed, because a dynamic input is slower. Pinning would put all workers on the first core."""
    sys.modules["openvino.tools.ovc"] = None  # The package would otherwise load its converter, which has telemetry.
    import openvino

    core = openvino.Core()
    graph = core.read_model(model)
    graph.reshape({SPEC.input: list(input_shape())})
    options = {"INFERENCE_NUM_THREADS": THREADS, "ENABLE_CPU_PINNING": False}
    request = core.compile_model(graph, "CPU", options).create_infer_request()

    def run(outputs: list[str], tensor: np.ndarray) -> list[np.ndarray]:
        results = request.infer([tensor], share_inputs=True, share_outputs=True)
        return [results[name] for name in outputs]

    return run


def input_shape(batch: int = BATCH) -> tuple[int, ...]:
    channels = 1 if SPEC.color == "gray" else 3
    size = (SPEC.height, SPEC.width)
    return (batch, *size, channels) if SPEC.layout == "NHWC" else (batch, channels, *size)


class Network:
    """A session with an input tensor that is allocated, and padded, once."""

    def __init__(self, batch: int = BATCH):
        open_session = open_openvino if os.environ.get("RUNTIME") == "openvino" else open_onnxruntime
        self.run = open_session(os.environ["MODEL"])
        self.tensor = np.full(input_shape(batch), SPEC.pad, SPEC.type)
        planes = self.tensor.transpose(0, 3, 1, 2) if SPEC.layout == "NHWC" else self.tensor
        self.planes = planes[:, :, :HEIGHT, :WIDTH]
        self.candidates = YOLOX() if SPEC.decoder == "yolox" else yolov8 if SPEC.decoder == "yolov8" else best_score

    def predict(self, images):
        """The answer for each image that decode returned."""
        if SPEC.decoder == "ssd":
            scores, boxes = self.run(["scores", "boxes"], np.stack(images))
            return [cells(*outputs) for outputs in zip(scores, boxes)]
        for slot, image in zip(self.planes, images):
            if image.ndim == 2:
                slot[:] = image
                continue
            for plane, values in zip(slot[::-1] if SPEC.color == "rgb" else slot, cv2.split(image)):
                plane[:] = values
        batch = self.tensor[: len(images)]
        if SPEC.scale != 1:
            batch *= SPEC.scale
        (outputs,) = self.run([SPEC.output], batch)
        return [self.candidates(output) for output in outputs]


def best_score(scores):
    """A classifier's best class, or an anomaly score, if it reaches the threshold."""
    scores = scores.reshape(-1)
    best = int(scores.argmax())
    score = float(scores[best])
    return [best, score, 0, 0, SPEC.frame_width, SPEC.frame_height] if score >= SPEC.report_at else []


def cells(scores, boxes):
    """The cells of a network of ../models that reach the threshold. Cells do not overlap, so none is suppressed."""
    rows, classes = np.nonzero(scores >= SPEC.report_at)
    corners = boxes[rows].clip(0, 1) * (WIDTH, HEIGHT, WIDTH, HEIGHT)
    return np.column_stack([classes, scores[rows, classes], corners]).ravel().tolist()


def yolov8(output: np.ndarray) -> list[float]:
    """Decodes only the columns that reach the threshold, for a frame of the input's size."""
    classes, columns = np.nonzero(output[4:] >= SPEC.report_at)
    if not len(columns):
        return []
    scores = output[4 + classes, columns]
    size = output[2:4, columns].T
    corner = output[:2, columns].T - size / 2
    kept = cv2.dnn.NMSBoxesBatched(np.hstack([corner, size]), scores, classes.astype(np.int32), 0, SPEC.iou)
    frame = (SPEC.frame_width, SPEC.frame_height)
    answer = np.column_stack([classes, scores, corner.clip(0, frame), (corner + size).clip(0, frame)])
    return answer[kept].ravel().tolist()


class YOLOX:
    """Decodes only the rows that reach the threshold, and suppresses within each class."""

    def __init__(self):
        cells = [(x, y, s) for s in SPEC.strides for y in range(SPEC.height // s) for x in range(SPEC.width // s)]
        self.cells = np.array(cells, np.float32)
        self.frame = np.array([SPEC.frame_width, SPEC.frame_height], np.float32)
        self.to_frame = self.frame / (WIDTH, HEIGHT)

    def __call__(self, output):
        objects = np.flatnonzero(output[:, 4] >= SPEC.report_at)
        scores = output[objects, 4:5] * output[objects, 5:]
        rows, classes = np.nonzero(scores >= SPEC.report_at)
        if not len(rows):
            return []
        scores = scores[rows, classes]
        raw = output[objects[rows], :4]
        cells = self.cells[objects[rows]]
        stride = cells[:, 2:] * self.to_frame
        size = np.exp(raw[:, 2:]) * stride
        corner = (raw[:, :2] + cells[:, :2]) * stride - size / 2
        kept = cv2.dnn.NMSBoxesBatched(np.hstack([corner, size]), scores, classes.astype(np.int32), 0, SPEC.iou)
        columns = [classes, scores, corner.clip(0, self.frame), (corner + size).clip(0, self.frame)]
        return np.column_stack(columns)[kept].ravel().tolist()
