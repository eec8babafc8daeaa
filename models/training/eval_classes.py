#!/usr/bin/env python3
"""Measure taught classifiers on real images, through a node (`make eval SUITE=classes`).

The exit status is 1 if a bar is missed. benchmarks/classes.md describes the method.
"""

import argparse
import collections
import contextlib
import functools
import json
import math
import pathlib
import random
import re
import sys
import tempfile

import cv2
import numpy as np
import scipy.ndimage
from PIL import Image
from taught_node import ASSAYD, BIN, ROOT, ChildNode, copy, make_serials_unique, run, teach_files

# For each job, the lowest share of right answers and the highest share of wrong ones, in percent.
BARS = {"screw": (97, 0.5), "juice": (97, 0.5), "cola": (88, 1), "x-sdd": (80, 1.5), "capsule": (95, 1)}
MAX_UNTAUGHT_PASSED = 10
# These jobs are also taught from several frames of each example, and tested on images without their part.
ALTERED_JOBS = ["screw", "juice"]
FRAMES, MAX_SHIFT_PX, NOISE_SIGMA = 3, 3, 2
MAX_POINTS_LOST_TO_FRAMES = 3
MAX_PAINTED_OUT_PASSED = 5
MAX_CPU_RATIO = 0.45
EXAMPLES, LEFT_TO_TEST, PER_CLASS = 10, 3, 40

TRAY_RECIPE = """name: {name}
budget: 60s
image: {{size: [1024, 768]}}
regions: [{{name: s, tool: t, box: [0, 0, 256, 256], repeat: {{rows: 3, columns: 4, pitch_px: [256, 256]}}}}]
tools: {{t: {{model: {name}, {rules}}}}}
"""


def read_jobs(data, temp):
    """Returns the images of each class of each job."""

    def folders(path):
        found = sorted(d for d in (data / path).iterdir() if d.is_dir() and d.name != "MultipleFaults")
        return {d.name: sorted(d.iterdir())[:PER_CLASS] for d in found}

    capsules = collections.defaultdict(list)
    for file in folders("teach/capsule/train")["good"]:
        image = Image.open(file).convert("RGB")
        hue, *rest = image.convert("HSV").split()
        recoloured = Image.merge("HSV", [hue.point(lambda h: (h + round(255 * 40 / 360)) % 255), *rest])
        for kind, altered in {"plain": image, "turned": image.rotate(180), "recoloured": recoloured}.items():
            (temp / kind).mkdir(exist_ok=True)
            capsules[kind].append(temp / kind / f"capsule-{file.stem}.jpg")
            altered.convert("RGB").save(capsules[kind][-1], quality=95)
    return {
        "screw": folders("classes/screw_or_hole"),
        "juice": folders("classes/juice"),
        "cola": folders("photos/cola"),
        "x-sdd": folders("x_sdd/X-SDD/datas"),
        "capsule": capsules,
    }


def part_of(file):
    """All copies of a capsule are one part. Every other image is a part of its own."""
    return file.stem if file.stem.startswith("capsule-") else f"{file.parent.name}-{file.stem}"


def split(classes, draw):
    """Returns the images to teach and the images to test, by class."""
    taught, tested = {}, {}
    for kind, files in classes.items():
        order = sorted(files, key=lambda f: random.Random(f"{draw} {part_of(f)}").random())
        count = min(EXAMPLES, len(files) - LEFT_TO_TEST)
        taught[kind], tested[kind] = order[:count], order[count:]
    return taught, tested


def repeat_frames(file, folder):
    """Returns several frames of an image, each with its own noise and shift. Nothing says that they show one part."""
    pixels = np.asarray(Image.open(file).convert("RGB"), float)
    height, width, _ = pixels.shape
    padded = np.pad(pixels, [(MAX_SHIFT_PX,) * 2, (MAX_SHIFT_PX,) * 2, (0, 0)], "edge")
    generator = np.random.default_rng(list(part_of(file).encode()))
    frames = [folder / f"{part_of(file)}-frame{i}.jpg" for i in range(FRAMES)]
    for frame in frames:
        x, y = generator.integers(0, 2 * MAX_SHIFT_PX + 1, 2)
        noisy = padded[y : y + height, x : x + width] + generator.normal(0, NOISE_SIGMA, pixels.shape)
        Image.fromarray(noisy.round().clip(0, 255).astype(np.uint8)).save(frame, quality=95)
    return frames


@functools.cache
def paint_out(file, folder):
    """Returns an image whose part is filled in with the colour around it, and with texture from elsewhere in the image.

    Mirrored copies of the background would be a much easier test, because their pattern is unlike any example.
    """
    image = cv2.imread(str(file))
    background = np.median(image[:, [0, -1]], axis=(0, 1))
    differs = np.abs(cv2.GaussianBlur(image, (0, 0), 2) - background).max(axis=2) > 30
    part = cv2.morphologyEx(differs.astype(np.uint8), cv2.MORPH_OPEN, np.ones((3, 3)))
    part = scipy.ndimage.binary_fill_holes(cv2.dilate(part, np.ones((41, 41))))
    filled = cv2.inpaint(image, part.astype(np.uint8), 5, cv2.INPAINT_TELEA).astype(float)
    colour = cv2.GaussianBlur(filled, (0, 0), 6)
    texture = np.roll(filled - colour, np.array(part.shape) // 2, (0, 1))
    painted = folder / f"{part_of(file)}-painted.jpg"
    cv2.imwrite(str(painted), np.where(part[..., None], colour + texture, image).round().clip(0, 255).astype(np.uint8))
    return painted


def teach(home, name, classes, grade, *flags):
    """Teaches a model from a folder for each class, and returns the node's response.

    All homes in one folder share the cache of features, because the draws and the jobs have many images in common.
    """
    with tempfile.TemporaryDirectory() as temp:
        for kind, files in classes.items():
            folder = pathlib.Path(temp) / kind
            rows = [f"{to.name},{part_of(f)}\n" for to, f in zip(copy(files, folder), files, strict=True)]
            (folder / "frames.csv").write_text("file,serial\n" + "".join(rows))
        arguments = [f"--name={name}", f"--grade={grade}", *flags, temp]
        taught = teach_files(BIN, home, name, arguments, ROOT / "build/eval-taught", home.parent / "cache")
    if taught["report"]["grade"] != grade:
        sys.exit(f"{name} did not get the grade {grade}: {taught['notes']}")
    # The model itself must refuse a foreign image, and a busy machine must not make a frame late.
    recipe = home / "recipes" / f"{name}.yaml"
    recipe.write_text(re.sub(r"(?m)^(image|budget|keep|spot_check):.*\n", "", recipe.read_text()) + "budget: 60s\n")
    return taught


@contextlib.contextmanager
def node(home):
    settings = [f"models.dir={home}/models", f"recipes.dir={home}/recipes", "inference.threads=1"]
    with ChildNode(ASSAYD, home / "data", home / "node.log", [*settings, "inference.measure=0s"]) as child:
        recipes = len(list(home.glob("recipes/*.yaml")))
        child.wait_until(lambda: len(re.findall("recipe (is active|file is rej)", child.log.read_text())) >= recipes)
        if "recipe file is rejected" in child.log.read_text():
            sys.exit(child.log.read_text())
        yield child


def inspect(child, recipe, images):
    """Returns the answer to each image. It raises an error unless the model has judged all of them."""
    with tempfile.TemporaryDirectory() as temp:
        copy(images, pathlib.Path(temp))
        make_serials_unique(pathlib.Path(temp))
        out = run(BIN / "assay", "--addr", child.grpc, "stream", "--json", "--budget=60s", "-r", recipe, temp)
    return sorted(map(json.loads, out.splitlines()[:-1]), key=lambda a: a["serial"])


def size_of(taught):
    return "{width} x {height}".format(**taught["report"])


def teach_draw(home, taught, faults, grade, counts):
    """Teaches each entry of taught, and a classifier of bottles without each of the faults."""
    responses = {}
    for name, classes in taught.items():
        response = responses[name] = teach(home, name, classes, grade, "--classes", "--pass=" + ",".join(classes))
        counts["size", name][size_of(response)] += 1
        counts["parts", name].update(response["classes"]["parts"])
        counts["background", name][bool(response["classes"]["background_differs"])] += 1
    # Taking the size that teaching chose for all nine classes halves the time of the suite.
    cola = responses["cola"]["report"]
    side = round(math.sqrt(cola["width"] * cola["height"]) / 128) * 128
    for fault in faults:
        others = {kind: files for kind, files in taught["cola"].items() if kind != fault}
        teach(home, fault.lower(), others, grade, "--classes", f"--size={side}")


def run_draw(home, jobs, draw, args, counts):
    """Teaches and tests every job with one draw of examples, and adds the outcomes to counts."""
    taught, tested = {}, {}
    for name, classes in jobs.items():
        taught[name], tested[name] = split(classes, draw)
    # Two classes of grey steel are the hardest case for a blank or foreign image.
    taught["x-sdd-pair"] = dict(random.Random(draw).sample(list(taught["x-sdd"].items()), 2))
    shown_foreign = list(taught)
    for name in ALTERED_JOBS:
        taught[f"{name}-frames"] = {
            kind: [frame for file in files for frame in repeat_frames(file, home)]
            for kind, files in taught[name].items()
        }
        tested[f"{name}-frames"] = tested[name]
    faults = [kind for kind in jobs["cola"] if kind != "Normal" and "untaught" in args.sets]
    teach_draw(home, taught, faults, args.grade, counts)
    blanks = [home / "black.png", home / "white.png"]
    for file in blanks:
        Image.new("RGB", (256, 256), file.stem).save(file)
    with node(home) as child:
        for name, classes in tested.items():
            for kind, images in classes.items():
                for answer in inspect(child, name, images):
                    counts[name][{kind: "right", "unsure": "unsure"}.get(answer["classes"]["image"], "wrong")] += 1
        for name in ALTERED_JOBS:
            painted = [paint_out(file, home.parent) for files in tested[name].values() for file in files]
            counts["painted out", name].update(a["verdict"] for a in inspect(child, name, painted))
        for name in shown_foreign:
            foreign = [v[0] for other in jobs if not name.startswith(other) for v in taught[other].values()]
            counts["foreign"].update(a["verdict"] for a in inspect(child, name, blanks + foreign))
        for fault in faults:
            verdicts = [a["verdict"] for a in inspect(child, fault.lower(), jobs["cola"][fault])]
            counts["untaught"].update(verdicts)
            counts["untaught", fault].update(verdicts)


def compare_speed(home, screws):
    """Prints the node's CPU time for a tray of twelve screws with both kinds of model, and returns their ratio."""
    taught, tested = split(screws, 0)
    responses = {
        "classifier": teach(home, "classifier", taught, "fine", "--classes"),
        "surface": teach(home, "surface", {"good": taught["screw"], "bad": taught["hole"]}, "fine", "--align=none"),
    }
    # This node does not time the graphs, so leave the surface model only its faster graph.
    version = home / "models/surface/1"
    (version / "model.int8.onnx").replace(version / "model.onnx")
    (version / "model.yaml").write_text(re.sub(r"(?m)^variants:\n.*\n", "", (version / "model.yaml").read_text()))
    for name, rules in {
        "classifier": "sort: [{name: hole, number: 1}, {name: screw, number: 2, pass: true}]",
        "surface": 'classes: {"*": {review_at: 0.5}}',
    }.items():
        (home / "recipes" / f"{name}.yaml").write_text(TRAY_RECIPE.format(name=name, rules=rules))
    trays = [home / f"tray-{i}.jpg" for i in range(6)]
    for i, file in enumerate(trays):
        tray = Image.new("RGB", (1024, 768))
        for k, screw in enumerate(random.Random(i).sample(tested["screw"], 12)):
            tray.paste(Image.open(screw).resize((256, 256)), (k % 4 * 256, k // 4 * 256))
        tray.save(file, quality=95)
    spent = collections.defaultdict(list)
    with node(home) as child:
        for file in trays:
            for name in responses:
                before = child.cpu_seconds()
                inspect(child, name, [file])
                spent[name].append(child.cpu_seconds() - before)
    means = {name: sum(times[1:]) / len(times[1:]) for name, times in spent.items()}  # The first tray warms up.
    for name, mean in means.items():
        print(f"Twelve regions, {name} at {size_of(responses[name])} px: {1000 * mean:.0f} ms of CPU time")
    return means["classifier"] / means["surface"]


def share_of(counter, key):
    return 100 * counter[key] / counter.total()


def report_altered(counts):
    """Prints the results with repeated frames and with painted-out parts, and returns whether each bar is met."""
    met = {}
    print(f"\n| job | right, one frame | right, {FRAMES} frames | parts seen (classes) | painted-out parts that pass |")
    print("|---|---|---|---|---|")
    for name in ALTERED_JOBS:
        once, often = (share_of(counts[key], "right") for key in (name, f"{name}-frames"))
        parts = ", ".join(f"{n} ({times})" for n, times in sorted(counts["parts", f"{name}-frames"].items()))
        painted = counts["painted out", name]
        print(f"| {name} | {once:.1f} | {often:.1f} | {parts} | {painted['PASS']} of {painted.total()} |")
        met[f"{name} with {FRAMES} frames"] = often >= once - MAX_POINTS_LOST_TO_FRAMES
        met[f"{name} painted out"] = share_of(painted, "PASS") <= MAX_PAINTED_OUT_PASSED
    return met


def report(counts, jobs):
    """Prints the accuracy, and returns whether each bar is met."""
    met = {}
    print("\n| job | answers | right | wrong | unsure | bars | sizes chosen | background warnings |")
    print("|---|---|---|---|---|---|---|---|")
    for name, (least, most) in BARS.items():
        n = counts[name].total()
        right, wrong, unsure = (share_of(counts[name], k) for k in ("right", "wrong", "unsure"))
        sizes = ", ".join(f"{size} ({times})" for size, times in counts["size", name].items())
        shares = f"{right:.1f} | {wrong:.1f} | {unsure:.1f}"
        warned = counts["background", name]
        print(f"| {name} | {n} | {shares} | {least}; {most} | {sizes} | {warned[True]} of {warned.total()} |")
        met[name] = right >= least and wrong <= most
    met |= report_altered(counts)
    print(f"\nBlack, white and foreign images that pass: {counts['foreign']['PASS']} of {counts['foreign'].total()}")
    met["foreign images"] = counts["foreign"]["PASS"] == 0
    if untaught := counts["untaught"]:
        share = share_of(untaught, "PASS")
        print(f"Bottles with an untaught fault that pass: {untaught['PASS']} of {untaught.total()}, {share:.1f} %")
        met["untaught faults"] = share <= MAX_UNTAUGHT_PASSED
        for fault in jobs["cola"]:
            if verdicts := counts["untaught", fault]:
                print(f"  {fault}: {verdicts['PASS']} of {verdicts.total()}")
    return met


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--draws", type=int, default=5)
    parser.add_argument("--grade", choices=["fine", "standard"], default="fine")
    sets = ["speed", "jobs", "untaught"]
    parser.add_argument("--sets", nargs="+", choices=sets, default=sets, help="untaught includes jobs")
    args = parser.parse_args()
    if not (args.data / "classes").is_dir():
        sys.exit(f"{args.data} does not have the data sets: name their folder in INSPECTION_DATA")
    met = {}
    with tempfile.TemporaryDirectory() as temp:
        jobs = read_jobs(args.data, pathlib.Path(temp))
        if "speed" in args.sets:
            with tempfile.TemporaryDirectory(dir=temp) as home:
                ratio = compare_speed(pathlib.Path(home), jobs["screw"])
            print(f"Their ratio is {ratio:.2f}, and its bar is {MAX_CPU_RATIO}.", flush=True)
            met["speed"] = ratio <= MAX_CPU_RATIO
        if args.sets != ["speed"]:
            counts = collections.defaultdict(collections.Counter)
            for draw in range(args.draws):
                with tempfile.TemporaryDirectory(dir=temp) as home:
                    run_draw(pathlib.Path(home), jobs, draw, args, counts)
                print(f"\nAfter {draw + 1} of {args.draws} draws:")
                met |= report(counts, jobs)
                sys.stdout.flush()
    if missed := [name for name, ok in met.items() if not ok]:
        sys.exit("These bars are missed: " + ", ".join(missed))


if __name__ == "__main__":
    main()
