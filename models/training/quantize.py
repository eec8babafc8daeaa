#!/usr/bin/env python3
"""Make the graph in int8 of a model that ships, beside the one in float32.

    python3 -m venv build/venv && build/venv/bin/pip install onnxruntime==1.24.3 onnx numpy sympy pillow
    build/venv/bin/python models/training/quantize.py --of board build/pcb-pair/1/model.onnx
    build/venv/bin/python models/training/quantize.py --of steel build/steel/1/model.onnx

Static, weights per channel, ranges from --images of the training images. What makes scores of the last layer stays
in float32, so that they keep their digits; the bytes of the input are taken as they are. Writes model.int8.onnx.

Weights have 7 bits: x86 processors without VNNI add two products of 8 bits by 8 in 16 bits, and cut off what does not
fit.
"""

import argparse
import pathlib
import tempfile

import numpy as np
import onnx
from onnx import helper, numpy_helper
from onnxruntime.quantization import CalibrationDataReader, CalibrationMethod, QuantFormat, QuantType, quantize_static
from onnxruntime.quantization.shape_inference import quant_pre_process
from PIL import Image

SHARED = pathlib.Path("../shared/data")


def grey(path, side):
    """uint8 [side, side]."""
    image = Image.open(path).convert("L")
    return np.asarray(image if image.size == (side, side) else image.resize((side, side), Image.BILINEAR))


class Board:
    """Pairs of DeepPCB as the node feeds them: grey bytes, black or white."""

    data, images, quantised = SHARED / "deeppcb", 150, ["Conv", "Relu", "Add", "Resize"]

    @staticmethod
    def feed(data, name):
        pair = np.stack([grey(f"{data / 'PCBData' / name}_{side}", 640) for side in ("test.jpg", "temp.png")])
        return {"images": (pair[None] > 127) * np.uint8(255)}

    @staticmethod
    def plain(graph):
        """Each network's last layer, and what follows it."""
        last = next(n for n in graph.node if n.op_type == "DepthToSpace")
        producer = next(n for n in graph.node if last.input[0] in n.output)
        second = {n.name for n in graph.node if n.name.startswith("/look/")}
        return [
            producer.name,
            *(n for n in downstream_nodes(graph, producer.output[0]) if n not in second or n.startswith("/look/out/")),
        ]

    @staticmethod
    def ready(_model):
        """Nothing is to be done to its graph first."""


class Steel:
    """Images of X-SDD. Behind its convolutions the graph is in float32 anyway."""

    data, images, quantised = SHARED / "x_sdd", 320, ["Conv", "Relu", "Add"]

    @staticmethod
    def feed(data, name):
        return {"image": grey(data / name, 128)[None, None]}

    @staticmethod
    def plain(_graph):
        return []

    @staticmethod
    def ready(model):
        """Take the identity out of the convolutions that it was merged into (RepVGG), and add it behind them. A weight
        of 1 in the middle of weights of .03 leaves these 2 of the 63 steps that a channel has."""
        graph = model.graph
        weights = {t.name: t for t in graph.initializer}
        for node in [n for n in graph.node if n.op_type == "Conv"]:
            w = numpy_helper.to_array(weights[node.input[1]]).copy()
            middle = w[range(len(w)), range(len(w)), 1, 1] if w.shape[0] == w.shape[1] else np.zeros(1)
            if np.median(middle) < 0.5:
                continue
            w[range(len(w)), range(len(w)), 1, 1] -= 1
            weights[node.input[1]].CopyFrom(numpy_helper.from_array(w, node.input[1]))
            whole, node.output[0] = node.output[0], node.output[0] + "_rest"
            graph.node.insert(
                list(graph.node).index(node) + 1,
                helper.make_node("Add", [node.output[0], node.input[0]], [whole], name=whole + "_whole"),
            )


MODELS = {"board": Board, "steel": Steel}


class CalibrationReader(CalibrationDataReader):
    """Some of a set's training part, evenly spread."""

    def __init__(self, of, data, count):
        names = (data / "train.txt").read_text().split("\n")
        names = [n for n in names if n.strip()]
        self.fed = (of.feed(data, name) for name in names[:: max(1, len(names) // count)])

    def get_next(self):
        return next(self.fed, None)


def downstream_nodes(graph, name):
    """The nodes behind a tensor, to the end of the graph."""
    reached, found = {name}, []
    for node in graph.node:
        if any(i in reached for i in node.input):
            reached.update(node.output)
            found.append(node.name)
    return found


def fuse_input_dequantization(model):
    """Let the first layers dequantise the input's bytes themselves: a Cast with the Mul by 1/255 or the Sub behind it,
    QuantizeLinear and DequantizeLinear become one node."""
    graph = model.graph
    known = {t.name: numpy_helper.to_array(t) for t in graph.initializer}
    known.update(
        {
            n.output[0]: numpy_helper.to_array(a.t)
            for n in graph.node
            if n.op_type == "Constant"
            for a in n.attribute
            if a.name == "value"
        }
    )
    by_input = {}
    for node in graph.node:
        for i in node.input:
            by_input.setdefault(i, []).append(node)
    taken = 0
    for cast in [n for n in graph.node if n.op_type == "Cast"]:
        chain = [cast]
        while len(chain) < 4 and len(behind := by_input.get(chain[-1].output[0], [])) == 1:
            chain += behind
        if [n.op_type for n in chain] not in (
            ["Cast", op, "QuantizeLinear", "DequantizeLinear"] for op in ("Mul", "Sub")
        ):
            continue
        if not taken:  # all of a graph are scaled alike
            number = next(known[i] for i in chain[1].input if i in known)
            scale, zero = (number, 0) if chain[1].op_type == "Mul" else (1, number)
            graph.initializer.extend(
                [
                    numpy_helper.from_array(np.array(scale, np.float32).reshape(()), "byte_scale"),
                    numpy_helper.from_array(np.array(zero, np.uint8).reshape(()), "byte_zero"),
                ]
            )
        place = list(graph.node).index(cast)
        for node in chain:
            graph.node.remove(node)
        graph.node.insert(
            place,
            helper.make_node(
                "DequantizeLinear",
                [cast.input[0], "byte_scale", "byte_zero"],
                [chain[-1].output[0]],
                name=f"bytes_{taken}",
            ),
        )
        taken += 1
    if not taken:
        raise SystemExit("no layer takes the bytes: want them cast, multiplied or shifted, and quantised")


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("model", type=pathlib.Path)
    p.add_argument("--of", choices=sorted(MODELS), required=True, help="what it judges")
    p.add_argument(
        "--data",
        type=pathlib.Path,
        help="folder of the set that it was trained on (default: deeppcb or x_sdd in ../shared/data)",
    )
    p.add_argument("--images", type=int, help="how many to take the ranges from (default: 150 of board, 320 of steel)")
    p.add_argument(
        "--method", choices=["MinMax", "Entropy", "Percentile"], default="MinMax", help="how ranges are chosen"
    )
    args = p.parse_args()
    of = MODELS[args.of]
    with tempfile.TemporaryDirectory() as folder:
        ready = pathlib.Path(folder) / "ready.onnx"
        quant_pre_process(str(args.model), str(ready), skip_symbolic_shape=True)
        model = onnx.load(ready)
        of.ready(model)
        onnx.save(model, ready)
        out = args.model.with_suffix(".int8.onnx")
        quantize_static(
            str(ready),
            str(out),
            CalibrationReader(of, args.data or of.data, args.images or of.images),
            quant_format=QuantFormat.QDQ,
            per_channel=True,
            reduce_range=True,
            activation_type=QuantType.QUInt8,
            weight_type=QuantType.QInt8,
            nodes_to_exclude=of.plain(model.graph),
            op_types_to_quantize=of.quantised,
            calibrate_method=CalibrationMethod[args.method],
        )
        model = onnx.load(out)
        fuse_input_dequantization(model)
        onnx.checker.check_model(model)
        onnx.save(model, out)
    print(f"{out}: {out.stat().st_size / 1e6:.2f} MB")


if __name__ == "__main__":
    main()
