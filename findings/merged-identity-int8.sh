#!/usr/bin/env bash
# version:  onnxruntime 1.24.3
# expected: a network whose identity branches were merged into its convolutions (RepVGG) bears int8 as before: it
# computes the same seen:     five times the error, though each channel has its own scale: the identity's 1 sets it, and
# leaves few steps to what was learned follows:  the quick model finds less than the tested one. Quantise with the
# branches apart.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py onnxruntime==1.24.3 onnx==1.24.0 numpy==2.4.6
PYTHONPATH=py python3 - 2>log <<'PY' || { tail -1 log >&2; exit 1; }
import sys
import numpy, onnx, onnxruntime
from onnx import TensorProto, helper, numpy_helper
from onnxruntime.quantization import CalibrationDataReader, quantize_static

random, channels, layers = numpy.random.default_rng(0), 32, 6
learned = random.normal(0, 0.018, (layers, channels, channels, 3, 3)).astype(numpy.float32)
pictures = abs(random.normal(size=(8, 1, channels, 32, 32))).astype(numpy.float32)

def network(merged):
    nodes, weights, at = [], [], "in"
    for layer, kernel in enumerate(learned.copy()):
        name, before = f"layer{layer}", at
        kernel[range(channels), range(channels), 1, 1] += merged
        weights.append(numpy_helper.from_array(kernel, name))
        nodes.append(helper.make_node("Conv", [before, name], [f"{name}.conv"], f"{name}.conv", pads=[1] * 4))
        if not merged:
            nodes.append(helper.make_node("Add", [f"{name}.conv", before], [f"{name}.sum"], f"{name}.sum"))
        at = f"{name}.out"
        nodes.append(helper.make_node("Relu", [nodes[-1].output[0]], [at], at))
    ends = [helper.make_tensor_value_info(end, TensorProto.FLOAT, pictures[0].shape) for end in ("in", at)]
    return helper.make_model(helper.make_graph(nodes, "net", ends[:1], ends[1:], weights), opset_imports=[helper.make_opsetid("", 17)], ir_version=9)

class Calibration(CalibrationDataReader):
    def __init__(self):
        self.left = list(pictures[:4])
    def get_next(self):
        return {"in": self.left.pop()} if self.left else None

def answers(path):
    return numpy.stack([onnxruntime.InferenceSession(path).run(None, {"in": picture})[0] for picture in pictures[4:]])

def error(merged):
    onnx.save(network(merged), "float.onnx")
    quantize_static("float.onnx", "int8.onnx", Calibration(), per_channel=True)
    exact = answers("float.onnx")
    return abs(answers("int8.onnx") - exact).mean() / exact.mean(), exact

(apart, one), (merged, other) = error(False), error(True)
print("expected: the same error of int8 for two networks that compute the same")
print(f"seen:     onnxruntime 1.24.3: {apart:.1%} with the branches apart, {merged:.1%} with them merged")
if merged < 3 * apart or not numpy.allclose(one, other, atol=1e-3):
    sys.exit("the behaviour has changed")
PY
