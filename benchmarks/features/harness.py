"""Runs a case on each program in turn, and measures its CPU time. benchmarks/features.md explains the method."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from typing import Any, Callable, Iterable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "scripts"), str(ROOT / "clients/python")]
import assay_camera  # noqa: E402
from child_node import ChildNode, end_with_parent  # noqa: E402

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
TIMEOUT = 1800  # in seconds, so that a busy machine makes a case slow but does not fail it


@dataclasses.dataclass(frozen=True)
class Program:
    """One commit's assayd, which has its assay beside it, and the folder with that commit's Python client."""

    assayd: pathlib.Path
    python_client: pathlib.Path | None


@dataclasses.dataclass
class Case:
    """One row of the table."""

    name: str
    run: Callable[[Node], object]  # what is timed
    baseline: Callable[[], object] | None = None  # the same work in a plain way, on one thread
    install: Callable[[Node], object] | None = None  # writes recipes and models before the node starts
    prepare: Callable[[Node], object] | None = None  # runs before each round, and is not timed
    rounds: int = 5  # With more than one, a further round comes first and is not timed.
    operations: int = 1  # how many operations one run does; the table shows the time of one
    baseline_operations: int = 1  # how often the baseline is needed for one operation
    counts_node: bool = True  # False if only the client is of interest
    compares_result: bool = False  # the programs must record the same verdict, values and checksum
    verdict: str = "PASS"  # what they must both record, if results are compared; empty for any verdict
    may_change: tuple[str, ...] = ()  # the beginnings of the keys of recorded() that are not compared
    is_new: bool = False  # the earlier commit lacks the feature


@dataclasses.dataclass(frozen=True)
class Group:
    """Cases that share a node. Each size gets a fresh node."""

    name: str
    sizes: tuple[str, ...]
    cases: Callable[[str], Iterable[Case]]
    settings: tuple[str, ...] = ("inference.measure=200ms",)


def process_ms(pid: int) -> float:
    """Returns the CPU time of a process and all its descendants, whether they are running or have ended."""
    try:
        own = time.clock_gettime(~pid << 3 | 2)  # Linux's CPUCLOCK_SCHED, which is finer than the ticks in /proc
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        children = " ".join(f.read_text() for f in pathlib.Path(f"/proc/{pid}/task").glob("*/children"))
    except OSError:  # The process or one of its threads has just ended.
        return process_ms(pid) if os.path.exists(f"/proc/{pid}") else 0.0
    ended = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
    return 1000 * (own + ended) + sum(process_ms(int(child)) for child in children.split())


class Node(ChildNode):
    """A node in a folder of its own, with the clients through which users reach it."""

    def __init__(self, program: Program, home: pathlib.Path, settings: Iterable[str]) -> None:
        self.program, self.home = program, home
        for folder in ("models", "recipes"):
            (home / folder).mkdir(parents=True)
        folders = [f"{key}.dir={home / key}" for key in ("models", "recipes")]
        super().__init__(program.assayd, home / "data", home / "node.log", [*folders, *settings])
        self.round = 0  # counts the rounds of the current case, so that all programs get the same images
        self.result_id = ""  # of the latest frame
        self.client_ms = 0.0  # the CPU time of all clients so far
        self.done: set[str] = set()  # the steps of once()
        self.resources = contextlib.ExitStack()  # what must be closed before the node stops
        self._cameras: dict[str, assay_camera.Camera] = {}

    def __exit__(self, *error: object) -> None:
        try:
            self.resources.close()
        finally:
            super().__exit__(*error)

    def once(self, step: str) -> bool:
        """Reports whether this is the first call for a step that several cases need."""
        is_first = step not in self.done
        self.done.add(step)
        return is_first

    def write(self, name: str, data: bytes) -> pathlib.Path:
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return path

    def add_recipe(self, name: str, **keys: Any) -> None:
        self.write(f"recipes/{name}.yaml", json.dumps({"name": name, "budget": "10m", **keys}).encode())

    def call(self, path: str, body: bytes | None = None, media: str = "application/octet-stream") -> bytes:
        request = urllib.request.Request(f"http://{self.http}{path}", body, {"Content-Type": media} if body else {})
        try:
            with OPENER.open(request, timeout=TIMEOUT) as answer:
                return answer.read()
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{path}: {error.read()[:500]!r}") from error

    def is_ready(self) -> bool:
        with contextlib.suppress(RuntimeError):
            self.call("/readyz")
            return True
        return False

    def post(self, recipe: str, file: bytes) -> None:
        """Inspects a file with a single call."""
        answer = json.loads(self.call(f"/v1/inspect?recipe={recipe}&budget=600s", file))
        self.judged(answer["resultId"], answer["verdict"], answer.get("detail", ""))

    def send(self, recipe: str, image: Any, pixels: str = "", **keys: Any) -> None:
        """Inspects an image as a camera does. The client's time is not counted."""
        if recipe not in self._cameras:
            camera = assay_camera.connect(self.grpc, line="l", station=recipe, camera="c", recipe=recipe, timeout=600)
            self._cameras[recipe] = self.resources.enter_context(camera)
        verdict = self._cameras[recipe].inspect(image, pixels=pixels, budget=600, **keys)
        self.judged(verdict.result_id, verdict.name, verdict.detail)

    def judged(self, result_id: str, verdict: str, detail: str) -> None:
        """Refuses a frame that was not inspected, whose time would be that of another path."""
        if "UNDETERMINED" in verdict:
            raise RuntimeError(f"the frame was not inspected: {detail}")
        self.result_id = result_id

    def assay(self, *arguments: object) -> str:
        return self.run([self.program.assayd.with_name("assay"), "--addr", self.grpc, *map(str, arguments)])

    def run(self, command: list[Any]) -> str:
        """Runs a program, and adds its CPU time to client_ms."""
        with tempfile.TemporaryFile("w+") as output:
            process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, preexec_fn=end_with_parent
            )
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            self.client_ms += 1000 * (usage.ru_utime + usage.ru_stime)
            output.seek(0)
            text = output.read()
        if process.returncode:
            raise RuntimeError(f"{command[:4]} failed: {text[-1000:]}")
        return text

    def settle(self) -> None:
        """Waits until no thread wants to run, so that the work after an answer counts for its own case."""
        quiet_polls = 0

        def is_quiet() -> bool:
            nonlocal quiet_polls
            quiet_polls += 1
            for stat in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/stat"):
                with contextlib.suppress(OSError):
                    if stat.read_text().rpartition(")")[2][1] in "RD":
                        quiet_polls = 0
            return quiet_polls == 2

        self.wait_until(is_quiet)

    def recorded(self) -> dict[str, object]:
        """Returns the checksum of the latest frame's image, and its verdicts, values, boxes and codes."""
        result = json.loads(self.call(f"/v1/results/{self.result_id}"))["result"]
        judgement = result["judgements"][0]
        findings = {key: judgement.get(key) for key in ("verdict", "defects", "regions", "codes", "imageStats")}
        return {"checksum": result["image"]["xxh128"], **dict(leaves("", findings))}


def leaves(path: str, value: Any) -> Iterator[tuple[str, object]]:
    """Flattens JSON, and leaves out explanations, whose wording may change."""
    if isinstance(value, dict):
        for key in value.keys() - {"cause", "detail", "warning", "model"}:
            yield from leaves(f"{path}/{key}", value[key])
    elif isinstance(value, list):
        for index, entry in enumerate(value):
            yield from leaves(f"{path}/{entry['name'] if path.endswith('/values') else index}", entry)
    else:
        yield path, value


def time_round(case: Case, node: Node) -> float:
    if case.prepare:
        case.prepare(node)
    node.settle()
    node_ms, client_ms = process_ms(node.process.pid), node.client_ms
    case.run(node)
    node.settle()
    node_ms = process_ms(node.process.pid) - node_ms
    return (node_ms * case.counts_node + node.client_ms - client_ms) / case.operations


def measure(case: Case, nodes: list[Node], max_rounds: int) -> list[float]:
    """Returns each node's median CPU time for one operation, in ms."""
    nodes = nodes[:1] if case.is_new else nodes
    times: dict[Node, list[float]] = {node: [] for node in nodes}
    for number in range(case.rounds == 1, min(case.rounds, max_rounds) + 1):
        for node in nodes[:: -1 if number % 2 else 1]:
            node.round = number
            milliseconds = time_round(case, node)
            if number > 0:
                times[node].append(milliseconds)
    if case.compares_result:
        now, before = nodes[0].recorded(), nodes[-1].recorded()
        before = {key: value for key, value in before.items() if not key.startswith(case.may_change)}
        # A check may report further values, so only those of the earlier commit count.
        if changes := [f"{key} was {old}, is {now.get(key)}" for key, old in before.items() if now.get(key) != old]:
            raise RuntimeError(f"the result has changed: {'; '.join(changes[:20])}")
        if case.verdict and now["/verdict"] != f"VERDICT_{case.verdict}":
            raise RuntimeError(f"the verdict is not {case.verdict}, so the case times another path: {now}")
    return [statistics.median(times[node]) for node in nodes]


def measure_baseline(case: Case) -> float | None:
    """Returns the least CPU time of up to four runs, in ms. The first run also builds the baseline's input."""
    if case.baseline is None:
        return None
    times: list[float] = []
    while len(times) < 2 or len(times) < 4 and times[-1] < 100:
        start = time.thread_time()
        case.baseline()
        times.append(1000 * (time.thread_time() - start))
    return min(times) * case.baseline_operations
