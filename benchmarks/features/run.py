#!/usr/bin/env python3
"""Time every check, image format, read and export (`make bench BENCH=features`).

The exit status is 1 if a guard is broken or a case fails. benchmarks/features.md explains the table.
"""

from __future__ import annotations

import argparse
import contextlib
import fnmatch
import os
import pathlib
import subprocess
import sys
import tempfile
import traceback

import checks
import formats
import harness
import images
import record
import scenes
import teaching
from harness import Case, Group, Node, Program

GROUPS = [group for module in (checks, formats, images, record, teaching) for group in module.GROUPS]

# The most CPU time that a case may take, as a share of the time of the commit that scripts/bench-features.sh names.
GUARDS = {
    "check/colour-area/5MP": 0.3,
    "check/40-objects/5MP": 0.7,
    "call/bmp/5MP": 0.5,
    "call/tiff/5MP": 0.5,
    "stream/tiff-12-bit/5MP": 0.5,
    "python/BGR8/20MP": 0.35,
    "view/raw-defect/20MP": 0.2,
    "view/jpeg-thumbnail/20MP": 0.4,
    "png/save/5MP": 0.4,
    "png/labels/5MP": 0.4,
    "record/parts-csv/20000": 0.4,
    "record/feed-details/20000": 0.5,
    "record/lot-values/20000": 0.25,
    "teach/product/20": 0.7,
    "teach/product/200x5MP": 0.7,
}


def version(program: Program) -> str:
    return subprocess.check_output([program.assayd, "--version"], text=True).splitlines()[0]


def is_wanted(name: str, patterns: list[str]) -> bool:
    """A pattern matches a whole name, or its first parts. The word "guards" stands for the rows that have one."""
    if not patterns or "guards" in patterns and name in GUARDS:
        return True
    return any(fnmatch.fnmatchcase(f"{name}/", f"{pattern}/*") for pattern in patterns)


def cell(value: float | None) -> str:
    return (
        "" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.2g}" if value < 10 else f"{value:.1f}"
    )


def print_row(name: str, times: list[float], baseline: float | None, is_judged: bool) -> bool:
    """Returns whether the row keeps its guard."""
    now = times[0]
    before = times[1] if len(times) > 1 else None
    share, guard = now / before if before else None, GUARDS.get(name)
    state = "-" if not is_judged or not guard or share is None else "pass" if share <= guard else "WORSE"
    figures = map(cell, (now, baseline, now / baseline if baseline else None, before, share))
    print(f"| {name} | {' | '.join(figures)} | {f'<= {guard}' if guard else ''} | {state} |", flush=True)
    return state != "WORSE"


def run_cases(group: Group, cases: dict[str, Case], programs: list[Program], args: argparse.Namespace) -> bool:
    """Runs cases on fresh nodes, and returns whether all went well."""
    is_good = True
    with tempfile.TemporaryDirectory(prefix="assay-features-") as folder, contextlib.ExitStack() as stack:
        nodes = [Node(program, pathlib.Path(folder, str(i)), group.settings) for i, program in enumerate(programs)]
        for node in nodes:
            for install in dict.fromkeys(case.install for case in cases.values() if case.install):
                install(node)
            stack.enter_context(node).wait_until(node.is_ready)
        for name, case in cases.items():
            try:
                times = harness.measure(case, nodes, 1 if args.quick else case.rounds)
                is_good &= print_row(name, times, harness.measure_baseline(case), args.judge and not args.quick)
            except Exception:  # The other cases are still worth their results.
                is_good = print_failure(name)
    return is_good


def print_failure(name: str) -> bool:
    traceback.print_exc()
    print(f"| {name} | | | | | | | FAILED |", flush=True)
    return False


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--assayd", default=harness.ROOT / "bin/assayd", help="the node, with its assay beside it")
    parser.add_argument("--before", help="an earlier assayd, with its assay beside it")
    parser.add_argument("--before-client", type=pathlib.Path, help="the folder clients/python of that commit")
    parser.add_argument("--cases", nargs="*", default=[], help="such as call, check/colour-area or '*/20MP'")
    parser.add_argument("--sizes", nargs="*", type=scenes.add_size, help="other sizes: 12MP, 1920x1200")
    parser.add_argument("--judge", action="store_true", help="the guards apply to the earlier assayd")
    parser.add_argument("--quick", action="store_true", help="one round of each case, to show that it runs")
    args = parser.parse_args()
    programs = [Program(pathlib.Path(args.assayd).resolve(), harness.ROOT / "clients/python")]
    if args.before:
        programs.append(Program(pathlib.Path(args.before).resolve(), args.before_client))
    for name, program in zip(("now", "before"), programs, strict=False):
        print(f"{name}: {version(program)}")
    print(f"{len(os.sched_getaffinity(0))} cores, load average {os.getloadavg()[0]:.2f}; CPU ms for one operation\n")
    print("| case | now | baseline | times the baseline | before | share of before | guard | state |")
    print("|---|---|---|---|---|---|---|---|", flush=True)
    outcomes = []
    for group in GROUPS:
        for size in args.sizes if args.sizes and group.sizes[0] in scenes.SIZES else group.sizes:
            cases = {f"{group.name}/{case.name}/{size}": case for case in group.cases(size)}
            if cases := {name: case for name, case in cases.items() if is_wanted(name, args.cases)}:
                try:
                    outcomes.append(run_cases(group, cases, programs, args))
                except Exception:
                    outcomes.append(print_failure(f"{group.name}/*/{size}"))
    if not outcomes:
        sys.exit(f"no case matches {' '.join(args.cases)}: name one of {', '.join(g.name for g in GROUPS)}")
    sys.exit(int(not all(outcomes)))


if __name__ == "__main__":
    main()
