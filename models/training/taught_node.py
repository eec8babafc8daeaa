"""Runs `assay teach` and a node for eval_taught.py. A home is a folder with models/ and recipes/."""

import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request
import uuid

import numpy as np
from PIL import Image

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BIN = pathlib.Path(os.environ.get("EVAL_BIN", ROOT / "bin"))
ASSAYD = BIN / "assayd"

sys.path.append(str(ROOT / "scripts"))
from child_node import ChildNode  # noqa: E402
from teach_files import teach_files, teaching_data  # noqa: E402


def run(*command, accepted=(0,)):
    """Returns a command's output, and raises an error unless its exit status is one of the accepted ones."""
    done = subprocess.run(command, check=False, stdout=subprocess.PIPE, text=True)
    if done.returncode not in accepted:
        done.check_returncode()
    return done.stdout


def make_serials_unique(folder):
    """Renames a folder's files. A name is sent as the serial, and an earlier defect under it would stand."""
    prefix = uuid.uuid4().hex
    for file in list(folder.iterdir()):
        file.rename(folder / f"{prefix}-{file.name}")


def copy(images, folder):
    """Copies images into a folder, named so that they keep their order."""
    folder.mkdir(parents=True, exist_ok=True)
    return [shutil.copyfile(path, folder / f"{i:03}{path.suffix}") for i, path in enumerate(images)]


def annotate(files, boxes, label="defect"):
    """Writes the boxes of each file, [x1, y1, x2, y2] in px, beside the files."""
    pairs = [(i, box) for i, of in enumerate(boxes, 1) for box in of]
    coco = {
        "images": [{"id": i, "file_name": file.name} for i, file in enumerate(files, 1)],
        "categories": [{"id": 1, "name": label}],
        "annotations": [
            {"id": k, "image_id": i, "category_id": 1, "bbox": [x1, y1, x2 - x1, y2 - y1]}
            for k, (i, (x1, y1, x2, y2)) in enumerate(pairs, 1)
        ],
    }
    (files[0].parent / "annotations.json").write_text(json.dumps(coco))


def teach(home, good, flags, defects=None, boxes=None, serials=None, backbone_dir=None):
    """Makes the next version, and returns the response of the node that has taught it.

    defects has the images of each folder of bad parts, and boxes has the boxes of each image of defects["defect"].
    serials names the part of an image, by its path.
    """
    with tempfile.TemporaryDirectory() as name:
        temp = pathlib.Path(name)
        files = {}
        for folder, images in {"good": good, **(defects or {})}.items():
            files[folder] = copy(images, temp / folder)
            if images[0] in (serials or {}):
                rows = [f"{file.name},part-{serials[p]}\n" for file, p in zip(files[folder], images, strict=True)]
                (temp / folder / "frames.csv").write_text("file,serial\n" + "".join(rows))
        if boxes:
            annotate(files["defect"], boxes)
        arguments = ["--name=part", *flags, temp if defects else temp / "good"]
        taught = teach_files(BIN, home, "part", arguments, backbone_dir)
    # The model is measured, so it must score every image: also a gross defect that the image limits would refuse.
    recipe = home / "recipes" / "part.yaml"
    # eval_guards.py measures the recipe unchanged.
    text = re.sub(r"(?m)^  (min_\w+|max_mean|sharpness_scale|refuse_repeated):.*\n", "", recipe.read_text())
    recipe.write_text(re.sub(r"(?m)^image:.*", "image:\n  refuse_repeated: false", text))
    return taught


def grade_and_size(home):
    """Describes the newest version. It reads the manifest, because that is the same in older builds (EVAL_BIN)."""
    text = max(home.glob("models/part/*/model.yaml"), key=lambda file: int(file.parent.name)).read_text()
    width, height = re.search(r"width: (\d+)\s+height: (\d+)", text).groups()
    grade = re.search(r", grade (\w+)", text)
    return f"{grade[1] if grade else 'standard'}, {width} x {height}"


def use_only_graph(home, file):
    """Makes a file of the first version the only graph that a node can choose. Returns False if the file is missing.

    The graph must still pass the version's golden set.
    """
    version = home / "models/part/1"
    if not (version / file).exists():
        return False
    manifest = version / "model.yaml"
    manifest.write_text(re.sub(r"(?m)^variants:\n.*\n", "", manifest.read_text()))
    (version / file).replace(version / "model.onnx")
    return True


class Client:
    def __init__(self, child):
        self.grpc = child.grpc
        self.http = child.http
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def stream(self, images, accepted=(0,), recipe="part"):
        """Returns the answer to each image, and the seconds that all took."""
        with tempfile.TemporaryDirectory() as temp:
            copy(images, pathlib.Path(temp))
            make_serials_unique(pathlib.Path(temp))
            out = run(BIN / "assay", "--addr", self.grpc, "stream", "--json", "-r", recipe, temp, accepted=accepted)
        *answers, total = map(json.loads, out.splitlines())
        return sorted(answers, key=lambda a: a["serial"]), total["summary"]["seconds"]

    def evaluate(self, good, bad):
        """Returns image AUROC, false calls and missed defects in percent, by `assay eval`.

        bad is a list of images, or one for each kind. "kinds" in the result has the AUROC of each.
        """
        kinds = bad if isinstance(bad, dict) else {"defect": bad}
        bad = [p for images in kinds.values() for p in images]
        with tempfile.TemporaryDirectory() as name:
            temp = pathlib.Path(name)
            copy(good, temp / "test/good")
            for kind, images in kinds.items():
                copy(images, temp / "test" / kind)
            run(
                BIN / "assay",
                "--addr",
                self.grpc,
                "eval",
                "-r",
                "part",
                "--wait",
                "10m",
                "--report",
                temp / "r.json",
                temp,
            )
            r = json.loads((temp / "r.json").read_text())
        return {
            "auroc": 100 * r["all"]["image_auroc"],
            "called": 100 * r["normal"]["called"] / len(good),
            "missed": 100 - 100 * r["all"]["called"] / len(bad),
            "kinds": {k["kind"]: 100 * k["image_auroc"] for k in r["kinds"]},
            "n": f"{len(good)} good, {len(bad)} bad",
        }

    def inspect(self, images, station):
        """Sends images, which are given by serial, past a station."""
        with tempfile.TemporaryDirectory() as temp:
            for serial, path in images.items():
                shutil.copyfile(path, pathlib.Path(temp) / f"{serial}{path.suffix}")
            run(BIN / "assay", "--addr", self.grpc, "stream", "-r", "part", "--station", station, temp)

    def call(self, path, body=None):
        """Returns the answer to a GET, or with a body to a POST."""
        data = body and json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.http}/v1/{path}", data, {"Content-Type": "application/json"})
        with self.opener.open(request) as r:
            return json.load(r)

    def metric(self, name):
        """Returns the value of a metric without labels."""
        with self.opener.open(f"http://{self.http}/metrics") as r:
            return float(re.search(rf"(?m)^{name} (.*)", r.read().decode())[1])

    def score(self, answer):
        """Returns a frame's highest score from its record. The answer itself has only the defects that were called."""
        judgements = self.call(f"results/{answer['result_id']}")["result"]["judgements"]
        return max((d["score"] for j in judgements for d in j["defects"]), default=0)

    def learn(self):
        """Teaches again with the operators' decisions. Returns whether the gate has released the new version."""
        flags = ["--name=part", "--decisions", "--accept-outliers", "--accept-escapes", "--release"]
        printed = run(BIN / "assay", "--addr", self.grpc, "teach", *flags, accepted=(0, 1))
        print(printed, file=sys.stderr)
        return "is released." in printed

    def heatmap(self, answer):
        with self.opener.open(f"http://{self.http}/v1/results/{answer['result_id']}/heatmap") as r:
            low, high = float(r.headers["X-Heatmap-Low"]), float(r.headers["X-Heatmap-High"])
            return low + (high - low) / 255 * np.asarray(Image.open(io.BytesIO(r.read())), float)


@contextlib.contextmanager
def node(home, more=(), recipes=1):
    """Runs a fresh node with one inference thread on the newest version. more are further settings.

    The node is ready when the given number of recipes is active.
    """
    settings = [f"models.dir={home}/models", f"recipes.dir={home}/recipes", "inference.threads=1", *more]
    if not any(home.glob("models/part/*/model.int8.onnx")):  # with one graph and one thread there is no choice
        settings.append("inference.measure=0s")
    log = home / "node.log"
    log.unlink(missing_ok=True)
    with tempfile.TemporaryDirectory() as data, ChildNode(ASSAYD, data, log, settings) as child:
        child.wait_until(
            lambda: (text := log.read_text()).count("recipe is active") >= recipes or "file is rejected" in text
        )
        if "recipe is active" not in log.read_text():
            raise RuntimeError(f"the node refused the recipe: see {log}")
        yield Client(child)


@contextlib.contextmanager
def teaching_node(home, backbone_dir):
    """Starts the node that has taught the product again, so that it has the collection. It gets the edited recipe."""
    settings = [f"models.dir={backbone_dir}", "inference.threads=1"]
    with ChildNode(ASSAYD, teaching_data(home, "part"), home / "node.log", settings) as child:
        assay = [BIN / "assay", "--addr", child.grpc]
        run(*assay, "status", "--wait=10m")
        run(*assay, "recipes", "apply", home / "recipes/part.yaml", "--reason=evaluation")
        yield Client(child)
