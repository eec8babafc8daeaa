#!/usr/bin/env bash
# version:  openvino 2026.5.1, beside onnxruntime 1.24.3
# expected: a graph that shrinks its picture itself, with antialias=1, sees the same in OpenVINO as in ONNX Runtime
# seen:     a scratch one pixel wide is there in ONNX Runtime and gone in OpenVINO, which leaves antialias out without
#           a word
# follows:  fine defects are missed after a change of runtime alone. Shrink pictures before the graph, or by an
#           AveragePool in it.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  openvino==2026.5.1 onnxruntime==1.24.3 onnx==1.24.0 numpy==2.4.6
PYTHONPATH=py python3 - <<'PY'
import sys
import numpy, onnx, onnxruntime, openvino
from onnx import TensorProto, helper

def shape(name, *sides):
    return helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, 1, *sides])

shrink = helper.make_node("Resize", ["picture", "", "scales"], ["small"], mode="linear", antialias=1)
scales = helper.make_tensor("scales", TensorProto.FLOAT, [4], [1, 1, 0.25, 0.25])
graph = helper.make_graph([shrink], "shrink", [shape("picture", 64, 64)], [shape("small", 16, 16)], [scales])
onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=9), "shrink.onnx")

picture = numpy.zeros((1, 1, 64, 64), numpy.float32)
picture[..., 32] = 1  # the scratch
runtime = onnxruntime.InferenceSession("shrink.onnx").run(None, {"picture": picture})[0].max()
vino = openvino.Core().compile_model("shrink.onnx", "CPU")([picture])[0].max()
print("expected: the scratch has the same contrast in both")
print(f"seen:     {runtime:.2f} in onnxruntime 1.24.3, {vino:.2f} in openvino 2026.5.1")
if runtime < 0.1 or vino != 0:
    sys.exit("the behaviour has changed")
PY
