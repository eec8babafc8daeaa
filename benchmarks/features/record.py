"""Lists, feeds, statistics and exports of one lot of parts, of which a tenth has failed. Each has four values."""

from __future__ import annotations

import csv
import functools
import hashlib
import io
import json
import shutil
import sqlite3
import time
import urllib.parse
from typing import Callable, Iterator

import cv2
import scenes
from harness import Case, Group, Node

READS = {
    "results": "results?page_size=1000",
    "review-queue": "results?open=true",
    "serial": "results?serial=SN0000777",
    "search": "results?search=0777",
    "parts": "parts?page_size=1000",
    "feed": "parts/changes?cursor=0&page_size=1000",
    "feed-details": "parts/changes?cursor=0&details=true",
    "interlock": "interlock?serial=SN0000777&line=line-1&station=s",
    "status": "status",
    "products": "products",
    "stations": "stations",
    "audit": "audit",
    "alarms": "alarms",
    "last-part": "stations/last-part?line=line-1&station=s",
    "last-frames": "stations/frames?line=line-1&station=s",
    "line-events": "line-events?line=line-1&from={start}&to={now}",
    "lost-parts": "lost-parts?line=line-1&lot=L1&reason={reason}",
}

# Each summary names the table over which its baseline makes one pass.
SUMMARIES = {
    "stats": ("stats?period=day", "results"),
    "stats-by-class": ("stats?period=day&by=class", "defects"),
    "stats-by-location": ("stats?period=day&by=location&recipe=r", "defects"),
    "defect-change": ("defect-change?line=line-1&station=s&recipe=r&at={now}", "defects"),
    "alarm-suggestions": ("alarms/suggestions?line=line-1&station=s", "parts"),
    "lot": ("lot?line=line-1&lot=L1", "parts"),
    "lot-values": ("characteristics?recipe=r", "values"),
    "line-values": ("characteristics?line=line-1", "values"),
}

EXPORTS = {
    "parts": ("csv", "xlsx"),
    "results": ("csv", "ndjson", "parquet", "xlsx"),
    "defects": ("csv",),
    "values": ("csv", "dfq", "xlsx"),
}


def install(node: Node) -> None:
    region = {
        "name": "r",
        "tool": "t",
        "box": [0, 0, 32, 32],
        "repeat": {"rows": 2, "columns": 2, "pitch_px": [32, 32]},
    }
    node.add_recipe(
        "r",
        image={"size": [64, 64], "refuse_repeated": False},
        tools={"t": {"brightness": {"min": 60, "max": 250}}},
        regions=[region],
    )


def fill(node: Node, parts: int) -> None:
    if not node.once("fill"):
        return
    tile = cv2.resize(scenes.grey(scenes.photo("0.3MP")), (64, 64))
    good, bad = scenes.encode(".jpg", tile // 2 + 100), scenes.encode(".jpg", tile // 4)
    for number in range(parts):
        file = good if number % 10 else bad
        node.write(f"parts/SN{number:07}.jpg", file[:2] + b"\xff\xfe\x00\x0a%08d" % number + file[2:])
    node.assay("stream", "-q", "-r", "r", "--lot=L1", "--station=s", node.home / "parts")
    shutil.rmtree(node.home / "parts")


def timestamp() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def flat_table(text: bytes) -> sqlite3.Connection:
    head, *rows = csv.reader(io.StringIO(text.decode()))
    database = sqlite3.connect(":memory:")
    database.execute(f"create table t ({','.join(f'c{i}' for i in range(len(head)))})")
    database.executemany(f"insert into t values ({','.join('?' * len(head))})", rows)
    return database


def cases(size: str) -> Iterator[Case]:
    """The baselines are floors: encoding an answer as JSON, or counting or exporting the rows of a flat table."""
    nodes: list[Node] = []
    arguments = {"start": timestamp()}

    def prepare(node: Node) -> None:
        fill(node, int(size))
        nodes.append(node)
        arguments["now"] = timestamp()
        if "reason" not in arguments:
            groups = json.loads(node.call("/v1/stats?by=reason&line=line-1&lot=L1"))["groups"]
            arguments["reason"] = urllib.parse.quote(groups[0]["reason"])

    def get(node: Node, path: str) -> bytes:
        return node.call(f"/v1/{path.format(**arguments)}")

    def case(name: str, path: str, baseline: Callable[[], object] | None, rounds: int) -> Case:
        return Case(name, lambda node: get(node, path), baseline, install, prepare, rounds)

    answer = functools.cache(lambda path: json.loads(get(nodes[0], path)))
    rows = functools.cache(lambda table: flat_table(nodes[0].call(f"/v1/export/{table}?format=csv&recipe=r")))

    def encode_answer(path: str) -> str:
        return json.dumps(answer(path))

    def count_rows(table: str) -> object:
        return rows(table).execute("select count(distinct c0) from t").fetchall()

    def write_rows(table: str) -> None:
        csv.writer(io.StringIO()).writerows(rows(table).execute("select * from t"))

    for name, path in READS.items():
        yield case(name, path, functools.partial(encode_answer, path), 3)
    # A node remembers the values that it has read, so the first poll is timed on its own.
    yield case("lot-values-first", SUMMARIES["lot-values"][0], functools.partial(count_rows, "values"), 1)
    for name, (path, table) in SUMMARIES.items():
        yield case(name, path, functools.partial(count_rows, table), 3)
    for table, formats in EXPORTS.items():
        for kind in formats:
            path = f"export/{table}?format={kind}&recipe=r"
            export = case(f"{table}-{kind}", path, functools.partial(write_rows, table), 1)
            export.is_new = kind == "xlsx"
            yield export

    yield case("audit-export", "audit/export", None, 3)

    def back_up(node: Node) -> None:
        node.run([*node.command, "backup", node.home / "backup.tar.zst"])

    def hash_files() -> object:
        return [hashlib.sha256(f.read_bytes()).digest() for f in (nodes[0].home / "data").rglob("*") if f.is_file()]

    yield Case("backup", back_up, hash_files, install, prepare, rounds=1)


GROUPS = [Group("record", ("2000", "20000"), cases)]
