#!/usr/bin/env python3
"""Make the int8 form of the small backbone of taught models, beside the one that cut_backbone.py writes.

    python3 -m venv build/venv && build/venv/bin/pip install onnxruntime onnx numpy pillow
    build/venv/bin/python models/training/quantize_backbone.py

Static quantisation, calibrated on drawn images ("dead leaves": Lee, Mumford and Huang 2001), so it knows no product.

- The first three convolutions stay in float32. In int8 they are no faster, and they double the error.
- Each channel of an activation has its own scale, which is folded into the weights before and behind it. Behind a
  ReLU6 the bytes span 0 to 6, so saturation is the ReLU6. Linear activations are decorrelated first.
- Weights have a scale for each output channel. Those of 1x1 convolutions have 7 bits: x86 processors without VNNI add
  two products in 16 bits, and would saturate. Depthwise kernels widen first, and keep 8.
- Weights are rounded by GPTQ (Frantar et al. 2022, arXiv 2210.17323), and the bias takes up the mean error.
"""

import argparse
import copy
import dataclasses
import pathlib

import numpy as np
import onnx
import onnxruntime
from onnx import TensorProto, helper, numpy_helper
from PIL import Image, ImageDraw, ImageFilter

FOLDER = pathlib.Path(__file__).parents[2] / "internal/teach/graph"
FLOAT_LAYERS = 3
IMAGES, SIDE = 64, 192
HEADROOM = 1.25  # of a linear activation's range over the largest value in calibration
DAMPING = 0.01  # of a covariance's mean diagonal
TAP_CORRELATION = 0.7  # assumed between adjacent inputs of a depthwise kernel
MIDDLE = 128  # zero point of linear activations


@dataclasses.dataclass
class Layer:
    """A convolution with what follows it, and the statistics of its output in calibration."""

    weight: np.ndarray
    bias: np.ndarray
    attributes: dict
    tensors: list  # the convolution's output, then that of its ReLU6 or its residual sum
    relu: bool = False
    residual: int | None = None  # the layer whose output is added
    largest: np.ndarray | float = 0
    mean: np.ndarray | float = 0
    second_moment: np.ndarray | float = 0
    scale: np.ndarray | None = None
    basis: np.ndarray | None = None  # see decorrelate

    @property
    def zero_point(self):
        return 0 if self.relu else MIDDLE


def read_layers(model):
    weights = {t.name: numpy_helper.to_array(t).astype(float) for t in model.graph.initializer}
    layers = []
    for node in model.graph.node:
        if node.op_type == "Conv":
            attributes = {a.name: helper.get_attribute_value(a) for a in node.attribute}
            layers.append(Layer(weights[node.input[1]], weights[node.input[2]], attributes, []))
        elif node.op_type == "Clip":
            layers[-1].relu = True
        elif node.op_type == "Add":
            layers[-1].residual = next(i for i, layer in enumerate(layers) if node.input[1] in layer.tensors)
        else:
            continue
        layers[-1].tensors.append(node.output[0])
    return layers


def dead_leaves(random):
    """Overlapping shapes with power-law sizes, of random contrast, colour, focus and noise: [3, SIDE, SIDE]."""
    base = random.uniform(20, 235)
    contrast = np.exp(random.uniform(np.log(6), np.log(110)))
    saturation = random.choice([0, 0, 0.2, 0.8])
    tint = base + 40 * saturation * random.normal(size=3)
    image = Image.new("RGB", (SIDE, SIDE), (int(base),) * 3)
    draw = ImageDraw.Draw(image)
    count = int(np.exp(random.uniform(np.log(8), np.log(1500))))
    for radius in np.sort(SIDE / 2 / np.sqrt(random.uniform(1, count + 1, count)))[::-1]:
        colour = tint + contrast * (random.normal() + saturation * random.normal(size=3))
        fill = tuple(int(v) for v in colour.clip(0, 255))
        x, y = random.uniform(0, SIDE, 2)
        dx, dy = radius * random.uniform(0.3, 1.5, 2)
        shape = random.integers(4)
        if shape == 0:
            draw.line(
                [x, y, *(np.array([x, y]) + 3 * radius * random.normal(size=2))], fill, int(random.integers(1, 4))
            )
        else:
            (draw.rectangle if shape == 1 else draw.ellipse)([x - dx, y - dy, x + dx, y + dy], fill)
    pixels = np.asarray(image.filter(ImageFilter.GaussianBlur(random.uniform(0, 1.5))), float)
    pixels = pixels + random.uniform(0, 4) * random.normal(size=(SIDE, SIDE, 1))
    return ((pixels.clip(0, 255).round() - 127) / 128).transpose(2, 0, 1).astype(np.float32)


def calibrate(model, layers, images):
    """Fills in the layers' statistics and scales."""
    names = [name for layer in layers for name in layer.tensors]
    model = copy.deepcopy(model)
    model.graph.output.extend(helper.make_empty_tensor_value_info(name) for name in names)
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(model.SerializeToString(), options)
    for layer in layers:
        layer.largest = layer.mean = layer.second_moment = 0
    for image in images:
        values = dict(zip(names, session.run(names, {"image": image[None]}), strict=True))
        for layer in layers:
            for name in layer.tensors:
                x = values[name].reshape(len(layer.bias), -1)
                x = x if layer.basis is None else layer.basis @ x
                layer.largest = np.maximum(layer.largest, np.abs(x).max(1))
            layer.mean += x.mean(1, dtype=float) / IMAGES
            layer.second_moment += (x @ x.T).astype(float) / x.shape[1] / IMAGES
    for layer in layers:
        layer.scale = np.full(len(layer.bias), 6 / 255) if layer.relu else HEADROOM * layer.largest / 127
        if layer.residual is not None:  # all terms of a residual sum share their scales, so they add exactly
            shared = layers[layer.residual].scale
            layer.scale = np.maximum(layer.scale, shared, out=shared)


def decorrelate(layers):
    """Changes the basis of each linear activation but the last, and folds that into the layers around it.

    The new axes are the principal ones, as the next layers weight them (transform coding). Few of them then have a wide
    range, and the others get finer steps.
    """
    for first, layer in enumerate(layers):
        if layer.relu or layer.residual is not None:
            continue
        sums = [first]  # the layers whose outputs are summed, and so share a basis
        for i, later in enumerate(layers):
            if later.residual in sums:
                sums.append(i)
        if sums[-1] == len(layers) - 1:
            continue
        readers = np.concatenate([layers[i + 1].weight[:, :, 0, 0] for i in sums])
        root = np.linalg.cholesky(readers.T @ readers).T
        basis = np.linalg.eigh(root @ sum(layers[i].second_moment for i in sums) @ root.T)[1].T @ root
        for i in sums:
            layers[i].basis = basis
            layers[i].weight = np.tensordot(basis, layers[i].weight, 1)
            layers[i].bias = basis @ layers[i].bias
            layers[i + 1].weight = (layers[i + 1].weight[:, :, 0, 0] @ np.linalg.inv(basis))[:, :, None, None]


def round_weights(weights, covariance):
    """GPTQ: rounds column by column, and moves each error to the columns that are left. weights are in steps."""
    order = np.argsort(-np.diag(covariance))
    covariance = covariance[order][:, order] + DAMPING * np.diag(covariance).mean() * np.eye(len(order))
    upper = np.linalg.cholesky(np.linalg.inv(covariance)).T
    limit = np.abs(weights).max().round()
    w = weights[:, order]
    for i in range(len(order)):
        rounded = w[:, i].round().clip(-limit, limit)
        w[:, i + 1 :] -= np.outer((w[:, i] - rounded) / upper[i, i], upper[i, i + 1 :])
        w[:, i] = rounded
    return w[:, np.argsort(order)]


def quantize(layer, before):
    """Returns integer weights, their steps and the integer bias, for bytes in and bytes out."""
    weights = layer.weight.reshape(len(layer.bias), -1) / layer.scale[:, None]
    mean = before.mean / before.scale
    if layer.attributes["group"] > 1:
        weights, mean, limit = weights * before.scale[:, None], mean[:, None], 127
        taps = np.argwhere(np.ones(layer.weight.shape[2:]))
        covariance = TAP_CORRELATION ** np.linalg.norm(taps[:, None] - taps, axis=-1)
    else:
        weights, limit = weights * before.scale, 64
        covariance = before.second_moment / np.outer(before.scale, before.scale) - np.outer(mean, mean)
    bias = layer.bias / layer.scale
    steps = np.maximum(np.abs(weights).max(1) / limit, np.abs(bias) / 2**24)
    weights = weights / steps[:, None]
    rounded = round_weights(weights, covariance)
    bias = bias / steps + ((weights - rounded) * mean).sum(1)
    return rounded.reshape(layer.weight.shape), steps, bias.round()


class Writer:
    """The quantised graph. All tensors of bytes state a scale of 1: the true ones are in the weights."""

    def __init__(self):
        self.nodes, self.weights = [], []
        self.one = self.const(1)

    def const(self, value, kind=np.float32):
        self.weights.append(numpy_helper.from_array(np.array(value, kind), f"constant{len(self.weights)}"))
        return self.weights[-1].name

    def add(self, op, *inputs, out=None, **attributes):
        self.nodes.append(helper.make_node(op, inputs, [out or f"{op}{len(self.nodes)}"], **attributes))
        return self.nodes[-1].output[0]

    def bytes_of(self, layer):
        return self.one, self.const(layer.zero_point, np.uint8)

    def float_layers(self, x, layers):
        for layer in layers:
            gain = 1 / layer.scale if layer is layers[-1] else np.ones(len(layer.bias))
            weight = self.const(layer.weight * gain[:, None, None, None])
            x = self.add("Conv", x, weight, self.const(layer.bias * gain), **layer.attributes)
            if layer is not layers[-1] and layer.relu:
                x = self.add("Clip", x, self.const(0), self.const(6))
        return self.add("QuantizeLinear", x, *self.bytes_of(layers[-1]))

    def int8_layer(self, outputs, layer, before):
        weights, steps, bias = quantize(layer, before)
        x = self.add(
            "QLinearConv",
            outputs[-1],
            *self.bytes_of(before),
            self.const(weights, np.int8),
            self.const(steps),
            self.const(np.zeros(len(steps)), np.int8),
            *self.bytes_of(layer),
            self.const(bias, np.int32),
            **layer.attributes,
        )
        if layer.residual is None:
            return x
        terms = [self.add("DequantizeLinear", t, *self.bytes_of(layer)) for t in (x, outputs[layer.residual])]
        return self.add("QuantizeLinear", self.add("Add", *terms), *self.bytes_of(layer))


def write(model, layers):
    w = Writer()
    outputs = [w.float_layers("image", layers[:FLOAT_LAYERS])] * FLOAT_LAYERS
    for before, layer in zip(layers[FLOAT_LAYERS - 1 :], layers[FLOAT_LAYERS:], strict=False):
        outputs.append(w.int8_layer(outputs, layer, before))
    last = layers[-1]
    x = w.add("DequantizeLinear", outputs[-1], *w.bytes_of(last))
    w.add("Mul", x, w.const(last.scale[:, None, None]), out="features")
    features = helper.make_tensor_value_info("features", TensorProto.FLOAT, ["n", len(last.bias), "y", "x"])
    graph = helper.make_graph(w.nodes, "efficientnet-lite0-int8", model.graph.input, [features], w.weights)
    out = helper.make_model(
        graph, opset_imports=model.opset_import, ir_version=model.ir_version, producer_name="assay quantize_backbone"
    )
    onnx.checker.check_model(out)
    return out


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=pathlib.Path, default=FOLDER / "backbone.int8.onnx")
    args = parser.parse_args()
    model = onnx.load(FOLDER / "backbone.onnx")
    layers = read_layers(model)
    random = np.random.default_rng(0)
    images = [dead_leaves(random) for _ in range(IMAGES)]
    calibrate(model, layers, images)
    decorrelate(layers)
    calibrate(model, layers, images)
    onnx.save(write(model, layers), args.out)
    print(f"{args.out}: {args.out.stat().st_size / 1e6:.2f} MB")


if __name__ == "__main__":
    main()
