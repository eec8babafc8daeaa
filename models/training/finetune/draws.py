"""Reads the two products, and splits their images into training and test images by physical part."""

import csv
import dataclasses
import pathlib
import random

import cv2
import numpy as np

GOOD = "good"
KINDS = ["Blowhole", "Break", "Crack", "Fray", "Uneven"]  # of the tiles' defects; draw n leaves out KINDS[n]
DRAWS = len(KINDS)
# Rows and columns of patches at the default size of grade fine.
GRIDS = {"tiles": (17, 15), "cells": (16, 16)}
# Numbers of images. Training takes whole parts, so it can get a few more.
TRAIN_GOOD = 240
TRAIN_BAD = {"tiles": 100, "cells": 120}
TEST_GOOD = 120
TEST_BAD = 100


@dataclasses.dataclass(frozen=True)
class Sample:
    path: pathlib.Path
    part: str
    kind: str
    boxes: tuple = ()  # each is (x1, y1, x2, y2), in fractions of the image's width and height

    @property
    def bad(self):
        return self.kind != GOOD


def mask_boxes(path):
    """Returns a box around each connected component of a mask."""
    mask = cv2.imread(str(path), cv2.IMREAD_GRAYSCALE) > 127
    height, width = mask.shape
    components = cv2.connectedComponentsWithStats(mask.astype(np.uint8))[2][1:].tolist()
    return tuple((x / width, y / height, (x + w) / width, (y + h) / height) for x, y, w, h, _ in components)


def read_tiles(folder):
    samples = []
    for row in csv.DictReader((folder / "tiles.csv").read_text().split()):
        path = folder / row["file"]
        kind = path.parent.parent.name.removeprefix("MT_")
        if kind == "Free":
            samples.append(Sample(path, row["tile"], GOOD))
        else:
            samples.append(Sample(path, row["tile"], kind, mask_boxes(path.with_suffix(".png"))))
    # One tile is labelled bad in one exposure and good in the others. A bad tile must not serve as a good one.
    bad_parts = {s.part for s in samples if s.bad}
    return [s for s in samples if s.bad or s.part not in bad_parts]


def read_cells(folder):
    """Returns ELPV's monocrystalline cells. A defect probability of 0 is good, 2/3 and 1 are bad, and 1/3 is unused."""
    samples = []
    for file, probability, wafer in map(str.split, (folder / "labels.csv").read_text().splitlines()):
        if wafer == "mono" and not 0 < float(probability) < 0.5:
            samples.append(Sample(folder / file, file, "defect" if float(probability) else GOOD))
    return samples


def take_parts(samples, count, rng):
    """Returns all images of random parts, until there are at least count images, and the other images shuffled."""
    parts = sorted({s.part for s in samples})
    rng.shuffle(parts)
    taken = []
    while len(taken) < count:
        part = parts.pop()
        taken += [s for s in samples if s.part == part]
    rest = [s for s in samples if s.part in parts]
    rng.shuffle(rest)
    return taken, rest


def split(samples, product, draw):
    """Returns the training and the test images of a draw. The test has every image of the kind that is left out."""
    rng = random.Random(draw)
    left_out = [s for s in samples if s.kind == KINDS[draw]]
    good, test_good = take_parts([s for s in samples if not s.bad], TRAIN_GOOD, rng)
    bad, test_bad = take_parts([s for s in samples if s.bad and s.kind != KINDS[draw]], TRAIN_BAD[product], rng)
    train = good + bad
    test = test_good[:TEST_GOOD] + test_bad[:TEST_BAD] + left_out
    assert not {s.part for s in train} & {s.part for s in test}, "a part is on both sides of the split"
    return train, test
