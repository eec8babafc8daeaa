"""Teaching a product, once and with an empty cache, and then a frame through the taught model."""

from __future__ import annotations

import collections
import hashlib
import os
import pathlib
import shutil
from typing import Iterator

import cv2
import numpy as np
import scenes
from harness import Case, Group, Node

BACKBONE_SIDE = 252


def cases(size: str) -> Iterator[Case]:
    """The size is a number of images, and then their size unless they stay as they were taken, as in 200x5MP."""
    count, _, pixels = size.partition("x")
    backbone = pathlib.Path(os.environ["BENCH_BACKBONE"])
    files: list[pathlib.Path] = []  # The last one is not taught.

    def install(node: Node) -> None:
        shutil.copy(backbone, node.home / "models")
        scenes.add_pass_and_fail(node)  # A node without a product is never ready.
        if files:
            return
        (folder := node.home / "photos").mkdir()
        photos = scenes.photo_files("fryum/train/good") + scenes.photo_files("fryum/test/good")
        for number, photo in enumerate(photos[: int(count) + 1]):
            files.append(folder / f"{number:03}.jpg")
            if pixels:
                image = scenes.noisy(cv2.resize(cv2.imread(str(photo)), scenes.SIZES[pixels]), number)
                cv2.imwrite(str(files[-1]), image, [cv2.IMWRITE_JPEG_QUALITY, 92])
            else:
                shutil.copy(photo, files[-1])

    def teach(node: Node) -> None:
        if node.once("teach"):
            node.assay("teach", "--name=part", "--cycle-time=10m", "--grade=fine", "--release", *files[:-1])

    def one_pass() -> object:
        cv2.resize(cv2.imread(str(files[0])), (BACKBONE_SIDE, BACKBONE_SIDE), interpolation=cv2.INTER_AREA)
        session = scenes.session(backbone)
        image = session.get_inputs()[0]
        sides = zip(image.shape, (1, 3, BACKBONE_SIDE, BACKBONE_SIDE), strict=True)
        shape = [stated if isinstance(stated, int) else default for stated, default in sides]
        return session.run(None, {image.name: np.zeros(shape, np.float32 if "float" in image.type else np.uint8)})

    yield Case("product", teach, one_pass, install, rounds=1, baseline_operations=int(count))
    frames: collections.Counter[Node] = collections.Counter()

    def judge(node: Node, spot: bool = False) -> None:
        """Each frame has new noise, because a node refuses the repeated image of a frozen camera."""
        frames[node] += 1
        image = cv2.imread(str(files[-1]))
        if spot:
            cv2.circle(image, (image.shape[1] // 2, image.shape[0] // 2), image.shape[0] // 15, (20, 20, 90), -1)
        node.post("part", scenes.encode(".jpg", scenes.noisy(image, frames[node])))

    def judge_defect(node: Node) -> None:
        teach(node)
        judge(node, spot=True)

    for name, run in (("frame", judge), ("defect", judge_defect)):
        # Each program writes its own first recipe, which states the scale at which the image's statistics are taken.
        yield Case(name, run, one_pass, install, teach, compares_result=True, verdict="", may_change=("/imageStats",))

    def look(name: str, route: str) -> Case:
        return Case(
            name, lambda node: node.call(f"/v1/results/{node.result_id}/{route}"), None, install, judge_defect, 1
        )

    yield look("heatmap", "heatmap")
    yield look("nearest-good-image", "taught")

    def export(node: Node) -> None:
        (node.home / "part.zip").unlink(missing_ok=True)
        node.assay("products", "export", "part", "--out", node.home / "part.zip")

    def checksum() -> object:
        return hashlib.sha256((files[0].parents[1] / "part.zip").read_bytes()).digest()

    yield Case("export", export, checksum, install, teach, rounds=1)


GROUPS = [Group("teach", ("20", "200x5MP"), cases, settings=())]
