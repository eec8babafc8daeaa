"""The images and the model that the cases use, and the plain steps of which their baselines consist."""

from __future__ import annotations

import functools
import json
import os
import pathlib
from typing import Any

import cv2
import numpy as np
import onnx
import onnxruntime
from harness import Node

Image = np.ndarray
SIZES = {"0.3MP": (640, 480), "1.3MP": (1280, 1024), "5MP": (2448, 2048), "12MP": (4096, 3000), "20MP": (5472, 3648)}
DISC_ROWS, DISC_COLUMNS = 5, 8

cv2.setNumThreads(1)
cv2.utils.logging.setLogLevel(cv2.utils.logging.LOG_LEVEL_ERROR)


def add_size(name: str) -> str:
    """Accepts the name of a size, or a width and a height as in 1920x1200."""
    if name not in SIZES:
        width, height = map(int, name.split("x"))
        SIZES[name] = width, height
    return name


def photo_files(folder: str) -> list[pathlib.Path]:
    data = pathlib.Path(os.environ.get("INSPECTION_DATA", "../shared/data")).resolve()
    if files := sorted((data / "teach" / folder).glob("*.jpg")):
        return files
    raise RuntimeError(f"{data}/teach/{folder} has no images: set INSPECTION_DATA")


def noisy(image: Image, seed: int = 0) -> Image:
    """Adds a sensor's noise, without which an enlarged image would compress far better than a camera's."""
    height, width = image.shape[:2]
    tile = np.random.default_rng(seed).normal(0, 2, (256, 256, *image.shape[2:])).round().astype(np.int8)
    noise = np.tile(tile, (height // 256 + 1, width // 256 + 1, 1)[: image.ndim])[:height, :width]
    return cv2.add(image, noise, dtype=cv2.CV_8U)


@functools.cache
def photo(size: str, product: str = "") -> Image:
    """Returns a product's first good photo. Without a product, BENCH_PHOTO may name another file."""
    file = not product and os.environ.get("BENCH_PHOTO") or photo_files(f"{product or 'fryum'}/train/good")[0]
    if (image := cv2.imread(str(file))) is None:
        raise RuntimeError(f"{file} is no image: give BENCH_PHOTO the path of a JPEG or a PNG")
    return noisy(cv2.resize(image, SIZES[size]))


def disc_radius(size: str) -> int:
    return int(0.33 * SIZES[size][0] / DISC_COLUMNS)


@functools.cache
def discs(size: str) -> Image:
    """Returns 40 bright discs on a dark belt."""
    width, height = SIZES[size]
    image = np.full((height, width, 3), 40, np.uint8)
    for row, column in np.ndindex(DISC_ROWS, DISC_COLUMNS):
        centre = int((column + 0.5) * width / DISC_COLUMNS), int((row + 0.5) * height / DISC_ROWS)
        cv2.circle(image, centre, disc_radius(size), (215, 220, 225), -1, cv2.LINE_AA)
    return noisy(cv2.GaussianBlur(image, (0, 0), 1))


def grey(image: Image) -> Image:
    return cv2.cvtColor(image, cv2.COLOR_BGR2GRAY) if image.ndim == 3 else image


def mosaic(image: Image) -> Image:
    """Returns the BayerRG8 frame of a BGR image."""
    bayer = image[..., 1].copy()
    bayer[::2, ::2] = image[::2, ::2, 2]
    bayer[1::2, 1::2] = image[1::2, 1::2, 0]
    return bayer


def demosaic(bayer: Image) -> Image:
    return cv2.cvtColor(bayer, cv2.COLOR_BayerRGGB2BGR)


def stamped(image: Image, number: int) -> Image:
    """Changes the first pixel in place, because a node refuses a camera that repeats its image."""
    image.flat[0] = image.flat[1] ^ number % 16
    return image


def encode(extension: str, image: Image, *options: int) -> bytes:
    return cv2.imencode(extension, image, options)[1].tobytes()


def decode(file: bytes, flags: int = cv2.IMREAD_UNCHANGED) -> Image:
    return cv2.imdecode(np.frombuffer(file, np.uint8), flags)


def tensor(image: Image, side: int) -> Image:
    """Prepares an image for the model of empty_model."""
    scale = side / max(image.shape[:2])
    small = cv2.resize(image, None, fx=scale, fy=scale)
    small = cv2.cvtColor(small, cv2.COLOR_GRAY2BGR) if small.ndim == 2 else small[..., :3]
    padded = cv2.copyMakeBorder(small, 0, side - small.shape[0], 0, side - small.shape[1], cv2.BORDER_CONSTANT)
    return padded.transpose(2, 0, 1)[None].astype(np.float32, order="C")


@functools.cache
def empty_model(side: int) -> bytes:
    """Returns a classifier that costs almost nothing, so that a case shows all other work. Both classes score 0.5."""
    return onnx.parser.parse_model(f"""
        <ir_version: 8, opset_import: ["": 17]>
        empty (float[1, 3, {side}, {side}] x) => (float[1, 2] y) <float[3, 2] w = {{0, 0, 0, 0, 0, 0}}> {{
            pooled = GlobalAveragePool(x)
            flat = Flatten(pooled)
            logits = MatMul(flat, w)
            y = Softmax(logits)
        }}""").SerializeToString()


def add_empty_model(node: Node, side: int) -> dict[str, Any]:
    """Installs empty_model, and returns the keys of a recipe or a tool that passes every image with it."""
    name = f"empty{side}"
    image = {"name": "x", "layout": "NCHW", "width": side, "height": side, "color": "rgb", "resize": "letterbox"}
    manifest = {
        "task": "classify",
        "labels": ["a", "b"],
        "inputs": [{**image, "interpolation": "linear"}],
        "output": {"decoder": "classifier", "tensors": {"scores": "y"}, "activation": "none"},
    }
    node.write(f"models/{name}/1/model.onnx", empty_model(side))
    node.write(f"models/{name}/1/model.yaml", json.dumps(manifest).encode())
    return {"model": name, "classes": {"*": {"reject_at": 0.9}}}


def add_pass_and_fail(node: Node) -> None:
    """Installs the recipes "pass" and "fail". A node keeps the images that fail."""
    keys = add_empty_model(node, 640)
    node.add_recipe("pass", image={"refuse_repeated": False}, **keys)
    node.add_recipe("fail", model=keys["model"], classes={"a": {"reject_at": 0.3}, "b": {"reject_at": 0.9}})


@functools.cache
def session(model: bytes | pathlib.Path) -> onnxruntime.InferenceSession:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.log_severity_level = 3
    return onnxruntime.InferenceSession(model, options)


def classify(image: Image, side: int) -> object:
    return session(empty_model(side)).run(None, {"x": tensor(image, side)})
