#!/usr/bin/env bash
# version:  onnxruntime 1.24.3 on x86-64
# expected: the maximum of a heatmap with a NaN is NaN, as ONNX's own reference says
# seen:     NaN only where it stands first; else it is left out, at times together with a neighbour: the true maximum
#           is lost
# follows:  a model that takes its score from a broken heatmap gives a score like any other. Look for NaN in the
#           heatmap itself.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --target=py \
  onnxruntime==1.24.3 onnx==1.23.2 numpy==2.4.6
PYTHONPATH=py python3 - <<'PY'
import math, sys
import numpy, onnx, onnxruntime
from onnx import TensorProto, helper
from onnx.reference import ReferenceEvaluator

graph = helper.make_graph(
    [helper.make_node("ReduceMax", ["map"], ["score"], keepdims=0)],
    "score",
    [helper.make_tensor_value_info("map", TensorProto.FLOAT, [4])],
    [helper.make_tensor_value_info("score", TensorProto.FLOAT, [])],
)
model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=10)
onnx.checker.check_model(model)
session = onnxruntime.InferenceSession(model.SerializeToString(), providers=["CPUExecutionProvider"])
reference = ReferenceEvaluator(model)
print("expected: the same answer wherever the NaN stands, as in ONNX's reference")
seen = []
for place in range(4):
    heat = numpy.array([0.1, 0.2, 0.3, 0.4], numpy.float32)
    heat[place] = math.nan
    score = float(session.run(None, {"map": heat})[0])
    seen.append(math.isnan(score))
    print(f"seen:     ONNX Runtime {onnxruntime.__version__}: {heat} -> {score:.1f}, reference {reference.run(None, {'map': heat})[0]}")
if seen != [True, False, False, False]:
    sys.exit("the behaviour has changed")
PY
