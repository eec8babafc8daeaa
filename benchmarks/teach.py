#!/usr/bin/env python3
"""Measure what an engineer waits for while setting up a product (`make bench BENCH=teach`).

With --before, an older assayd does the same jobs in the same run. The exit status is 1 if a guard is broken or a case
fails. benchmarks/teach.md explains the table. Needs Pillow.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import functools
import json
import math
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import traceback
import urllib.error
import urllib.request
import uuid

from PIL import Image

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "scripts"))
from child_node import ChildNode, end_with_parent  # noqa: E402
from teach_files import teach_files  # noqa: E402

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
PRODUCT = "capsule"
# The editor's work has starved if it has not finished beside a line within this many seconds.
LONGEST_LINE = 180
MIN_FRAMES = 50  # In a shorter line, a single late frame would break the guard.
NO_SLOWER = 0.9  # The guard on a speedup allows for noise, because each job runs only once.
COUNT_RECIPE = """name: wheel
budget: 60s
image: {size: [2448, 2048]}
tools: {count: {count: {object: bright, min: 1, max: 1, diameter_px: 40}}}
regions: [{name: all, tool: count, box: [0, 0, 2448, 2048]}]
"""

Cost = collections.namedtuple("Cost", "cpu wall")
# figures has our figure, and then that of the earlier commit. speedup is a guard on their ratio, and least on ours.
Row = collections.namedtuple("Row", "name figures speedup least", defaults=(None, None))


def run(*command):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{command[:4]} failed: {done.stdout[-1000:]}{done.stderr[-1000:]}")
    return done.stdout


def cpu_seconds():
    """Returns the CPU time of this process and of all its descendants, whether they are running or have ended."""
    children, ticks = collections.defaultdict(list), {}
    for file in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = file.read_text().rpartition(")")[2].split()
            children[int(fields[1])].append(int(file.parent.name))
            ticks[int(file.parent.name)] = sum(map(int, fields[11:15]))  # utime, stime, cutime and cstime

    def total(pid):
        return ticks[pid] + sum(map(total, children[pid]))

    return total(os.getpid()) / os.sysconf("SC_CLK_TCK")


def stopwatch():
    """Returns a function that gives the Cost since this call."""
    cpu, wall = cpu_seconds(), time.monotonic()
    return lambda: Cost(cpu_seconds() - cpu, time.monotonic() - wall)


def cost_rows(name, costs, cpu=None, wall=None):
    yield Row(f"{name}: CPU s", [cost.cpu for cost in costs], cpu)
    yield Row(f"{name}: s by the clock", [cost.wall for cost in costs], wall)


class Node(ChildNode):
    """A node in a new folder, which starts with a copy of the given product."""

    def __init__(self, bench, program, product=None, settings=()):
        self.bench = bench
        self.cli = program.with_name("assay") if program.with_name("assay").exists() else bench.cli
        home = bench.new_home()
        if product:
            shutil.copytree(product / "recipes", home / "recipes", dirs_exist_ok=True)
            shutil.copytree(product / "models" / PRODUCT / "1", home / "models" / PRODUCT / "1")
        folders = [f"{key}.dir={home}/{key}" for key in ("models", "recipes")]
        super().__init__(program, home / "data", home / "node.log", [*folders, *settings])

    def assay(self, *command):
        return run(self.cli, "--addr", self.grpc, *command)

    def call(self, path, body=None, media="application/json"):
        request = urllib.request.Request(f"http://{self.http}/v1/{path}", body, {"Content-Type": media})
        try:
            with OPENER.open(request, timeout=1800) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{path}: {error.read()[:1000]}") from error

    def post_form(self, path, images, **fields):
        boundary = uuid.uuid4().hex
        parts = [(f'name="{key}"', str(value).encode()) for key, value in fields.items()]
        parts += [(f'name="image"; filename="{file.name}"', file.read_bytes()) for file in images]
        head = f"--{boundary}\r\nContent-Disposition: form-data; "
        body = b"".join(f"{head}{name}\r\n\r\n".encode() + data + b"\r\n" for name, data in parts)
        return self.call(path, body + f"--{boundary}--\r\n".encode(), f"multipart/form-data; boundary={boundary}")

    def create(self, name, images):
        """Teaches and releases a new product."""
        self.assay("teach", f"--name={name}", "--release", *self.bench.flags, *images)

    def propose(self, image):
        request = json.dumps({"edited": {"yaml": COUNT_RECIPE}, "propose": True})
        [sketch] = self.post_form("try", [image], request=request)["sketches"]
        if not sketch.get("proposal"):
            raise RuntimeError(f"nothing was proposed for {image.name}: {sketch.get('refusal')}")

    def judging_version(self, image):
        """Sends a frame, and returns the version of the model that has judged it."""
        answer = json.loads(self.assay("stream", "--json", "-r", PRODUCT, image).splitlines()[0])
        return self.call(f"results/{answer['result_id']}")["result"]["judgements"][0]["model"]["version"]

    def versions(self):
        return {m["ref"]["version"] for m in self.call("models")["models"] if m["ref"]["name"] == PRODUCT}

    def is_idle(self):
        cost = stopwatch()
        time.sleep(0.5)
        return cost().cpu < 0.1

    def settle(self):
        """Waits until the product runs and the node is idle, so that no earlier work counts for the next job."""
        self.wait_until(lambda: "recipe is active" in self.log.read_text())
        self.judging_version(self.bench.frames[0])
        self.wait_until(self.is_idle)

    def add_version(self, job):
        """Runs a job that writes a new version. Returns the Cost until the node lists it, and the whole Cost."""
        known = self.versions()
        cost = stopwatch()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            work = pool.submit(job)
            has_ended = False
            while self.versions() == known:
                if has_ended:
                    raise RuntimeError(f"no version was written: {work.result()}")
                has_ended = bool(concurrent.futures.wait([work], 0.2).done)
            written = cost()
            work.result()
        return written, cost()


class Bench:
    def __init__(self, args, folder):
        self.args = args
        self.folder = folder
        self.cli = args.assay.resolve()
        self.programs = [pathlib.Path(program).resolve() for program in (args.assayd, args.before) if program]
        self.few, self.many, self.more, self.proposals = (6, 6, 4, 1) if args.quick else (20, 150, 10, 10)
        self.flags = ["--cycle-time=60s", *(["--grade=standard", "--size=128"] if args.quick else ["--grade=fine"])]
        self.good = self.photos("capsule/train/good", self.many + self.more)
        self.frames = self.photos("capsule/test/good", 20)
        self.first_product = functools.cache(self.teach_first)

    def photos(self, folder, count):
        files = sorted((self.args.data / "teach" / folder).resolve().glob("*.jpg"))
        if len(files) < count:
            sys.exit(f"{self.args.data}/teach/{folder} has fewer than {count} images: set INSPECTION_DATA")
        return files[:count]

    def new_home(self):
        home = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        for name in ("models", "recipes", "images/good"):
            (home / name).mkdir(parents=True)
        if not self.args.quick:
            shutil.copy(self.args.backbone, home / "models")
        return home

    def copies(self, images):
        """Returns a folder that has the images in its subfolder good."""
        folder = self.new_home() / "images"
        for file in images:
            shutil.copy(file, folder / "good")
        return folder

    @functools.cached_property
    def wheels(self):
        files = []
        for photo in self.photos("fryum/train/good", self.proposals):
            files.append(self.folder / photo.name)
            Image.open(photo).resize((2448, 2048), Image.Resampling.BICUBIC).save(files[-1], quality=90)
        return files

    def teach(self, program, home, images):
        """Writes the next version of the product into home/models, and its recipe into home/recipes."""
        arguments = [f"--name={PRODUCT}", *self.flags, *images]
        teach_files(program.parent, home, PRODUCT, arguments, self.new_home() / "models")

    def teach_first(self, program):
        home = self.new_home()
        self.teach(program, home, self.good[: self.few])
        return home


def first(bench):
    costs = []
    for program in bench.programs:
        with Node(bench, program) as node:
            node.wait_until(node.is_idle)
            costs.append(node.add_version(functools.partial(node.create, PRODUCT, bench.good[: bench.few]))[0])
    yield from cost_rows(f"a first teaching from {bench.few} images", costs, NO_SLOWER, NO_SLOWER)


def again(bench):
    costs = []
    for program in bench.programs:
        with Node(bench, program) as node:
            node.create(PRODUCT, bench.good[: bench.many])
            node.settle()
            costs.append(node.add_version(functools.partial(teach_again, node, bench.copies(bench.good[bench.many :]))))
    name = f"teaching again with {bench.many} + {bench.more} images"
    yield from cost_rows(name, [cost for cost, _ in costs], NO_SLOWER, NO_SLOWER)
    yield from cost_rows("the same, until the node answers", [cost for _, cost in costs])


def teach_again(node, images):
    node.assay("collection", "add", PRODUCT, images, "--use=teaching")
    taught = node.call(f"collections/{PRODUCT}/teach", b'{"by": "bench"}')["images"]
    if len(taught) <= node.bench.many:
        raise RuntimeError(f"only {len(taught)} images were taught")


def load(bench):
    costs = []
    for program in bench.programs:
        home = bench.first_product(program)
        bench.teach(program, home, bench.good[: bench.few + 2])
        with Node(bench, program, home) as node:
            node.settle()
            cost = stopwatch()
            node.assay("models", "push", home / "models" / PRODUCT / "2")
            pushed = cost()
            node.assay("recipes", "release", f"{PRODUCT}@2", "--reason=benchmark")
            if node.judging_version(bench.frames[1]) != "2":
                raise RuntimeError("the first version still judges the frames")
            costs.append((cost(), pushed))
    yield from cost_rows("loading a second version, until it judges", [cost for cost, _ in costs], NO_SLOWER)
    yield Row("of that, the upload: CPU s", [pushed.cpu for _, pushed in costs])


def propose(bench):
    costs = []
    wheels = bench.wheels[:2]
    for program in bench.programs:
        with Node(bench, program) as node:
            node.wait_until(node.is_idle)
            cost = stopwatch()
            for wheel in wheels:
                node.propose(wheel)
            costs.append(Cost(*(seconds / len(wheels) for seconds in cost())))
    yield from cost_rows("a proposed count on 5 MP", costs, NO_SLOWER)


def beside_editor(bench, node, rate, budget_ms):
    """Runs a line until the editor's jobs have finished. Returns the line's answers, and how many jobs finished."""
    wheels = bench.wheels
    flags = ["--json", "--loop=0", "--no-serial", "--camera=line", f"--rate={rate}", f"--budget={budget_ms:.0f}ms"]
    command = [node.cli, "--addr", node.grpc, "stream", "-r", PRODUCT, *flags, *bench.frames]
    log = node.log.with_name("line.json")
    with contextlib.ExitStack() as stack:
        editor, teacher = (stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)) for _ in range(2))
        output = stack.enter_context(log.open("w"))
        camera = stack.enter_context(subprocess.Popen(command, stdout=output, preexec_fn=end_with_parent))
        stack.callback(camera.send_signal, signal.SIGINT)
        node.wait_until(lambda: log.stat().st_size > 0, timeout=60)
        jobs = [editor.submit(node.propose, wheel) for wheel in wheels]
        jobs.append(teacher.submit(node.create, "other", bench.good[-bench.few :]))
        finished = [job.result() for job in concurrent.futures.wait(jobs, LONGEST_LINE).done]
        node.wait_until(lambda: log.read_text().count("\n") >= MIN_FRAMES, timeout=LONGEST_LINE)
        if camera.poll() is not None:
            raise RuntimeError("the line has stopped early")
    *answers, _summary = map(json.loads, log.read_text().splitlines())
    return answers, len(finished)


def line(bench, threads):
    program = bench.programs[0]
    with Node(bench, program, bench.first_product(program), [f"inference.threads={threads}"]) as node:
        node.settle()
        capacity = json.loads(node.assay("bench", "--json", "-r", PRODUCT, "--seconds=6", bench.frames[0].parent))
        rate = capacity["frames_per_second"] / 2
        budget_ms = 5 * 1000 * threads / capacity["frames_per_second"]
        answers, finished = beside_editor(bench, node, rate, budget_ms)
    in_time = statistics.mean(a["source"].lower() == "model" and a["latency_ms"] <= budget_ms for a in answers)
    name = f"line-{threads}: {len(answers)} frames at {rate:.1f}/s, % within {budget_ms:.0f} ms"
    yield Row(name, [100 * in_time], least=98)
    yield Row("proposals and teachings that finished beside that line", [finished], least=bench.proposals + 1)


CASES = {
    "first": first,
    "again": again,
    "load": load,
    "propose": propose,
    "line-1": lambda bench: line(bench, 1),
    "line-2": lambda bench: line(bench, 2),
}


def print_row(row, is_quick):
    """Returns whether the row breaks its guard."""
    now, before = [*row.figures, math.nan][:2]
    speedup = before / max(now, 0.01)
    guard, figure = (row.least, now) if row.least else (row.speedup, speedup)
    state = "-" if is_quick or not guard or math.isnan(figure) else "pass" if figure >= guard else "WORSE"
    cells = ["" if math.isnan(value) else f"{value:.3g}" for value in (now, before, speedup)]
    print(f"| {row.name} | {' | '.join(cells)} | {f'>= {guard}' if guard else ''} | {state} |", flush=True)
    return state == "WORSE"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--assayd", default=ROOT / "bin/assayd", help="the node to measure")
    parser.add_argument(
        "--assay", type=pathlib.Path, default=ROOT / "bin/assay", help="unless one is beside the assayd"
    )
    parser.add_argument("--before", help="an earlier assayd, with its assay beside it")
    parser.add_argument("--backbone", default=ROOT / "bin/dinov2-small.onnx")
    parser.add_argument("--data", type=pathlib.Path, default=os.environ.get("INSPECTION_DATA", "../shared/data"))
    parser.add_argument("--cases", nargs="*", choices=CASES, help="default: all")
    parser.add_argument("--quick", action="store_true", help="only show that the cases run, with a tiny model")
    args = parser.parse_args()
    failed = False
    with tempfile.TemporaryDirectory(prefix="assay-teach-") as folder:
        bench = Bench(args, pathlib.Path(folder))
        for name, program in zip(("now", "before"), bench.programs):
            print(f"{name}: {run(program, '--version').splitlines()[0]}")
        print(f"{len(os.sched_getaffinity(0))} cores, load average {os.getloadavg()[0]:.2f}\n")
        print("| | now | before | times as fast | guard | state |\n|---|---|---|---|---|---|", flush=True)
        for case in args.cases or CASES:
            try:
                for row in CASES[case](bench):
                    failed |= print_row(row, args.quick)
            except Exception:  # The other cases take minutes, and are still worth their results.
                traceback.print_exc()
                print(f"| {case} | | | | | FAILED |", flush=True)
                failed = True
    sys.exit(int(failed))


if __name__ == "__main__":
    main()
