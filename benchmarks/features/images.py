"""Looking at kept frames and exporting them. Each round uses a new frame, so that no cache can answer."""

from __future__ import annotations

import functools
import hashlib
import itertools
import json
import math
from typing import Callable, Iterator

import cv2
import scenes
from harness import Case, Group, Node
from scenes import SIZES, Image, decode, demosaic, encode, photo

frame_numbers = itertools.count(1)


def jpeg(image: Image, width: int) -> bytes:
    if width < image.shape[1]:
        image = cv2.resize(image, (width, image.shape[0] * width // image.shape[1]), interpolation=cv2.INTER_AREA)
    return encode(".jpg", image, cv2.IMWRITE_JPEG_QUALITY, 95)


def decide(node: Node, disposition: dict[str, object]) -> None:
    decision = {"operator": "o", "dispositions": [{"id": "1", **disposition}]}
    node.call(f"/v1/results/{node.result_id}/dispositions", json.dumps(decision).encode(), "application/json")


def cases(size: str) -> Iterator[Case]:
    width, height = SIZES[size]
    bayer = functools.cache(lambda: scenes.mosaic(photo(size)))
    file = functools.cache(lambda: encode(".jpg", photo(size), cv2.IMWRITE_JPEG_QUALITY, 92))

    def keep_raw(node: Node) -> None:
        number = next(frame_numbers)
        bayer().flat[:4] = list(number.to_bytes(4, "big"))
        node.send("fail", bayer(), "BayerRG8")
        mark(node)

    def keep_jpeg(node: Node) -> None:
        comment = b"\xff\xfe\x00\x0a%08d" % next(frame_numbers)
        node.send("fail", file()[:2] + comment + file()[2:])
        mark(node)

    def mark(node: Node) -> None:
        """Waits until the image is on disk, and draws a defect on it as an operator does."""
        node.call(f"/v1/results/{node.result_id}/image")
        corners = {"x1": x, "y1": y, "x2": x + 200, "y2": y + 200}
        decide(node, {"kind": "DISPOSITION_KIND_ESCAPE", "class": "a", "box": corners})

    def marked(image: Image, shown_width: int) -> bytes:
        return jpeg(cv2.rectangle(image, (x, y), (x + 200, y + 200), (20, 20, 230), 8), shown_width)

    def look(name: str, paths: list[str], baseline: Callable[[], object]) -> Case:
        def run(node: Node) -> None:
            for path in paths:
                node.call(f"/v1/results/{node.result_id}/{path}")

        keep = keep_raw if name.startswith("raw") else keep_jpeg
        return Case(name, run, baseline, scenes.add_pass_and_fail, keep, rounds=3, is_new="marked" in name)

    x, y = width // 4 * 2, height // 8 * 2
    defect, box = [f"view?width=256&box={x},{y},{x + 300},{y + 300}"], (slice(y, y + 300), slice(x, x + 300))
    places = list(itertools.product(range(min(4, math.ceil(width / 512))), range(min(3, math.ceil(height / 512)))))
    tiles = [f"tiles/{(width - 1).bit_length()}/{column}_{row}" for column, row in places]

    def reduced_to(least: int) -> int:
        scales = {8: cv2.IMREAD_REDUCED_COLOR_8, 4: cv2.IMREAD_REDUCED_COLOR_4, 2: cv2.IMREAD_REDUCED_COLOR_2}
        return next((flag for scale, flag in scales.items() if width >= scale * least), cv2.IMREAD_COLOR)

    def plain_tiles(image: Image) -> object:
        return [jpeg(image[512 * row :, 512 * column :][:512, :512], 512) for column, row in places]

    yield look("raw-defect", defect, lambda: jpeg(demosaic(bayer()[box]), 256))
    yield look("raw-thumbnail", ["view?width=256"], lambda: jpeg(demosaic(bayer()), 256))
    yield look("raw-screen", ["view?width=1600"], lambda: jpeg(demosaic(bayer()), 1600))
    yield look("raw-tiles", tiles, lambda: plain_tiles(demosaic(bayer())))
    yield look("raw-marked", ["marked"], lambda: marked(demosaic(bayer()), 4096))
    yield look("raw-marked-defect", [defect[0].replace("view", "marked")], lambda: marked(demosaic(bayer()[box]), 256))
    yield look("raw-download", ["image"], lambda: hashlib.sha256(bayer()).digest())
    yield look("jpeg-defect", defect, lambda: jpeg(decode(file())[box], 256))
    yield look("jpeg-thumbnail", ["view?width=256"], lambda: jpeg(decode(file(), reduced_to(256)), 256))
    yield look("jpeg-screen", ["view?width=1600"], lambda: jpeg(decode(file(), reduced_to(1600)), 1600))
    yield look("jpeg-marked", ["marked?width=800"], lambda: marked(decode(file(), reduced_to(800)), 800))
    yield look("jpeg-tiles", tiles, lambda: plain_tiles(decode(file())))


def png_cases(size: str) -> Iterator[Case]:
    bayer = functools.cache(lambda: scenes.mosaic(photo(size)))
    lots: dict[Node, str] = {}

    def keep_labelled(node: Node) -> None:
        lots[node] = f"L{next(frame_numbers)}"
        bayer().flat[:8] = list(lots[node].zfill(8).encode())
        node.send("fail", bayer(), "BayerRG8", lot=lots[node])
        node.call(f"/v1/results/{node.result_id}/image")
        decide(node, {"kind": "DISPOSITION_KIND_JUDGED_GOOD"})

    def export(kind: str, node: Node) -> None:
        if b".png" not in node.call(f"/v1/export/labels?format={kind}&recipe=fail&lot={lots[node]}"):
            raise RuntimeError("the export has no image")

    runs: dict[str, Callable[[Node], object]] = {
        "save": lambda node: node.call(f"/v1/results/{node.result_id}/png"),
        "labels": functools.partial(export, "coco"),
        "labels-yolo": functools.partial(export, "yolo"),
    }
    for name, run in runs.items():
        yield Case(name, run, lambda: encode(".png", demosaic(bayer())), scenes.add_pass_and_fail, keep_labelled, 3)


GROUPS = [Group("view", ("0.3MP", "20MP"), cases), Group("png", ("0.3MP", "5MP"), png_cases)]
