#!/usr/bin/env python3
"""Run `assay models optimize` on three trained models and real images (`make eval SUITE=optimize`).

It prints the command's report for each model. For pcb-pair and steel, it then measures the int8 graph in OpenVINO
beside the float graph, on images that the command has not seen. The exit status is 1 if the int8 graph is not offered,
if it loses more than 0.5 points, or if good parts alone can calibrate one. Needs Pillow.
"""

import argparse
import contextlib
import csv
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from PIL import Image, ImageChops
from taught_node import ASSAYD, BIN, ROOT, ChildNode, Client, copy, run

MAX_LOSS = 0.5  # in points of mAP or accuracy
INT8 = "openvino-int8"
HERE = pathlib.Path(__file__).resolve().parent


@dataclass
class Test:
    """The arguments of `assay eval`, and the figure to take from its report."""

    arguments: list[str | pathlib.Path]
    metric: str
    read: Callable[[dict], float]


def copy_float_model(name: str, home: pathlib.Path) -> None:
    """Hides a bundled model behind a copy without its own int8 graph, as a plant would have imported it."""
    version = home / "models" / name / "1"
    shutil.copytree(ROOT / "models" / name / "1", version, ignore=shutil.ignore_patterns("model.int8.onnx"))
    manifest = version / "model.yaml"
    manifest.write_text(re.sub(r"(?m)^variants:\n( .*\n)+", "", manifest.read_text()))


def prepare_boards(data: pathlib.Path, home: pathlib.Path) -> Test:
    """The set has no good boards, so a template stands for one, after it was moved by 1 px and saved as JPEG."""
    copy_float_model("pcb-pair", home)
    for split in ("val", "test"):
        run(sys.executable, HERE / "deeppcb.py", "--data", data / "deeppcb", "--split", split, "--out", home / split)
        shutil.copytree(home / split / "recipes", home / "recipes", dirs_exist_ok=True)
    (home / "val/images").rename(home / "bad")
    (home / "bad/coco.json").unlink()
    (home / "good").mkdir()
    with (home / "good/frames.csv").open("w", newline="") as file:
        table = csv.writer(file)
        table.writerow(["file", "view", "reference"])
        for template in sorted(home.glob("val/recipes/deeppcb/*.png")):
            moved = ImageChops.offset(Image.open(template).convert("L"), 1, 0)
            moved.save(home / "good" / f"{template.stem}.jpg", quality=90)
            table.writerow([f"{template.stem}.jpg", "top", template.stem])
    return Test(["-r", "deeppcb", "--iou", "0.33", home / "test/images/coco.json"], "mAP", lambda r: r["all"]["ap"])


def prepare_steel(data: pathlib.Path, home: pathlib.Path) -> Test:
    """The set has no good strip, so the recipe tolerates the class red iron."""
    copy_float_model("steel", home)
    unseen = "test" if (data / "x_sdd/test.txt").exists() else "train"
    for split in ("val", unseen):
        run(sys.executable, HERE / "x_sdd.py", "--data", data / "x_sdd", "--split", split, "--out", home / split)
    (home / "val/recipes").rename(home / "recipes")
    with (home / "recipes/x-sdd.yaml").open("a") as recipe:
        recipe.write("  red iron: {ignore: true}\n")
    (home / "val/images/red iron").rename(home / "good")
    copy(sorted(home.glob("val/images/*/*")), home / "bad")
    return Test(["-r", "x-sdd", home / unseen / "images"], "accuracy", lambda r: r["accuracy"])


def prepare_yolox(data: pathlib.Path, home: pathlib.Path) -> None:
    """The model knows no defect, so a bottle stands for one, and screws and washers for good parts."""
    version = home / "models/yolox-nano/1"
    shutil.copytree(ROOT / "models/examples/yolox-nano/1", version)
    shutil.copyfile(data / "models/yolox_nano/yolox_nano_coco80_416.onnx", version / "model.onnx")
    (home / "recipes").mkdir()
    (home / "recipes/bottles.yaml").write_text(
        'name: bottles\nmodel: yolox-nano\nbudget: 10s\nclasses: {"*": {ignore: true}, bottle: {reject_at: 0.3}}\n'
    )
    copy(sorted(data.glob("boxes/bottles/*/*.jpg")) + sorted(data.glob("photos/cola/*/*.jpg"))[::4], home / "bad")
    copy(sorted(data.glob("boxes/screws/*/*.jpg")) + sorted(data.glob("boxes/bolts_washers/*/*.jpg")), home / "good")


MODELS = {"pcb-pair": prepare_boards, "steel": prepare_steel, "yolox-nano": prepare_yolox}


def optimize(node: ChildNode, model: str, *folders: str | pathlib.Path) -> str:
    """Prints and returns all that the command has printed, which may be a refusal."""
    command = [BIN / "assay", "--addr", node.grpc, "models", "optimize", model, *folders]
    text = subprocess.run(command, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
    print(text, flush=True)
    return text


@contextlib.contextmanager
def node_on(home: pathlib.Path, data: str, *more: str) -> Iterator[ChildNode]:
    settings = [f"models.dir={home}/models", f"recipes.dir={home}/recipes", "inference.measure=0s", *more]
    with ChildNode(ASSAYD, home / data, home / "node.log", settings) as node:
        run(BIN / "assay", "--addr", node.grpc, "status", "--wait=10m")
        yield node


def evaluate(node: ChildNode, home: pathlib.Path, test: Test) -> float:
    """Returns the figure in percent."""
    run(BIN / "assay", "--addr", node.grpc, "eval", "--wait=10m", "--report", home / "report.json", *test.arguments)
    return 100 * test.read(json.loads((home / "report.json").read_text()))


def use_only_int8(home: pathlib.Path, model: str) -> None:
    """Replaces the float graph by the command's, because a node on a busy machine might choose another variant."""
    version = home / "models" / model / "1"
    shutil.copyfile(next(home.glob(f"float/models/*/model.{INT8}.onnx")), version / "model.onnx")
    manifest = version / "model.yaml"
    manifest.write_text(re.sub(r"(?m)^golden:\n( .*\n)+", "", manifest.read_text()))


def measure(data: pathlib.Path, home: pathlib.Path, model: str) -> bool:
    """Prints a model's figures, and returns whether its bars are met."""
    test = MODELS[model](data, home)
    with node_on(home, "float") as node:
        print(f"== {model}\n")
        report = optimize(node, model, "--good", home / "good", "--bad", home / "bad")
        if test is None:
            return "Compared" in report
        print(f"== {model}, with good parts only\n")
        if INT8 in optimize(node, model, "--good", home / "good") or INT8 not in report:
            return False
        before = evaluate(node, home, test)
    use_only_int8(home, model)
    with node_on(home, "int8", "models.providers=[openvino:CPU]") as node:
        after = evaluate(node, home, test)
        newest = Client(node).call("results?page_size=1&simulated=SIMULATED_ONLY")["results"][0]
    print(f"{test.metric} of {model}: {before:.2f} in float, and {after:.2f} in int8\n")
    return after >= before - MAX_LOSS and newest["judgements"][0].get("variant") == "default@openvino"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=pathlib.Path, default=ROOT.parent / "shared/data")
    parser.add_argument("--models", nargs="+", choices=MODELS, default=list(MODELS))
    args = parser.parse_args()
    if not args.data.is_dir():
        sys.exit(f"{args.data} does not exist: name the folder of the sets with --data")
    os.environ.setdefault("ASSAY_OPENVINO_LIB", os.environ.get("ASSAY_TEST_OPENVINO_LIB", ""))
    missed = []
    for model in args.models:
        with tempfile.TemporaryDirectory() as home:
            if not measure(args.data, pathlib.Path(home), model):
                missed.append(model)
    sys.exit(f"a bar is MISSED for {', '.join(missed)}" if missed else 0)


if __name__ == "__main__":
    main()
