#!/usr/bin/env python3
"""Count the parts of real and rendered belts with the camera agent and a node (`make eval SUITE=belt`).

The exit status is 1 if a bar is missed. benchmarks/belts.md describes the method. Needs ffmpeg.
"""

import argparse
import contextlib
import dataclasses
import datetime
import io
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import cv2
import numpy as np
from belt_films import RealBelt, RenderedBelt, encode, ip_camera, write_labels, write_video
from scipy.optimize import linear_sum_assignment
from taught_node import ASSAYD, BIN, ROOT, ChildNode, run

from child_node import end_with_parent, free_address  # isort: skip

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
MAX_GROWTH = 1.1  # of the memory, from the second fifth of a run to the last


def get(address: str, path: str, **query: object) -> Any:
    with OPENER.open(f"http://{address}{path}?{urllib.parse.urlencode(query)}") as response:
        return json.load(response)


def process_tree(pid: int) -> list[int]:
    children = " ".join(file.read_text() for file in pathlib.Path(f"/proc/{pid}/task").glob("*/children"))
    return [pid, *(descendant for child in children.split() for descendant in process_tree(int(child)))]


def usage(pid: int) -> np.ndarray:
    """Returns the CPU seconds and the resident MB of a process and its children."""
    stats = [pathlib.Path(f"/proc/{p}/stat").read_text().rpartition(")")[2].split() for p in process_tree(pid)]
    ticks = sum(int(field) for stat in stats for field in stat[11:15])
    pages = sum(int(stat[21]) for stat in stats)
    return np.array([ticks / os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE") / 1e6])


class Agent:
    """The camera agent, with one camera at a station of its own."""

    def __init__(self, node: ChildNode, work: pathlib.Path, recipe: str, source: dict[str, Any]) -> None:
        self.node = node
        self.station = uuid.uuid4().hex[:8]
        self.address = free_address()
        camera = {"recipe": recipe, "simulated": False, **source}
        config = {"nodes": [node.grpc], "line": "line", "station": self.station, "listen": self.address}
        file = work / "cameras.yaml"
        file.write_text(json.dumps({**config, "cameras": {"camera": camera}}))
        with (work / "agent.log").open("a") as log:
            command: list[str | pathlib.Path] = [BIN / "assay", "cameras", "run", "--config", file]
            self.process = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=end_with_parent)

    def status(self) -> dict[str, Any]:
        with contextlib.suppress(OSError, IndexError):
            return get(self.address, "/api/status")["cameras"][0]
        return {"state": "connecting", "whole": 0}

    def wait_until(self, condition: Callable[[dict[str, Any]], bool]) -> None:
        while not condition(status := self.status()):
            if self.process.poll() is not None or status["state"] == "failed":
                raise RuntimeError(f"the agent has failed: {status}")
            time.sleep(0.1)

    def finish(self) -> None:
        """Waits for the end of the video, and until the agent has nothing more to send."""
        self.wait_until(lambda status: status["state"] == "ended")
        # The last frames are still being searched when the file ends.
        before = None
        while (now := self.status()) != before or now["waiting"]:
            before = now
            time.sleep(1)
        self.stop()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def results(self) -> list[dict[str, Any]]:
        results, token = [], ""
        while True:
            page = get(self.node.http, "/v1/results", station=self.station, page_size=1000, page_token=token)
            results += page["results"]
            if not (token := page.get("nextPageToken")):
                return results

    def periods(self) -> list[dict[str, Any]]:
        today = datetime.datetime.now(datetime.UTC)
        times = {"from": (today - datetime.timedelta(1)).isoformat(), "to": (today + datetime.timedelta(1)).isoformat()}
        report = get(self.node.http, "/v1/stats", station=self.station, **times)
        periods = report.get("unobserved", {"periods": []})["periods"]
        for period in periods:
            began, ended = (datetime.datetime.fromisoformat(period[key]) for key in ("from", "to"))
            period["seconds"] = (ended - began).total_seconds()
        return periods


def place_of(result: dict[str, Any]) -> tuple[float, float, float] | None:
    """Returns the video's time and the part's centre, or None if the part has no window."""
    window = (result.get("frame") or {}).get("window")
    if not window:
        return None
    box = window["place"]
    return float((window.get("videoTime") or "0s")[:-1]), (box["x1"] + box["x2"]) / 2, (box["y1"] + box["y2"]) / 2


def pair_up(distances: np.ndarray) -> dict[int, int]:
    """Gives each row its own column, at a distance of at most 1."""
    rows, columns = linear_sum_assignment(np.where(distances <= 1, distances, 1000))
    return {row: column for row, column in zip(rows, columns, strict=True) if distances[row, column] <= 1}


@dataclasses.dataclass
class Film:
    """A real belt with an alteration."""

    shows: list[int]  # the belt's frame for each frame of the film
    dropped: str = "0"  # see write_video
    dark: range = range(0)
    fault: tuple[float, float] | None = None  # the first frame of a fault, and the one after it
    kills_node: bool = False

    def first_showing(self, frame: int) -> int:
        """Returns the film's frame in which the belt first reaches one of its own frames."""
        return next(i for i, shown in enumerate(self.shows) if shown >= frame)


def films_of(belt: RealBelt) -> dict[str, Film]:
    count, length = len(belt.frames), round(2 * belt.half_frames)
    plain = list(range(count))
    middle = count // 2

    def with_detours(places: list[int], detour: Callable[[int], list[int]]) -> list[int]:
        return [shown for frame in plain for shown in [frame, *(detour(frame) if frame in places else [])]]

    def reversal(frames: int) -> Callable[[int], list[int]]:
        return lambda at: [*range(at - 1, at - frames, -1), *range(at - frames, at + 1)]

    quarters = [count // 4, middle, 3 * count // 4]
    far = min(6 * length, 3 * count // 4)
    return {
        "every frame": Film(plain),
        "every third frame": Film(plain, dropped="mod(n,3)"),
        "stops": Film(with_detours(quarters, lambda at: [at] * 60)),
        "short reversals": Film(with_detours(quarters, reversal(length))),
        "31 lost frames": Film(plain, dropped=f"between(n,{middle},{middle + 30})", fault=(middle, middle + 31)),
        "a dark spell": Film(plain, dark=range(middle, middle + 75), fault=(middle, middle + 75)),
        "a long reversal": Film(with_detours(quarters[2:], reversal(far)), fault=(quarters[2], quarters[2] + 2 * far)),
        "every twelfth frame": Film(plain, dropped="mod(n,12)", fault=(0, count)),
        "a killed node": Film(plain, kills_node=True),
    }


@dataclasses.dataclass
class Count:
    own: int
    lacking: int  # parts without a record of their own
    extra: int
    undetermined: int  # records without a window, which also count as extra
    silent: int  # lacking parts and extra windows outside all periods
    periods: int
    excess: float  # how far the periods exceed the fault, in crossings of the box


def count_film(belt: RealBelt, film: Film, agent: Agent) -> Count:
    results = agent.results()
    seen = []  # the film's frame, and the belt's frame and the height at which the part crossed the line
    for seconds, *centre in filter(None, map(place_of, results)):
        frame = min(round(seconds * belt.rate), len(film.shows) - 1)
        x, y = belt.to_clip(*centre)
        seen.append((frame, film.shows[frame] - (x - belt.length / 2) / belt.speed, y))
    truth = np.array(belt.parts + belt.cut_off)
    crossings = np.reshape(seen, (-1, 3))[:, 1:]
    pairs = pair_up((abs(truth[:, None] - crossings) / [belt.half_frames, belt.half_px]).max(axis=2))
    lacking = [film.first_showing(belt.parts[i][0]) for i in range(len(belt.parts)) if i not in pairs]
    extra = [frame for i, (frame, *_) in enumerate(seen) if i not in pairs.values()]
    periods = [(p["videoSeconds"] * belt.rate, (p["videoSeconds"] + p["seconds"]) * belt.rate) for p in agent.periods()]
    first, end = film.fault or (0, 0)
    excess = sum(to - since - max(min(to, end) - max(since, first), 0) for since, to in periods)
    return Count(
        own=len(belt.parts) - len(lacking),
        lacking=len(lacking),
        extra=len(extra) + len(results) - len(seen),
        undetermined=len(results) - len(seen),
        silent=sum(not any(since <= frame <= to for since, to in periods) for frame in lacking + extra),
        periods=len(periods),
        excess=excess / belt.crossing,
    )


class Suite:
    def __init__(self, node: ChildNode, work: pathlib.Path, arguments: argparse.Namespace) -> None:
        self.node, self.work, self.arguments = node, work, arguments
        self.missed: list[str] = []
        self.counts: dict[str, list[Count]] = {}
        self.belts: list[RealBelt] | None = None

    def require(self, is_met: bool, bar: str) -> None:
        if not is_met:
            self.missed.append(bar)

    def teach(self, name: str, belt: RealBelt | RenderedBelt, frames: Iterator[bytes], labels: dict) -> None:
        if any(r["ref"]["name"] == name for r in get(self.node.http, "/v1/recipes")["recipes"]):
            return
        video = write_video(self.work / "teach.mkv", frames, belt.rate)
        command = [BIN / "assay", "--addr", self.node.grpc, "teach", "--name", name, "--belt", video]
        command += [write_labels(self.work / "labels.json", labels), "--box", ",".join(map(str, belt.box))]
        command += ["--direction", belt.direction, "--all-good", "--grade", "standard", "--release", "--wait=10m"]
        run(*command, "--review-share", f"{self.arguments.review_share:.1%}")

    def real_belts(self) -> list[RealBelt]:
        if self.belts is None:
            self.belts = []
            labels = self.arguments.labels
            for name in self.arguments.belts or json.loads((labels / "videos.json").read_text()):
                files = [folder / f"{name}.mp4" for folder in (self.arguments.data / "belts", *self.arguments.videos)]
                if not any(file.exists() for file in files):
                    print(f"{name} is skipped: put {name}.mp4 into a folder, and name that folder with --videos")
                    continue
                belt = RealBelt(name, next(file for file in files if file.exists()), labels)
                self.teach(name, belt, iter(belt.frames), belt.labels)
                self.belts.append(belt)
        return self.belts

    def play(self, belt: RealBelt, film: Film) -> Count:
        def frames() -> Iterator[bytes]:
            for frame, shown in enumerate(film.shows):
                jpeg = belt.frames[shown]
                yield encode(cv2.imdecode(np.frombuffer(jpeg, np.uint8), 1) // 16) if frame in film.dark else jpeg

        video = {"path": str(write_video(self.work / "film.mkv", frames(), belt.rate, film.dropped))}
        if film.kills_node:
            # Without a rate, a file would wait for the node. At its own rate, it might end before the node is back.
            video["rate"] = belt.rate / 3
        agent = Agent(self.node, self.work, belt.name, {"video": video})
        if film.kills_node:
            agent.wait_until(lambda status: status["whole"] >= len(film.shows) // 4)
            first = agent.status()["whole"]
            self.node.kill()
            time.sleep(3)
            self.node.launch()
            self.node.wait_until(self.node.listens)
            run(BIN / "assay", "--addr", self.node.grpc, "status", "--wait", "5m")
            film.fault = (first, agent.status()["whole"])
            self.require(film.fault[1] < len(film.shows), f"{belt.name}: the killed node is back before the video ends")
        agent.finish()
        return count_film(belt, film, agent)

    def count(self, condition: str) -> list[Count]:
        if condition not in self.counts:
            self.counts[condition] = []
            for belt in self.real_belts():
                c = self.play(belt, films_of(belt)[condition])
                print(
                    f"{condition:20} {belt.name:11} {c.own:3} of {len(belt.parts):3} parts have their own record; "
                    f"{c.extra} extra, of which {c.undetermined} UNDETERMINED; {c.silent} wrong outside "
                    f"{c.periods} periods, which exceed the fault by {c.excess:.2f} crossings"
                )
                self.counts[condition].append(c)
        return self.counts[condition]

    def row_videos(self) -> None:
        counts = self.count("every frame")
        self.require(sum(c.lacking for c in counts) <= 1, "at most one part lacks its own record")
        self.require(sum(c.extra for c in counts) <= 1, "at most one record is extra")
        self.require(all(c.periods <= 1 for c in counts), "at most one false period in a video")

    def row_motion(self) -> None:
        plain = self.count("every frame")
        for condition in ("every third frame", "stops", "short reversals"):
            counts = self.count(condition)
            changes = [abs(a.lacking - b.lacking) + abs(a.extra - b.extra) for a, b in zip(plain, counts, strict=True)]
            self.require(sum(changes) <= 2, f"{condition}: the same counts within two records")
            self.require(all(c.periods <= 1 for c in counts), f"{condition}: at most one false period in a video")

    def row_faults(self) -> None:
        for condition in ("31 lost frames", "a dark spell", "a long reversal", "every twelfth frame", "a killed node"):
            counts = self.count(condition)
            self.require(not any(c.silent for c in counts), f"{condition}: one record, or inside a period")
            self.require(all(c.excess <= 2 for c in counts), f"{condition}: periods exceed it by at most two crossings")

    def row_rendered(self) -> None:
        lesson = RenderedBelt.mixed(300, 0, seed=1)
        self.teach("biscuits", lesson, lesson.frames(), {frame: lesson.boxes(frame) for frame in (60, 200)})
        belt = RenderedBelt.mixed(self.arguments.parts, 0.05, seed=2)
        video = write_video(self.work / "film.mkv", belt.frames(), belt.rate)
        agent = Agent(self.node, self.work, "biscuits", {"video": {"path": str(video)}})
        agent.finish()
        results = agent.results()
        judged = [(result, place) for result in results if (place := place_of(result))]
        found = np.reshape([(x - belt.step * round(at * belt.rate), y) for _, (at, x, y) in judged], (-1, 2))
        truth = np.array([(part.start, part.lane) for part in belt.parts])
        pairs = pair_up(abs(truth[:, None] - found).max(axis=2) / (belt.side / 2))
        passed = {i for i, record in pairs.items() if judged[record][0]["effective"]["verdict"] == "VERDICT_PASS"}
        bad = {i for i, part in enumerate(belt.parts) if part.is_defective}
        good = len(belt.parts) - len(bad)
        share = self.arguments.review_share
        flagged = len(pairs.keys() - bad - passed)
        print(
            f"rendered: {len(pairs)} of {len(belt.parts)} parts have their own window, {len(results) - len(pairs)} "
            f"records are extra, {len(agent.periods())} periods; {len(passed & bad)} of {len(bad)} defects pass; "
            f"{flagged} of {good} good parts are flagged ({flagged / good:.1%}, review share {share:.0%})"
        )
        undetermined = len(results) - len(judged)
        self.require(len(belt.parts) - len(pairs) <= undetermined, "rendered: no part passes in silence")
        self.require(not passed & bad, "rendered: no defect passes")
        self.require(flagged <= 2 * share * good, "rendered: at most twice the review share is flagged")

    def row_speed(self) -> None:
        belt = RenderedBelt.two_lanes(10)
        self.teach("two-lanes", belt, belt.frames(0, 600), {frame: belt.boxes(frame) for frame in (100, 250)})
        loop = list(belt.frames(300, 600))
        with ip_camera(loop, (belt.width, belt.height), belt.rate) as url:
            self.measure("speed, IP camera", {"rtsp": {"url": url}})
        video = write_video(self.work / "film.mkv", loop * (self.arguments.seconds // 10 + 3), belt.rate)
        self.measure("speed, video file", {"video": {"path": str(video), "rate": belt.rate}})

    def measure(self, name: str, source: dict[str, Any]) -> None:
        agent = Agent(self.node, self.work, "two-lanes", source)
        agent.wait_until(lambda status: status["whole"] >= 300)
        began, before = time.monotonic(), agent.status()["recorded"]
        samples = []
        for _ in range(51):
            samples.append([usage(agent.process.pid), usage(self.node.process.pid)])
            seconds, parts = time.monotonic() - began, agent.status()["recorded"] - before
            time.sleep(self.arguments.seconds / 50)
        agent.stop()
        cpu, memory = np.transpose(samples, (2, 0, 1))
        cores = (cpu[-1] - cpu[0]) / seconds
        early, late = (np.median(memory[part].sum(axis=1)) for part in (slice(10, 20), slice(40, None)))
        periods = len(agent.periods())
        print(
            f"{name}: {cores.sum():.2f} cores (agent and decoder {cores[0]:.2f}, node {cores[1]:.2f}) for "
            f"{parts / seconds:.2f} parts/s over {seconds:.0f} s, {periods} periods; {early:.0f} MB, then {late:.0f} MB"
        )
        self.require(cores.sum() <= 1, f"{name}: at most one core")
        self.require(late <= MAX_GROWTH * early, f"{name}: flat memory")
        self.require(abs(parts / seconds - 5) < 0.2 and not periods, f"{name}: every part is recorded")


def main() -> int:
    rows = [name.removeprefix("row_") for name in vars(Suite) if name.startswith("row_")]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--videos", type=pathlib.Path, nargs="+", default=[], help="further folders with NAME.mp4")
    parser.add_argument("--labels", type=pathlib.Path, default=pathlib.Path(__file__).with_name("belts"))
    parser.add_argument("--rows", nargs="+", choices=rows, default=rows)
    parser.add_argument("--belts", nargs="+", help="the real belts to use (default: all that have labels)")
    parser.add_argument("--parts", type=int, default=3000, help="of the row rendered")
    parser.add_argument("--review-share", type=float, default=0.05, help="default: that of a model of 300 parts")
    parser.add_argument("--seconds", type=int, default=600, help="of each run of the row speed")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder that keeps the logs and the taught products")
    arguments = parser.parse_args()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    with tempfile.TemporaryDirectory() as temporary:
        work = (arguments.keep or pathlib.Path(temporary)).resolve()
        work.mkdir(exist_ok=True)
        # The agent must find a killed node again at the same address.
        settings = [f"listen.grpc={free_address()}"]
        with ChildNode(ASSAYD, work / "data", work / "node.log", settings) as node:
            suite = Suite(node, work, arguments)
            for row in arguments.rows:
                getattr(suite, f"row_{row}")()
    for bar in suite.missed:
        print("MISSED:", bar)
    return 1 if suite.missed else 0


if __name__ == "__main__":
    sys.exit(main())
