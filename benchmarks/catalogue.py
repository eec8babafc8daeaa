#!/usr/bin/env python3
"""Measure many taught products on one node, grade fine in int8, and reduced images (`make bench BENCH=catalogue`).

With --before, an earlier assayd teaches the products, and both programs then serve them in the same run.
The exit status is 1 if a guard is broken. benchmarks/catalogue.md explains the table. Needs numpy and Pillow.
"""

import argparse
import concurrent.futures
import contextlib
import functools
import hashlib
import json
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

import numpy as np
from PIL import Image

ROOT = pathlib.Path(__file__).resolve().parent.parent
ASSAYD = ROOT / "bin/assayd"
GOOD = 8  # images of a product: they fill its memory bank
FRAMES = 10
COPIES = 20

sys.path.append(str(ROOT / "scripts"))
from child_node import ChildNode  # noqa: E402
from teach_files import teach_files  # noqa: E402


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@functools.cache
def digest_of(program):
    return hashlib.sha256(program.read_bytes()).hexdigest()[:8]


def wait(condition):
    deadline = time.monotonic() + 3600
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("the node has not got on for an hour: see its node.log")
        time.sleep(0.05)


def teach(args, name, grade, render, program=None):
    """Returns the folder of a product, which is kept for later runs. render turns a cover into one of its images.

    By default the earliest program teaches, because only its products work with all programs.
    """
    program = program or args.programs[-1]
    home = args.out / "products" / digest_of(program) / name
    if (home / "recipes").exists():
        return home
    shutil.rmtree(home, ignore_errors=True)
    for i, cover in enumerate(sorted((args.out / "covers/good").iterdir())[: GOOD + FRAMES]):
        folder = home / ("good" if i < GOOD else "frames")
        folder.mkdir(parents=True, exist_ok=True)
        render(Image.open(cover).convert("L")).save(folder / f"{name}-{i}.pgm")
    arguments = [f"--name={name}", f"--grade={grade}", "--align=none", home / "good"]
    teach_files(program.parent, home, name, arguments, args.out)
    return home


def products(args, grade, count):
    """Each shows the cover at its own angle and aspect ratio, so the inputs have many sizes."""

    def one(number):
        draw = random.Random(number)
        angle = draw.uniform(0, 360)
        size = draw.randrange(480, 960), draw.randrange(480, 720)
        return teach(args, f"{grade}-{number:03}", grade, lambda cover: cover.rotate(angle).resize(size))

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(one, range(count)))


class Node:
    def __init__(self, args, program):
        self.program = program
        self.home = pathlib.Path(args.stack.enter_context(tempfile.TemporaryDirectory(dir=args.out)))
        self.log = self.home / "node.log"
        self.products = []

    def add(self, homes):
        for home in homes:
            for folder in ("models", "recipes"):
                shutil.copytree(home / folder, self.home / folder, dirs_exist_ok=True, copy_function=os.link)
        self.products += homes
        return self

    @contextlib.contextmanager
    def running(self, *more):
        """Starts the node, and notes the seconds until it is ready."""
        settings = [f"{key}.dir={self.home}/{key}" for key in ("models", "recipes")]
        self.log.unlink(missing_ok=True)
        start = time.monotonic()
        with ChildNode(self.program, self.home / "data", self.log, [*settings, *more]) as child:
            self.process, self.grpc, self.http = child.process, child.grpc, child.http
            wait(self.is_ready)
            self.seconds = time.monotonic() - start
            yield self

    def is_ready(self):
        log = self.log.read_text()
        if self.process.poll() is not None or "level=ERROR" in log:
            sys.exit(log[-2000:])
        with contextlib.suppress(OSError):
            return self.get("readyz")
        return False

    def get(self, path):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{self.http}/{path}") as r:
            return json.load(r)

    def assay(self, *command):
        return run(ROOT / "bin/assay", "--addr", self.grpc, *command)

    def stream(self, home, *flags):
        """Sends a product's frames, and returns the frames/s."""
        out = self.assay("stream", "--json", "-r", home.name, "--station", home.name, *flags, home / "frames")
        *answers, total = out.splitlines()
        return len(answers) / json.loads(total)["summary"]["seconds"]

    def resident_after_frames(self):
        """In MB, with all products loaded."""
        wait(lambda: self.is_ready() and self.log.read_text().count("recipe is active") >= len(self.products))
        for home in self.products:
            self.stream(home)
        if "is unloaded to stay" in self.log.read_text():
            sys.exit("the machine has too little memory to keep all products loaded")
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) * 1024 / 1e6


def megabytes(folder, pattern="*"):
    return [file.stat().st_size / 1e6 for file in folder.rglob(pattern) if file.is_file()]


def medians_in_turns(measure, subjects, rounds):
    """Returns each subject's median of measure(subject). The subjects take turns, so a busy host slows all of them."""
    figures = [[measure(subject) for subject in subjects] for _ in range(rounds)]
    return [statistics.median(of) for of in zip(*figures, strict=True)]


def restart_seconds(nodes):
    """Returns each node's median time until it is ready. An earlier start has already profiled the models."""

    def seconds(node):
        with node.running():
            return node.seconds

    return medians_in_turns(seconds, nodes, rounds=3)


def catalogue(args, grade):
    nodes = [Node(args, program).add(products(args, grade, 30)) for program in args.programs]
    resident = []
    for node in nodes:
        with node.running():
            resident.append(node.resident_after_frames())
            node.assay("job", "--line=line-1", "--station=station-1", "--recipe", node.products[-1].name)
    yield f"30 products, {grade}: resident memory, MB", resident, "<=", 1.1
    yield f"30 products, {grade}: ready for the job order, s", restart_seconds(nodes), "<=", 1.25
    yield f"30 products, {grade}: models on disk, MB", [sum(megabytes(n.home / "data/models")) for n in nodes], "", ""
    if grade == "standard":
        with nodes[0].add(products(args, grade, 100)[30:]).running() as node:
            yield "100 products, standard: resident memory, MB", [node.resident_after_frames()], "at most", 2000


def int8_copies(home, folder):
    """Yields copies of a product under other names. They have only the int8 graph, so a node need not profile them."""
    for number in range(1 + COPIES):
        name = f"copy-{number:02}"
        copy = folder / name
        version = copy / "models" / name / "1"
        shutil.copytree(home / "models" / home.name / "1", version, copy_function=os.link)
        (version / "model.int8.onnx").replace(version / "model.onnx")
        manifest = re.sub(r"(?m)^variants:\n.*\n", "", (version / "model.yaml").read_text())
        (version / "model.yaml").unlink()
        (version / "model.yaml").write_text(f"# {name}\n{manifest}")  # the comment gives the copy its own digest
        recipe = (home / f"recipes/{home.name}.yaml").read_text()
        # The first copy gets the same frame twice, and no frame may be late on a busy machine.
        recipe = re.sub(r"(?m)^image:.*", "image:\n  refuse_repeated: false", recipe)
        recipe = re.sub(r"(?m)^budget:.*", "budget: 60s", recipe)
        shutil.copytree(home / f"recipes/{home.name}-template", copy / f"recipes/{name}-template")
        (copy / f"recipes/{name}.yaml").write_text(recipe.replace(home.name, name))
        (copy / "frames").mkdir()
        shutil.copy(min((home / "frames").iterdir()), copy / "frames")
        yield copy


def own_product(args, program):
    """Returns a product of the grade fine that the given program has taught."""
    return teach(args, "own", "fine", lambda cover: cover, program)


def further(args):
    def cost(program):
        node = Node(args, program)
        first, *others = int8_copies(own_product(args, program), node.home / "copies")
        resident = []
        for homes in ([first], others):
            with node.add(homes).running("inference.measure=0s"):
                resident.append(node.resident_after_frames())
        return (resident[1] - resident[0]) / COPIES

    # One program's cost varies by about 10 % from start to start, which is as much as the guard allows.
    costs = medians_in_turns(cost, args.programs, rounds=7)
    yield "grade fine: memory for each further product, MB", costs, "<=", 1.1


def restart(args):
    nodes = [Node(args, program).add([own_product(args, program)]) for program in args.programs]
    for node in nodes:
        with node.running():
            node.resident_after_frames()
            node.assay("job", "--line=line-1", "--station=station-1", "--recipe", node.products[0].name)
    yield "one product, fine: ready for the job order, s", restart_seconds(nodes), "<=", 1.1


def speed(args):
    [home] = products(args, "fine", 1)
    nodes = [args.stack.enter_context(Node(args, program).add([home]).running()) for program in args.programs]
    rates = medians_in_turns(lambda node: node.stream(home, "--loop=3"), nodes, rounds=7)
    yield "grade fine, frames/s", rates, ">=", 0.95


def with_5_mp(cover):
    pixels = np.asarray(cover.resize((2448, 2048), Image.Resampling.BILINEAR))
    noise = np.random.default_rng(int(pixels.sum())).normal(0, 3.5, pixels.shape)
    return Image.fromarray((pixels + noise).clip(0, 255).astype(np.uint8))


def differing_scores(node, name):
    """Replays a draft that calls every part, because a replay keeps no scores of those that pass."""
    draft = shutil.copytree(node.home / "recipes", node.home / "drafts") / f"{name}.yaml"  # with its template
    draft.write_text(draft.read_text().replace("review_at: 0.5", "review_at: 0.1"))
    node.assay("replay", draft, "--since=1h")
    replay = node.get("v1/replays")["replays"][0]["id"]
    for image in node.get(f"v1/replays/{replay}/images")["images"]:
        result = node.get(f"v1/results/{image['result']}")["result"]
        if result["image"]["format"] == "IMAGE_FORMAT_REDUCED":
            scores = [max(d["score"] for d in j["defects"]) for j in (result["judgements"][0], image["draft"])]
            yield scores[0] != scores[1]


def images(args):
    home = teach(args, "large", "standard", with_5_mp)
    sizes = []
    for program in args.programs:
        with Node(args, program).add([home]).running() as node:
            node.stream(home, "--loop=5")
            if program == ASSAYD:
                differ = list(differing_scores(node, home.name))
        sizes.append(statistics.median(megabytes(node.home / "data/images")))
    yield "a passed raw frame of 5 MP on disk, MB", sizes, "<=", 1.1
    yield f"scores that differ in a replay of {len(differ)} reduced images", [sum(differ)], "at most", 0
    with Node(args, ASSAYD).add([home]).running("images.compress=true") as node:
        node.stream(home)
    for kind in ("raw", "reduced"):
        size = statistics.median(megabytes(node.home / "data/images", f"*.{kind}.zst"))
        yield f"with images.compress: a {kind} image, MB", [size], "", ""


CASES = {
    "speed": speed,
    "images": images,
    "further": further,
    "restart": restart,
    "standard": lambda args: catalogue(args, "standard"),
    "fine": lambda args: catalogue(args, "fine"),
}


def print_row(name, figures, sign, bar):
    """Returns whether the bar is missed. "at most" bounds the figure itself, the other signs its ratio to before."""
    now = figures[0]
    before = figures[1] if len(figures) > 1 else np.nan
    missed = {"<=": now / before > (bar or 0), ">=": now / before < (bar or 0), "at most": now > (bar or 0)}.get(sign)
    cells = ["" if np.isnan(v) else f"{v:.0f}" if v >= 100 else f"{v:.3g}" for v in (now, before, now / before)]
    print(f"| {name} | {' | '.join(cells)} | {sign} {bar}{': WORSE' if missed else ''} |", flush=True)
    return missed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/catalogue", help="has dinov2-small.onnx")
    parser.add_argument("--before", type=pathlib.Path, help="an earlier assayd, with its assay beside it")
    parser.add_argument("--cases", nargs="*", choices=CASES)
    args = parser.parse_args()
    args.programs = [ASSAYD, args.before] if args.before else [ASSAYD]
    if not (args.out / "covers").exists():
        run(ROOT / "bin/assay", "render", "--covers", args.out / "covers")
    print("| | now | before | ratio | guard |\n|---|---|---|---|---|")
    missed = []
    for case in args.cases or CASES:
        with contextlib.ExitStack() as args.stack:
            missed += [print_row(*row) for row in CASES[case](args)]
    sys.exit(int(any(missed)))


if __name__ == "__main__":
    main()
