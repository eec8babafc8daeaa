#!/usr/bin/env python3
"""Measure taught models on parts at any angle, through a node (`make eval SUITE=locate`).

Each draw teaches from 20 random good images, with the default flags. Any verdict but PASS counts as a call.
The exit status is 1 if a bar is missed. benchmarks/tools.md explains the tables. Needs numpy and Pillow.
"""

import argparse
import collections
import json
import pathlib
import random
import subprocess
import sys
import tempfile

import numpy as np
from PIL import Image, ImageDraw, ImageFilter
from taught_node import BIN, ROOT, copy, make_serials_unique, node, teach_files

GOOD = 20
SIDE, SHIFT = 760, 50  # px: a toy fits into such a frame at any angle
POSES = 2  # of each good test image
CLEARANCE = 40  # px between a toy and a patch on the belt: twice the margin of its mask


def belt_of(image):
    return tuple(int(v) for v in np.median(np.asarray(image)[[0, -1]], axis=(0, 1)))


def moved(image, angle, shift):
    """Returns the toy on a larger belt, turned by degrees and shifted by px."""
    frame = Image.new("RGB", (SIDE, SIDE), belt_of(image))
    frame.paste(image, ((SIDE - image.width) // 2, (SIDE - image.height) // 2))
    return frame.rotate(angle, Image.BICUBIC, translate=shift, fillcolor=belt_of(image))


def turned(image, rng):
    return moved(image, rng.uniform(0, 360), (rng.uniform(-SHIFT, SHIFT), rng.uniform(-SHIFT, SHIFT)))


def toy_in(image):
    """Returns which pixels show the green toy."""
    return np.asarray(image)[..., 2] < 170


def patched(image, rng, radius, darker, on_part):
    """Returns the image with a darker disc, wholly on the toy or clear of it."""
    cell = 4  # px; filters on the full image are slow
    toy = Image.fromarray(toy_in(image)).convert("L").reduce(cell)
    if on_part:
        places = np.asarray(toy.filter(ImageFilter.MinFilter(radius // cell * 2 + 1))) == 255
    else:
        places = np.asarray(toy.filter(ImageFilter.MaxFilter((radius + CLEARANCE) // cell * 2 + 1))) == 0
    y, x = rng.choice(np.argwhere(places).tolist())
    disc = Image.new("L", image.size)
    ImageDraw.Draw(disc).circle(((x + 0.5) * cell, (y + 0.5) * cell), radius, fill=darker)
    return Image.fromarray((np.asarray(image, int) - np.asarray(disc)[..., None]).clip(0).astype(np.uint8))


def cut_off(image, rng):
    """Returns the frame with 15 px of the toy beyond its left border."""
    frame = turned(image, rng)
    left = int(np.flatnonzero(toy_in(frame).any(axis=0))[0])
    return frame.rotate(0, translate=(-left - 15, 0), fillcolor=belt_of(image))


def save(images, folder):
    folder.mkdir()
    for i, image in enumerate(images):
        image.save(folder / f"{i:03}.png", compress_level=1)
    return sorted(folder.iterdir())


def teach(home, folder, *flags):
    teach_files(BIN, home, "part", ["--name=part", "--grade=standard", *flags, folder])
    recipe = home / "recipes/part.yaml"  # a busy machine must not add calls
    recipe.write_text(recipe.read_text().replace("budget: 2s", "budget: 5m"))


def verdicts(client, images):
    """Returns each image's verdict. `assay stream` fails if a frame is refused, which is a result here."""
    with tempfile.TemporaryDirectory() as temp:
        files = save(images, pathlib.Path(temp) / "frames")
        make_serials_unique(files[0].parent)
        command = [ROOT / "bin/assay", "--addr", client.grpc, "stream", "--json", "-r", "part", files[0].parent]
        done = subprocess.run(command, check=False, capture_output=True, text=True)
    answers = [json.loads(line) for line in done.stdout.splitlines()[:-1]]
    if len(answers) != len(files) or any(a["source"] not in ("model", "rule") for a in answers):
        sys.exit(f"not all frames were judged: {done.stderr}")
    return [a["verdict"] for a in sorted(answers, key=lambda a: a["serial"])]


def toys(data, draw, tally):
    """Adds the verdicts of one draw to the tally, by row."""
    rng = random.Random(draw)
    train, good, bad = (
        [Image.open(f).convert("RGB") for f in sorted((data / "teach/toys" / part).iterdir())]
        for part in ("train/good", "test/good", "test/defect")
    )
    train = rng.sample(train, GOOD)
    spots = random.Random(draw)
    spotted = {radius: [patched(image, spots, radius, 100, True) for image in good[:10]] for radius in (12, 24)}
    for name, pose, repeat in [
        ("upright", lambda image: image, 1),
        ("turned", lambda image: turned(image, rng), POSES),
    ]:
        with tempfile.TemporaryDirectory() as temp:
            home = pathlib.Path(temp)
            save(map(pose, train), home / "good")
            teach(home, home / "good")
            with node(home) as client:
                frames = [pose(image) for image in good * repeat]
                answers = verdicts(client, frames)
                tally[f"{name}: good"].update(answers)
                tally[f"{name}: defective"].update(verdicts(client, map(pose, bad)))
                tally[f"{name}: a spot of 24 px on the toy"].update(verdicts(client, map(pose, spotted[12])))
                tally[f"{name}: a spot of 48 px on the toy"].update(verdicts(client, map(pose, spotted[24])))
                if name == "upright":
                    continue
                passed = [f for f, v in zip(frames[: len(good)], answers, strict=False) if v == "PASS"]
                for row, images in {
                    "a passed toy, a patch on the belt": (
                        patched(f, rng, 30, (4, 40, 200)[i % 3], False) for i, f in enumerate(passed)
                    ),
                    "a good toy, partly outside the frame": (cut_off(image, rng) for image in good[:10]),
                }.items():
                    tally[row].update(verdicts(client, images))


def castings(data, draw, flag):
    train, good, bad = (
        sorted((data / "teach/casting" / p).iterdir()) for p in ("train/good", "test/good", "test/defect")
    )
    with tempfile.TemporaryDirectory() as temp:
        home = pathlib.Path(temp)
        copy(random.Random(draw).sample(train, GOOD), home / "good")
        teach(home, home / "good", flag)
        with node(home) as client:
            return client.evaluate(good, bad)


def check_bars(tally):
    """Prints each bar and returns whether one was missed."""

    def passed(row):
        return 100 * tally[row]["PASS"] / tally[row].total()

    print("\n| bar | at most | measured | result |\n|---|---|---|---|")
    missed = False
    for name, value, bar in [
        ("false calls, turned minus upright, points", passed("upright: good") - passed("turned: good"), 5),
        ("escapes, turned minus upright, points", passed("turned: defective") - passed("upright: defective"), 0),
        ("patches on the belt that are called, %", 100 - passed("a passed toy, a patch on the belt"), 0),
        ("spots of 48 px on a turned toy that pass, %", passed("turned: a spot of 48 px on the toy"), 0),
        ("toys partly outside the frame that pass, %", passed("a good toy, partly outside the frame"), 0),
    ]:
        print(f"| {name} | {bar} | {value:.1f} | {'met' if value <= bar else 'MISSED'} |")
        missed = missed or value > bar
    return missed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--sets", nargs="+", choices=["toys", "castings"], default=["toys", "castings"])
    parser.add_argument("--draws", type=int, default=3)
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    if "castings" in args.sets:
        print("| round castings | image AUROC | false calls, % | missed, % |\n|---|---|---|---|")
        for name, flag in [("as they are", "--align=none"), ("with turned copies", "--align=auto")]:
            draws = [castings(args.data, draw, flag) for draw in range(args.draws)]
            means = [f"{np.mean([d[k] for d in draws]):.1f}" for k in ("auroc", "called", "missed")]
            print(f"| {name} | " + " | ".join(means) + " |", flush=True)
    if "toys" in args.sets:
        tally = collections.defaultdict(collections.Counter)
        for draw in range(args.draws):
            toys(args.data, draw, tally)
        print("\n| toys | frames | PASS | called | UNDETERMINED |\n|---|---|---|---|---|")
        for row, n in tally.items():
            print(f"| {row} | {n.total()} | {n['PASS']} | {n['REVIEW'] + n['FAIL']} | {n['UNDETERMINED']} |")
        sys.exit(int(check_bars(tally)))


if __name__ == "__main__":
    main()
