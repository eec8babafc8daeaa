"""Writes the graphs of quantize_test.go, each with a habit of real exporters. Run it in this folder; it needs onnx."""

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper

random = np.random.default_rng(0)
node = helper.make_node


def weights(name: str, *shape: int) -> TensorProto:
    return numpy_helper.from_array((random.standard_normal(shape) / np.sqrt(np.prod(shape[1:]))).astype("f"), name)


def ints(name: str, *values: int) -> TensorProto:
    return numpy_helper.from_array(np.array(values), name)


def info(name: str, *shape: int | str) -> onnx.ValueInfoProto:
    return helper.make_tensor_value_info(name, TensorProto.FLOAT, shape)


def save(name: str, nodes: list[onnx.NodeProto], constants: list[TensorProto], opset: int, ir: int = 8) -> None:
    """The nodes lead from x to `features`. Before version 4 of the format, each initialiser is an input too."""
    inputs = [info("x", "batch", 3, 8, 8), *(info(c.name, *c.dims) for c in constants if ir < 4)]
    nodes += [node("GlobalAveragePool", ["features"], ["pooled"]), node("Flatten", ["pooled"], ["flat"])]
    graph = helper.make_graph(
        [*nodes, node("Softmax", ["flat"], ["y"])], name, inputs, [info("y", "batch", 4)], constants
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", opset)], ir_version=ir)
    onnx.checker.check_model(model)
    onnx.save(model, name + ".onnx")


def stem() -> list[onnx.NodeProto]:
    return [node("Conv", ["x", "first-weights"], ["first"], pads=[1] * 4), node("Relu", ["first"], ["a"])]


def head(source: str) -> list[onnx.NodeProto]:
    return [node("Conv", [source, "last-weights"], ["last"]), node("Identity", ["last"], ["features"])]


first, last = weights("first-weights", 4, 3, 3, 3), weights("last-weights", 4, 4, 1, 1)

# Paddle writes weights as Constant nodes, and tf2onnx as float_data. PyTorch shares equal weights through Identity.
listed = helper.make_tensor("", TensorProto.FLOAT, first.dims, numpy_helper.to_array(first).ravel())
shared = [node("Constant", [], ["first-weights"], value=listed), *stem(), node("Identity", ["shared"], ["alias"])]
shared += [node("Conv", ["a", "alias"], ["b"]), node("Conv", ["b", "shared"], ["c"])]
save("constants", shared + head("c"), [weights("shared", 4, 4, 1, 1), last], 11)

old = node("Slice", ["a"], ["b"], axes=[2], starts=[1], ends=[7])
save("opset-9", [*stem(), old, *head("b")], [first, last], 9, ir=3)

block = [node("Conv", ["a", "depthwise"], ["b"], group=4, pads=[1] * 4), node("Add", ["b", "a"], ["c"])]
save("residual", stem() + block + head("c"), [first, weights("depthwise", 4, 1, 3, 3), last], 13)

attention = [
    node("Reshape", ["a", "rows"], ["tokens"]),
    node("Transpose", ["tokens"], ["keys"], perm=[0, 2, 1]),
    node("MatMul", ["keys", "tokens"], ["similarity"]),
    node("Softmax", ["similarity"], ["shares"]),
    node("MatMul", ["tokens", "shares"], ["mixed"]),
    node("Shape", ["a"], ["shape"]),
    node("Reshape", ["mixed", "shape"], ["b"]),
    node("Conv", ["b", "projection"], ["c"]),
]
save(
    "attention",
    stem() + attention + head("c"),
    [first, ints("rows", 0, 4, -1), weights("projection", 4, 4, 1, 1), last],
    20,
)

# Ultralytics takes the mean of a distribution with a convolution, which follows the last learned one.
mean = [node("Conv", ["a", "last-weights"], ["last"]), node("Softmax", ["last"], ["shares"], axis=1)]
mean += [node("Conv", ["shares", "steps"], ["mean"]), node("Mul", ["last", "mean"], ["features"])]
save("distribution", stem() + mean, [first, last, weights("steps", 1, 4, 1, 1)], 17)

# Only a branch of If still needs the float weights of the first layer.
branch = helper.make_graph([node("ReduceMax", ["first-weights"], ["top"], keepdims=0)], "branch", [], [info("top")])
chosen = [node("If", ["yes"], ["factor"], then_branch=branch, else_branch=branch), node("Mul", ["a", "factor"], ["b"])]
save("branch", stem() + chosen + head("b"), [first, last, numpy_helper.from_array(np.array(True), "yes")], 17)
