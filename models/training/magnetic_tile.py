#!/usr/bin/env python3
"""Turn a split of the magnetic tiles into what `assay eval` reads, in MVTec AD's form.

    models/training/magnetic_tile.py --data $INSPECTION_DATA/magnetic_tile --split test --out build/magnetic-tile-test

writes into --out:
    images/test/good/NAME.jpg                the normal tiles (MT_Free)
    images/test/KIND/NAME.jpg                those with a defect of a kind (MT_Blowhole, MT_Break, ...), as they are
    images/ground_truth/KIND/NAME_mask.png   the defects' masks, as they are: above grey 127 is the defect

Standard library only. The set has no licence file: use it for tests and research, and do not commit what this writes.
"""

import argparse
import pathlib
import shutil
import sys
from collections import defaultdict

NORMAL = "MT_Free"


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument(
        "--data", type=pathlib.Path, default=pathlib.Path("../shared/data/magnetic_tile"), help="folder of the set"
    )
    p.add_argument("--split", default="test", help="train (normal tiles alone) or test (default: test)")
    p.add_argument("--out", type=pathlib.Path, required=True, help="folder to write; it must not hold anything yet")
    args = p.parse_args()

    split = args.data / f"{args.split}.txt"
    if not split.exists():
        sys.exit(f"{split} does not exist: name the folder of the magnetic tiles with --data")
    if args.out.exists() and any(args.out.iterdir()):
        sys.exit(f"{args.out} holds something already: remove it or name another --out")
    counts = defaultdict(int)
    for line in split.read_text().split():
        source = args.data / line
        kind = source.parent.parent.name
        mask = source.with_suffix(".png")
        if kind != NORMAL and not mask.exists():
            sys.exit(f"{mask} does not exist: a tile with a defect has its mask beside it")
        folder = args.out / "images" / "test" / ("good" if kind == NORMAL else kind)
        folder.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, folder / source.name)
        if kind != NORMAL:
            truth = args.out / "images" / "ground_truth" / kind
            truth.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(mask, truth / f"{source.stem}_mask.png")
        counts[kind] += 1
    kinds = ", ".join(f"{n} {kind}" for kind, n in sorted(counts.items()))
    print(f"{args.out}: {sum(counts.values())} images; {kinds}")


if __name__ == "__main__":
    main()
