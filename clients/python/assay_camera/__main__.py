"""The command line: sends images to a node and prints one line of JSON for each."""

from __future__ import annotations

import argparse
import concurrent.futures
import dataclasses
import json
import logging
import pathlib
import sys
import time

from ._client import NotConnected, UnknownRecipe, connect
from ._verdict import Verdict


def main() -> int:
    p = argparse.ArgumentParser(
        prog="assay-camera",
        description="Send images to a node and print one line of JSON for each.",
        epilog="Exit status: 0 every image was judged by a model and is recorded, 1 an error, 2 wrong usage, "
        "3 it ran to the end, but not all was judged or recorded.",
    )
    p.add_argument(
        "--address",
        action="append",
        help="host:port of a node, as often as there are nodes (the credential's, or 127.0.0.1:7070)",
    )
    p.add_argument("--credential", help="file that an admin made for this camera with 'assay keys create'")
    p.add_argument("--line", default="line-1")
    p.add_argument("--station", default="station-1")
    p.add_argument("--camera", default="camera-1")
    p.add_argument("--recipe", default="", help="the recipe that judges the images (that of the station's job order)")
    p.add_argument("--field", action="append", default=[], metavar="NAME=VALUE", help="one of the plant's own fields")
    p.add_argument("--view", default="")
    p.add_argument("--reference", default="", help="key of the template in the recipe")
    p.add_argument("--budget", type=float, help="seconds until the verdict must be there (the recipe's)")
    p.add_argument("--at-once", type=int, default=4, help="parts on their way at the same time (4)")
    p.add_argument("images", nargs="+", type=pathlib.Path, help="JPEG or PNG files; a file's name is the serial")
    args = p.parse_args()
    if missing := [str(path) for path in args.images if not path.is_file()]:
        p.error(f"not a file: {', '.join(missing)}")
    if not all("=" in field for field in args.field):
        p.error("write each --field as in cavity=3")
    fields = dict(field.split("=", 1) for field in args.field)
    logging.basicConfig(level=logging.WARNING, format="%(message)s")

    def inspect(path: pathlib.Path) -> tuple[pathlib.Path, Verdict, float]:
        image, start = path.read_bytes(), time.monotonic()
        verdict = camera.inspect(
            image,
            captured_at=path.stat().st_mtime,
            serial=path.stem,
            budget=args.budget,
            view=args.view,
            reference=args.reference,
            fields=fields,
        )
        return path, verdict, (time.monotonic() - start) * 1000

    try:
        camera = connect(
            *(args.address or ([] if args.credential else ["127.0.0.1:7070"])),
            credential=args.credential,
            line=args.line, station=args.station, camera=args.camera, recipe=args.recipe, files=True,
        )  # fmt: skip
    except (NotConnected, UnknownRecipe) as e:
        print(f"assay-camera: {e.args[0]}", file=sys.stderr)
        return 1
    unjudged = 0
    with concurrent.futures.ThreadPoolExecutor(args.at_once) as pool:
        for path, verdict, ms in pool.map(inspect, args.images):
            line = {
                "image": path.name,
                "seq": verdict.seq,
                "verdict": verdict.name,
                "by": verdict.by,
                "ms": round(ms, 1),
            }
            if verdict.reason:
                line |= {"reason": verdict.reason, "detail": verdict.detail}
            if verdict.values:
                line["values"] = {name: dataclasses.asdict(value) for name, value in verdict.values.items()}
            if verdict.objects:
                line["objects"] = [dataclasses.asdict(found) for found in verdict.objects]
            print(json.dumps(line), flush=True)
            unjudged += not verdict.judged
    left = camera.close()
    if unjudged or left:
        print(
            f"assay-camera: {unjudged} of {len(args.images)} images were not judged by a model in time, "
            f"{left} frames or notes are not recorded",
            file=sys.stderr,
        )
        return 3
    return 0


if __name__ == "__main__":
    sys.exit(main())
