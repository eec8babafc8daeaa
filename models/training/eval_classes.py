#!/usr/bin/env python3
"""Measure taught classifiers on real images, through a node (`make eval SUITE=classes`).

The exit status is 1 if a bar is missed. benchmarks/classes.md describes the method.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import json
import math
import os
import pathlib
import random
import re
import sys
import tempfile

from PIL import Image
from taught_node import ASSAYD, BIN, ROOT, ChildNode, copy, make_serials_unique, run, teach_files

# For each job, the lowest share of right answers and the highest share of wrong ones, in percent.
BARS = {"screw": (97, 0.5), "juice": (97, 0.5), "cola": (88, 1), "x-sdd": (80, 1.5), "capsule": (95, 1)}
MAX_UNTAUGHT_PASSED = 10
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


def teach(home, name, classes, grade, *flags):
    """Teaches a model from a folder for each class, and returns its input size."""
    with tempfile.TemporaryDirectory() as temp:
        for kind, files in classes.items():
            folder = pathlib.Path(temp) / kind
            rows = [f"{to.name},{part_of(f)}\n" for to, f in zip(copy(files, folder), files, strict=True)]
            (folder / "frames.csv").write_text("file,serial\n" + "".join(rows))
        arguments = [f"--name={name}", f"--grade={grade}", *flags, temp]
        taught = teach_files(BIN, home, name, arguments, ROOT / "build/eval-taught")
    chosen = taught["report"]
    if chosen["grade"] != grade:
        sys.exit(f"{name} did not get the grade {grade}: {taught['notes']}")
    # The model itself must refuse a foreign image, and a busy machine must not make a frame late.
    recipe = home / "recipes" / f"{name}.yaml"
    recipe.write_text(re.sub(r"(?m)^(image|budget|keep|spot_check):.*\n", "", recipe.read_text()) + "budget: 60s\n")
    return "{width} x {height}".format(**chosen)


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


def run_draw(home, jobs, draw, args, counts):
    """Teaches and tests every job with one draw of examples, and adds the outcomes to counts."""
    splits = {name: split(classes, draw) for name, classes in jobs.items()}
    taught = {name: examples for name, (examples, _) in splits.items()}
    # Two classes of grey steel are the hardest case for a blank or foreign image.
    taught["x-sdd-pair"] = dict(random.Random(draw).sample(list(taught["x-sdd"].items()), 2))
    faults = [kind for kind in jobs["cola"] if kind != "Normal" and "untaught" in args.sets]

    def teach_job(name):
        return teach(home, name, taught[name], args.grade, "--classes", "--pass=" + ",".join(taught[name]))

    def teach_without(fault):
        # Taking the size that teaching chose for all nine classes halves the time of the suite.
        side = round(math.sqrt(math.prod(map(int, sizes["cola"].split(" x ")))) / 128) * 128
        others = {kind: files for kind, files in taught["cola"].items() if kind != fault}
        teach(home, fault.lower(), others, args.grade, "--classes", f"--size={side}")

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        sizes = dict(zip(taught, pool.map(teach_job, taught), strict=True))
        list(pool.map(teach_without, faults))
    for name, size in sizes.items():
        counts["size", name][size] += 1
    blanks = [home / "black.png", home / "white.png"]
    for file in blanks:
        Image.new("RGB", (256, 256), file.stem).save(file)
    with node(home) as child:
        for name, (_, tested) in splits.items():
            for kind, images in tested.items():
                for answer in inspect(child, name, images):
                    counts[name][{kind: "right", "unsure": "unsure"}.get(answer["classes"]["image"], "wrong")] += 1
        for name in taught:
            foreign = [v[0] for other in jobs if not name.startswith(other) for v in taught[other].values()]
            counts["foreign"].update(a["verdict"] for a in inspect(child, name, blanks + foreign))
        for fault in faults:
            verdicts = [a["verdict"] for a in inspect(child, fault.lower(), jobs["cola"][fault])]
            counts["untaught"].update(verdicts)
            counts["untaught", fault].update(verdicts)


def cpu_seconds(child):
    fields = pathlib.Path(f"/proc/{child.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def compare_speed(home, screws):
    """Prints the node's CPU time for a tray of twelve screws with both kinds of model, and returns their ratio."""
    taught, tested = split(screws, 0)
    sizes = {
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
            for name in sizes:
                before = cpu_seconds(child)
                inspect(child, name, [file])
                spent[name].append(cpu_seconds(child) - before)
    means = {name: sum(times[1:]) / len(times[1:]) for name, times in spent.items()}  # The first tray warms up.
    for name, mean in means.items():
        print(f"Twelve regions, {name} at {sizes[name]} px: {1000 * mean:.0f} ms of CPU time")
    return means["classifier"] / means["surface"]


def report(counts, jobs):
    """Prints the accuracy, and returns whether each bar is met."""
    met = {}
    print("\n| job | answers | right | wrong | unsure | bars | sizes chosen |\n|---|---|---|---|---|---|---|")
    for name, (least, most) in BARS.items():
        n = counts[name].total()
        right, wrong, unsure = (100 * counts[name][k] / n for k in ("right", "wrong", "unsure"))
        sizes = ", ".join(f"{size} ({times})" for size, times in counts["size", name].items())
        print(f"| {name} | {n} | {right:.1f} | {wrong:.1f} | {unsure:.1f} | {least}; {most} | {sizes} |")
        met[name] = right >= least and wrong <= most
    print(f"\nBlack, white and foreign images that pass: {counts['foreign']['PASS']} of {counts['foreign'].total()}")
    met["foreign images"] = counts["foreign"]["PASS"] == 0
    if untaught := counts["untaught"]:
        share = 100 * untaught["PASS"] / untaught.total()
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
            ratio = compare_speed(pathlib.Path(temp), jobs["screw"])
            print(f"Their ratio is {ratio:.2f}, and its bar is {MAX_CPU_RATIO}.", flush=True)
            met["speed"] = ratio <= MAX_CPU_RATIO
        if args.sets != ["speed"]:
            counts = collections.defaultdict(collections.Counter)
            for draw in range(args.draws):
                with tempfile.TemporaryDirectory() as home:
                    run_draw(pathlib.Path(home), jobs, draw, args, counts)
                so_far = {name: dict(counts[name]) for name in [*BARS, "foreign", "untaught"]}
                print(f"After draw {draw + 1}: {so_far}", file=sys.stderr)
            met |= report(counts, jobs)
    if missed := [name for name, ok in met.items() if not ok]:
        sys.exit("These bars are missed: " + ", ".join(missed))


if __name__ == "__main__":
    main()
