#!/usr/bin/env python3
"""Compute a graph's wide averages as products with constant band matrices, in place.

    python3 -m venv build/venv && build/venv/bin/pip install onnxruntime==1.24.3 onnx numpy
    build/venv/bin/python models/training/band_pools.py build/texture/model.onnx

ONNX Runtime's AveragePool adds up every window anew: 41 values for each output of a 41-wide one. The same sums as a matrix product run on
the processor's fastest kernels. An average of h x w is band(h) @ x @ band(w), each a matrix with 1/h or 1/w where the window lies, and cut at
the border as zeros around the picture would have it. Sums in another order differ in the last digits, so the file is written only where
the outputs of both graphs differ by less than a thousandth of the golden set's tolerance. train_tile.py does this to what it exports.

The file's metadata name each average that was replaced: a test holds the products against them (inference/ort/averages_test.go).
"""

import json
import pathlib
import sys

import numpy as np
import onnx
from onnx import helper, numpy_helper, shape_inference

WIDE = 9  # px: narrower windows are no slower than a product
LARGEST = 512  # px of an axis: beyond it the product has more to do than the sums
SLACK = 2e-5
METADATA = "averages_as_products"


def band(size: int, width: int) -> np.ndarray:
    """[size,size] with 1/width where a window of that width, centred on the diagonal, lies."""
    at = np.arange(size)
    return (np.abs(at[:, None] - at) <= width // 2).astype(np.float32) / np.float32(width)


def constants(graph) -> dict:
    """The values of all constant tensors by name."""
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
    return known


def window(pool, pad, known: dict):
    """The (height, width) of a wide average with zeros around the picture, as PyTorch exports it: Pad, then AveragePool. None: it is another."""
    of = {a.name: helper.get_attribute_value(a) for a in pool.attribute}
    kernel = of["kernel_shape"]
    if pad is None or pad.op_type != "Pad" or len(kernel) != 2 or max(kernel) < WIDE or any(k % 2 == 0 for k in kernel):
        return None
    around = [0, 0, kernel[0] // 2, kernel[1] // 2] * 2
    value = known.get(pad.input[2], np.float32(0)) if len(pad.input) > 2 and pad.input[2] else np.float32(0)
    plain = (
        all(s == 1 for s in of.get("strides", [1, 1]))
        and not any(of.get("pads", [0]))
        and not any(a.name == "mode" and a.s != b"constant" for a in pad.attribute)
    )
    return tuple(kernel) if plain and value == 0 and list(known.get(pad.input[1], [])) == around else None


def rewrite(model):
    """Return a copy of a model whose wide averages are products, and what they were: input, output and window of each."""
    model = shape_inference.infer_shapes(model)
    graph, known, done = model.graph, constants(model.graph), []
    sides = {v.name: [d.dim_value for d in v.type.tensor_type.shape.dim] for v in [*graph.value_info, *graph.input]}
    maker = {o: n for n in graph.node for o in n.output}
    for pool in [n for n in graph.node if n.op_type == "AveragePool"]:
        pad = maker.get(pool.input[0])
        kernel = window(pool, pad, known)
        size = sides.get(pad.input[0], [])[2:] if kernel else []
        if len(size) != 2 or not 0 < min(size) <= max(size) <= LARGEST:
            continue
        x, steps = pad.input[0], []
        for axis in [a for a in (1, 0) if kernel[a] > 1]:
            name = f"band_{size[axis]}_{kernel[axis]}"
            if name not in known:
                known[name] = band(size[axis], kernel[axis])
                graph.initializer.append(numpy_helper.from_array(known[name], name))
            out = f"{pool.output[0]}_{axis}"
            steps.append(helper.make_node("MatMul", [x, name] if axis else [name, x], [out], name=out))
            x = out
        steps[-1].output[0] = pool.output[0]
        place = list(graph.node).index(pool)
        graph.node.remove(pool)
        for step in reversed(steps):
            graph.node.insert(place, step)
        done.append({"input": pad.input[0], "output": pool.output[0], "window": kernel})
    drop_unused(graph)
    del graph.value_info[:]
    if done:
        helper.set_model_props(model, {**{p.key: p.value for p in model.metadata_props}, METADATA: json.dumps(done)})
    return model, done


def drop_unused(graph) -> None:
    """Remove what nothing reads any more."""
    while True:
        read = {i for n in graph.node for i in n.input} | {o.name for o in graph.output}
        unused = [n for n in graph.node if not read.intersection(n.output)]
        if not unused:
            return
        for node in unused:
            graph.node.remove(node)


def farthest(before, after) -> float:
    """The largest difference between the outputs of two models, of noise, of smooth pictures and of one with a black border."""
    import onnxruntime

    sessions = [
        onnxruntime.InferenceSession(m.SerializeToString(), providers=["CPUExecutionProvider"]) for m in (before, after)
    ]
    entry = sessions[0].get_inputs()[0]
    draw, side = np.random.default_rng(1), entry.shape[2]
    waves = 0.5 + 0.4 * np.sin(np.arange(side)[:, None] / 17) * np.cos(np.arange(entry.shape[3]) / 29)
    pictures = np.stack(
        [draw.random((side, entry.shape[3])), waves, waves + 0.05 * draw.standard_normal(waves.shape), waves]
    )
    pictures[3, : side // 5] = 0
    said = [s.run(None, {entry.name: np.clip(pictures, 0, 1)[:, None].astype(np.float32)}) for s in sessions]
    return max(float(np.abs(a - b).max()) for a, b in zip(*said) if a.dtype == np.float32)


def main(path: pathlib.Path) -> None:
    before = onnx.load(path)
    after, done = rewrite(before)
    if not done:
        print(f"{path}: has no average of {WIDE} px or more that could be a product")
        return
    onnx.checker.check_model(after)
    far = farthest(before, after)
    if not far < SLACK:
        sys.exit(f"{path}: the outputs would differ by {far:.2g}, more than {SLACK:.2g}: the file is left as it was")
    onnx.save(after, path)
    print(f"{path}: {len(done)} averages are products now; outputs differ by {far:.1g} at most")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
