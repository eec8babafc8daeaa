#!/usr/bin/env python3
"""Teaches a product on a temporary node, and saves its model and its recipe as files.

    teach_files.py PROGRAMS HOME NAME ARGUMENT...

Evaluations and benchmarks use these files to start fresh nodes with the same model, for example with only one graph.
"""

import json
import pathlib
import shutil
import subprocess
import sys
import zipfile

from child_node import ChildNode


def teaching_data(home, name):
    """Returns the data directory of the node that has taught a product. It contains the product's collection."""
    return home / "teaching" / name


def teach_files(programs, home, name, arguments, backbone_dir=None, cache=None):
    """Runs `assay teach` with the arguments on an empty node, and returns its TeachCollectionResponse.

    programs is the folder with assayd and assay, and backbone_dir the folder with dinov2-small.onnx. The model becomes
    the next version in home/models/NAME, and the recipe is written to home/recipes. The added key "cpu_seconds" has
    the CPU time that the node and its worker have used for the command, which includes the release.

    If cache names a folder, the node keeps its features there, so that later calls need not compute them again.
    """
    data = teaching_data(home, name)
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir(parents=True)
    if cache:
        cache.mkdir(exist_ok=True)
        (data / "teaching-cache").symlink_to(cache)
    settings = ["inference.measure=0s", *([f"models.dir={backbone_dir}"] if backbone_dir else [])]
    archive = data.with_suffix(".zip")
    archive.unlink(missing_ok=True)
    with ChildNode(programs / "assayd", data, data.with_suffix(".log"), settings) as node:

        def assay(*command):
            command = [programs / "assay", "--addr", node.grpc, *command]
            done = subprocess.run(command, capture_output=True, text=True)
            if done.returncode:  # Otherwise stderr has only progress lines, which would break up the caller's table.
                sys.stderr.write(done.stderr)
            done.check_returncode()
            return done.stdout

        # The errors of the model are what is measured, so they must not keep it from being released.
        before = node.cpu_seconds()
        printed = assay("teach", "--json", "--release", "--override", "--reason=evaluation", "--wait=10m", *arguments)
        cpu_seconds = node.cpu_seconds() - before
        assay("products", "export", name, "--out", archive)
        assay("recipes", "export", name, "--dir", home / "recipes")
    unpack_model(archive, home / "models" / name)
    return {**json.loads(printed.splitlines()[0]), "cpu_seconds": cpu_seconds}


def unpack_model(archive, model_dir):
    """Unpacks the only model of a product file, as the next version in model_dir."""
    number = len(list(model_dir.glob("*/model.yaml"))) + 1
    with zipfile.ZipFile(archive) as files:
        for entry in files.namelist():
            if entry.startswith("models/"):
                target = model_dir / str(number) / entry.split("/", 3)[3]
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(files.read(entry))


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    teach_files(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), sys.argv[3], sys.argv[4:])
