#!/usr/bin/env python3
"""Measure both error rates of unchanged first recipes on real images (`make eval SUITE=guards`).

With --before, the same products are also taught and judged by other programs, and the exit status is 1 if the present
programs stop too many good images that those passed, or pass a bad image that those stopped.
benchmarks/taught.md describes the method.
"""

import argparse
import collections
import dataclasses
import functools
import hashlib
import json
import pathlib
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator

import cv2
import numpy as np
import yaml
from eval_detect import DEFECTS, PARTS, Box, first_images, read
from eval_loose import CLUMP, RODS, cut_out, save, scatter, wheels_recipe
from eval_products import GOOD, LOOSE, OTHERS, product
from taught_node import BIN, ROOT, ChildNode, Client, annotate, copy, run

# The greatest share of the good images that passed before which may be stopped now.
MAX_STOPPED_IN_SUITE = 0.03
MAX_STOPPED_OF_PRODUCT = 0.10

Labelled = list[tuple[pathlib.Path, list[Box]]]


@dataclasses.dataclass
class Row:
    """Why each good and each bad image of a product was stopped. The reason is empty if the image has passed."""

    name: str
    good: list[str]
    bad: list[str]


class Plant:
    """An empty node, on which one product is taught and tested."""

    def __init__(self, programs: pathlib.Path, child: ChildNode, temp: pathlib.Path) -> None:
        self.child = child
        self.client = Client(child)
        self.temp = temp
        self.assay = functools.partial(run, programs / "assay", "--addr", child.grpc)

    def teach(self, *arguments: str | pathlib.Path) -> None:
        """Releases the first recipe even if the gate objects, because the recipe's errors are what is measured."""
        flags = ["--wait=10m", "--cycle-time=10m", "--release", "--override", "--reason=evaluation"]
        print(self.assay("teach", *flags, *arguments), file=sys.stderr)

    def judge(self, images: list[pathlib.Path], recipe: str = "part") -> list[str]:
        answers = self.client.stream(images, accepted=(0, 1, 3), recipe=recipe)[0]
        if late := [a for a in answers if re.search("DEADLINE|NOT_READY|OVERLOADED", a.get("reason", ""))]:
            sys.exit(f"The node has not judged every image: {late[0]}")
        return ["" if a["verdict"] == "PASS" else f"{a['verdict']}: {a.get('detail', '')}" for a in answers]

    def judge_with_counts(self, tests: Labelled, classes: list[str], missing: int) -> list[str]:
        """Judges each image by the first recipe, but expects the image's true counts and `missing` further objects."""
        self.assay("recipes", "export", "part", "--dir", self.temp / "recipes")
        recipe = yaml.safe_load((self.temp / "recipes/part.yaml").read_text())
        recipe.get("objects", {}).pop("offered_total", None)
        folder = self.temp / f"counted-{missing}"
        files = copy([path for path, _ in tests], folder / "good")
        self.assay("collection", "add", folder.name, folder, "--use=teaching")
        items = {pathlib.Path(it["file"]).name: it["id"] for it in self.client.call(f"testsets/{folder.name}")["items"]}
        reasons = []
        for file, (_, boxes) in zip(files, tests, strict=True):
            counts = collections.Counter(box.label for box in boxes)
            counts[counts.most_common(1)[0][0]] += missing
            for name in classes:
                rule = recipe["classes"].setdefault(name, {})
                rule["expect"] = counts[name]
                rule.pop("offered", None)
            request = {"edited": {"yaml": json.dumps(recipe)}, "test_set": folder.name, "item": items[file.name]}
            judgement = self.client.call("try", request)["judgement"]
            verdict = judgement["verdict"].removeprefix("VERDICT_")
            reasons.append("" if verdict == "PASS" else f"{verdict}: {judgement.get('detail', '')}")
        return reasons


def surface(name: str, plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    """Teaches a surface check from the first good images of a product."""
    train, good, bad = product(data, name)
    copy(train[:GOOD], plant.temp / "good")
    plant.teach("--name=part", plant.temp / "good")
    yield Row(name, plant.judge(good), plant.judge(bad))


def count(name: str, plant: Plant, train: pathlib.Path, tests: Labelled) -> Iterator[Row]:
    """Teaches a count. The sets vary their counts, so an image is good if it has each class's most frequent count."""
    plant.teach("--name=part", "--detect", train)
    taught = [collections.Counter(box.label for box in boxes) for _, boxes in read(train)]
    classes = sorted(set().union(*taught))
    usual = collections.Counter({c: collections.Counter(n[c] for n in taught).most_common(1)[0][0] for c in classes})
    is_good = [collections.Counter(box.label for box in boxes) == usual for _, boxes in tests]
    reasons = list(zip(plant.judge([path for path, _ in tests]), is_good, strict=True))
    yield Row(name, [reason for reason, good in reasons if good], [reason for reason, good in reasons if not good])
    yield Row(f"{name}, true counts", *(plant.judge_with_counts(tests, classes, missing) for missing in (0, 1)))


def count_parts(name: str, plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    return count(name, plant, data / "boxes" / name / "train", read(data / "boxes" / name / "test"))


def known_defects(plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    """Teaches a detector of pits. Every image has a pit, so the good images are those with their pits painted out."""
    plant.teach("--name=part", "--detect", "--defects", data / "boxes" / DEFECTS / "train")
    tests = read(data / "boxes" / DEFECTS / "test")
    healed, blurred = [], []
    for path, boxes in tests:
        image = cv2.imread(str(path))
        pits = np.zeros(image.shape[:2], "u1")
        for box in boxes:
            cv2.rectangle(pits, (int(box.x1) - 4, int(box.y1) - 4), (int(box.x2) + 4, int(box.y2) + 4), 255, -1)
        healed.append(cv2.inpaint(image, pits, 3, cv2.INPAINT_TELEA))
        blurred.append(cv2.GaussianBlur(image, (0, 0), 4))
    yield Row(DEFECTS, plant.judge(saved(plant.temp / "healed", healed)), plant.judge([path for path, _ in tests]))
    yield Row(f"{DEFECTS}, out of focus", [], plant.judge(saved(plant.temp / "blurred", blurred)))


def finder_of_fasteners(plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    folder = data / "boxes/nuts_bolts"
    images = first_images(folder / "train", 4, plant.temp / "finder")
    good = shutil.copytree(images, plant.temp / "good", ignore=shutil.ignore_patterns("*.json"))
    plant.teach("--name=part", "--detect", "--finder", "--good", good, "--grade=standard", images)
    yield Row("nuts_bolts, finder", plant.judge([path for path, _ in read(folder / "test")]), [])


def saved(folder: pathlib.Path, images: list[np.ndarray]) -> list[pathlib.Path]:
    return sorted(save(folder, images).iterdir())


def wheel_images(data: pathlib.Path, temp: pathlib.Path) -> list[list[pathlib.Path]]:
    """Returns the teaching images, the good images and the bad images of eval_loose.py, with three wheels in each."""
    folders = {"train/good": 60, "test/good": 78, "test/defect": 16}
    taught, good, bad = (
        [cv2.imread(str(file)) for file in sorted((data / "teach/fryum" / folder).glob("*.jpg"))[:number]]
        for folder, number in folders.items()
    )
    belt = cv2.copyMakeBorder(taught[0][:, :200], 0, 600, 0, 1700, cv2.BORDER_REFLECT)

    def belts(name: str, groups: list[list[np.ndarray]], seed: int) -> list[pathlib.Path]:
        return saved(temp / name, [scatter(belt, map(cut_out, group), seed + i) for i, group in enumerate(groups)])

    return [
        belts("taught", [taught[3 * i : 3 * i + 3] for i in range(20)], 0),
        belts("new", [good[3 * i : 3 * i + 3] for i in range(26)], 50),
        belts("defective", [[bad[i], *good[2 * i : 2 * i + 2]] for i in range(16)], 76),
    ]


def mark_wheels(images: list[pathlib.Path], folder: pathlib.Path) -> pathlib.Path:
    """Copies images, and gives each wheel a box. The wheels are far redder than their belt."""
    boxes = []
    for path in images:
        is_wheel = np.uint8(cv2.imread(str(path))[..., 2] > 170)
        outlines = cv2.findContours(is_wheel, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]
        largest = sorted(outlines, key=cv2.contourArea)[-3:]
        boxes.append([(x, y, x + w, y + h) for x, y, w, h in map(cv2.boundingRect, largest)])
    annotate(copy(images, folder), boxes, "wheel")
    return folder


def wheels_by_contrast(plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    taught, good, bad = wheel_images(data, plant.temp)
    (plant.temp / "loose.yaml").write_text(wheels_recipe(plant.child, cv2.imread(str(taught[0])), plant.temp))
    plant.teach("--recipe", plant.temp / "loose.yaml", taught[0].parent)
    yield Row("wheels, finder by contrast", plant.judge(good, "loose"), plant.judge(bad, "loose"))


def wheels_by_finder(plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    taught, good, bad = wheel_images(data, plant.temp)
    marked = mark_wheels(taught[:4], plant.temp / "marked")
    copy(taught[4:], plant.temp / "good")
    plant.teach("--name=part", "--detect", "--finder", "--good", plant.temp / "good", marked)
    yield Row("wheels, taught finder", plant.judge(good), plant.judge(bad))


def count_wheels(plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    """Counts three wheels. A count need not stop a defective wheel, so that row only shows what the guards add."""
    taught, good, bad = wheel_images(data, plant.temp)
    plant.teach("--name=part", "--detect", mark_wheels(taught[:10], plant.temp / "marked"))
    yield Row("wheels, count", plant.judge(good), plant.judge(bad))


def count_rods(plant: Plant, data: pathlib.Path) -> Iterator[Row]:
    """Counts the objects of every second photograph, after learning the others. Clumps of rods are left out."""
    images = [
        (data / f"photos/rods/{name}.bmp", [Box(x1, y1, x2, y2, "object") for _, x1, y1, x2, y2 in objects])
        for name, objects in RODS.items()
        if all(kind != CLUMP for kind, *_ in objects)
    ]
    files = copy([path for path, _ in images[::2]], plant.temp / "marked")
    annotate(files, [[box[:4] for box in boxes] for _, boxes in images[::2]], "object")
    return count("rods", plant, plant.temp / "marked", images[1::2])


Job = Callable[[Plant, pathlib.Path], Iterator[Row]]

SUITES: dict[str, dict[str, Job]] = {
    "teach": {name: functools.partial(surface, name) for name in LOOSE + OTHERS},
    "detect": {
        **{name: functools.partial(count_parts, name) for name in PARTS},
        DEFECTS: known_defects,
        "fasteners": finder_of_fasteners,
    },
    "loose": {"contrast": wheels_by_contrast, "finder": wheels_by_finder, "wheels": count_wheels, "rods": count_rods},
}


def measure(programs: pathlib.Path, name: str, job: Job, args: argparse.Namespace) -> list[Row]:
    """Runs a job, unless its rows are on disk from a run of the same programs."""
    digest = hashlib.sha256(b"".join((programs / program).read_bytes() for program in ("assayd", "assay")))
    record = args.out / digest.hexdigest()[:12] / f"{name}.json"
    if not record.exists():
        settings = [f"models.dir={args.backbone_dir}", "inference.threads=1", "inference.measure=0s"]
        with tempfile.TemporaryDirectory() as folder:
            temp = pathlib.Path(folder)
            with ChildNode(programs / "assayd", temp / "data", temp / "node.log", settings) as child:
                rows = [dataclasses.asdict(row) for row in job(Plant(programs, child, temp), args.data)]
        record.parent.mkdir(parents=True, exist_ok=True)
        record.write_text(json.dumps(rows, indent=1))
    return [Row(**row) for row in json.loads(record.read_text())]


def rates(row: Row) -> str:
    return f"{sum(map(bool, row.good))} of {len(row.good)} | {row.bad.count('')} of {len(row.bad)}"


def compare(before: Row, now: Row) -> collections.Counter[str]:
    """Counts the good images that passed before, those of them that are stopped now, and the new escapes."""
    stopped = [reason for old, reason in zip(before.good, now.good, strict=True) if reason and not old]
    for reason in stopped:
        print(f"{now.name}: a good image is newly stopped: {reason}", file=sys.stderr)
    escapes = sum(bool(old) and not reason for old, reason in zip(before.bad, now.bad, strict=True))
    return collections.Counter(passed=before.good.count(""), stopped=len(stopped), escapes=escapes)


def describe(changes: collections.Counter[str]) -> str:
    return f"{changes['stopped']} of {changes['passed']} | {changes['escapes']}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--backbone-dir", type=pathlib.Path, default=ROOT / "build/eval-taught")
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/eval-guards", help="keeps each verdict")
    parser.add_argument("--before", type=pathlib.Path, help="a folder with the assayd and assay to compare with")
    sets = [name for jobs in SUITES.values() for name in jobs]
    parser.add_argument("--sets", nargs="+", choices=sets, default=sets)
    args = parser.parse_args()
    if not (args.data / "boxes").is_dir():
        sys.exit(f"{args.data} does not have the data sets: name their folder in INSPECTION_DATA")
    further = " before: good stopped | before: bad passed | newly stopped | newly passed |" if args.before else ""
    print(f"| product | good stopped | bad passed |{further}")
    missed = []
    for suite, jobs in SUITES.items():
        total: collections.Counter[str] = collections.Counter()
        for name in (name for name in jobs if name in args.sets):
            rows = measure(BIN, name, jobs[name], args)
            if not args.before:
                print(*(f"| {row.name} | {rates(row)} |" for row in rows), sep="\n", flush=True)
                continue
            for before, now in zip(measure(args.before, name, jobs[name], args), rows, strict=True):
                changes = compare(before, now)
                print(f"| {now.name} | {rates(now)} | {rates(before)} | {describe(changes)} |", flush=True)
                total.update(changes)
                if changes["escapes"] or changes["stopped"] > MAX_STOPPED_OF_PRODUCT * changes["passed"]:
                    missed.append(now.name)
        if total:
            print(f"| all of {suite} | | | | | {describe(total)} |", flush=True)
        if total["stopped"] > MAX_STOPPED_IN_SUITE * total["passed"]:
            missed.append(f"all of {suite}")
    if missed:
        sys.exit("These products miss their bars: " + "; ".join(missed))


if __name__ == "__main__":
    main()
