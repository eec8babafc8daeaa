"""Each image format through each way in, into a model that costs almost nothing."""

from __future__ import annotations

import functools
import json
import os
import pathlib
import subprocess
import sys
from typing import Callable, Iterator

import cv2
import numpy as np
import scenes
from child_node import end_with_parent
from harness import Case, Group, Node, process_ms
from scenes import Image, encode, grey, photo

UNCOMPRESSED = (cv2.IMWRITE_TIFF_COMPRESSION, 1)
QUALITY = (cv2.IMWRITE_JPEG_QUALITY, 92)

FILES: dict[str, Callable[[Image], bytes]] = {
    "jpeg": lambda image: encode(".jpg", image, *QUALITY),
    "jpeg-grey": lambda image: encode(".jpg", grey(image), *QUALITY),
    "jpeg-progressive": lambda image: encode(".jpg", image, *QUALITY, cv2.IMWRITE_JPEG_PROGRESSIVE, 1),
    "png": lambda image: encode(".png", image),
    "png-grey": lambda image: encode(".png", grey(image)),
    "png-alpha": lambda image: encode(".png", cv2.cvtColor(image, cv2.COLOR_BGR2BGRA)),
    "bmp": lambda image: encode(".bmp", image),
    "bmp-grey": lambda image: encode(".bmp", grey(image)),
    "bmp-alpha": lambda image: encode(".bmp", cv2.cvtColor(image, cv2.COLOR_BGR2BGRA)),
    "tiff": lambda image: encode(".tif", image, *UNCOMPRESSED),
    "tiff-grey": lambda image: encode(".tif", grey(image), *UNCOMPRESSED),
    "tiff-lzw": lambda image: encode(".tif", image, cv2.IMWRITE_TIFF_COMPRESSION, 5),
    "tiff-deflate": lambda image: encode(".tif", image, cv2.IMWRITE_TIFF_COMPRESSION, 8),
    "tiff-packbits": lambda image: encode(".tif", image, cv2.IMWRITE_TIFF_COMPRESSION, 32773),
    "tiff-4-channels": lambda image: encode(".tif", cv2.cvtColor(image, cv2.COLOR_BGR2BGRA), *UNCOMPRESSED),
    "pgm": lambda image: encode(".pgm", grey(image)),
    "ppm": lambda image: encode(".ppm", image),
}

# These files have samples from 0 to 4095, which only `assay stream --levels` converts.
DEEP_FILES: dict[str, Callable[[Image], bytes]] = {
    "tiff-12-bit": lambda image: encode(".tif", grey(image) * np.uint16(16), *UNCOMPRESSED),
    "tiff-12-bit-lzw": lambda image: encode(".tif", grey(image) * np.uint16(16), cv2.IMWRITE_TIFF_COMPRESSION, 5),
    "tiff-12-bit-colour": lambda image: encode(".tif", image * np.uint16(16), *UNCOMPRESSED),
    "tiff-float": lambda image: encode(".tif", grey(image) * np.float32(16), *UNCOMPRESSED),
    "png-12-bit": lambda image: encode(".png", grey(image) * np.uint16(16)),
    "pgm-12-bit": lambda image: encode(".pgm", grey(image) * np.uint16(16)),
}

RAW: dict[str, Callable[[Image], Image]] = {
    "Mono8": grey,
    "BayerRG8": scenes.mosaic,
    "BGR8": lambda image: image,
    "RGB8": lambda image: cv2.cvtColor(image, cv2.COLOR_BGR2RGB),
}


def plain(file: bytes) -> object:
    image = scenes.decode(file)
    return scenes.classify(image if image.dtype == np.uint8 else cv2.convertScaleAbs(image, alpha=1 / 16), 640)


def call(name: str, size: str) -> Case:
    file = functools.cache(lambda: FILES[name](photo(size)))
    case = Case(name, lambda node: node.post("pass", file()), lambda: plain(file()), scenes.add_pass_and_fail)
    case.compares_result = True
    case.is_new = name == "tiff-4-channels"
    return case


def stream(name: str, size: str) -> Case:
    frames = 6  # Several frames share the start of the program.
    file = functools.cache(lambda: (FILES | DEEP_FILES)[name](photo(size)))
    levels = ["--levels=0:4095"] if name in DEEP_FILES else []

    def run(node: Node) -> None:
        output = node.assay("stream", "--json", "-r", "pass", "--no-serial", f"--loop={frames}", *levels, path(node))
        answer = json.loads(output.splitlines()[0])
        node.judged(answer["result_id"], answer["verdict"], output)

    def path(node: Node) -> pathlib.Path:
        return node.home / f"frame.{name.split('-')[0]}"

    def prepare(node: Node) -> None:
        path(node).write_bytes(file())

    install = scenes.add_pass_and_fail
    return Case(name, run, lambda: plain(file()), install, prepare, rounds=3, operations=frames, compares_result=True)


def python_client(pixels: str, size: str) -> Case:
    """The client runs in a process of its own, because one process cannot import two versions of its messages."""
    image = functools.cache(lambda: RAW[pixels](photo(size)))
    cameras: dict[Node, subprocess.Popen[str]] = {}

    def start(node: Node) -> None:
        if node in cameras:
            return
        if node.program.python_client is None:
            raise RuntimeError("the earlier Python client is unknown: give BENCH_BEFORE a commit")
        np.save(file := node.home / f"{pixels}.npy", image())
        camera = subprocess.Popen(
            [sys.executable, pathlib.Path(__file__).with_name("camera.py"), node.grpc, file, pixels],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, "PYTHONPATH": str(node.program.python_client)},
            preexec_fn=end_with_parent,
        )
        cameras[node] = node.resources.enter_context(camera)

    def run(node: Node) -> None:
        camera = cameras[node]
        assert camera.stdout
        before = process_ms(camera.pid)
        print(file=camera.stdin, flush=True)
        node.judged(*json.loads(camera.stdout.readline()))
        node.client_ms += process_ms(camera.pid) - before

    install = scenes.add_pass_and_fail
    return Case(pixels, run, lambda: image().tobytes(), install, start, counts_node=False, compares_result=True)


def calls(size: str) -> Iterator[Case]:
    return (call(name, size) for name in FILES)


def streams(size: str) -> Iterator[Case]:
    return (stream(name, size) for name in ("jpeg", "bmp", *DEEP_FILES))


def python_clients(size: str) -> Iterator[Case]:
    return (python_client(pixels, size) for pixels in RAW)


GROUPS = [
    Group("call", ("0.3MP", "5MP"), calls),
    Group("stream", ("0.3MP", "5MP"), streams),
    Group("python", ("0.3MP", "20MP"), python_clients),
]
