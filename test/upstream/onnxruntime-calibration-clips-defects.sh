#!/usr/bin/env bash
# version:  onnxruntime 1.32.0
# expected: a quantised model that agrees with the float model on a sample of production also finds its defects
# seen:     calibrated on good parts, it can give no score above that of the worst good part
# follows:  every part passes, and a comparison on good parts shows nothing. Calibrate and compare with bad parts too.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --no-compile \
  --target=py onnxruntime==1.32.0 onnx==1.24.0 numpy==2.4.6
ORT_DISABLE_TELEMETRY=1 PYTHONPATH=py python3 - <<'PY'
import logging, sys
import numpy, onnx, onnxruntime
from onnx import TensorProto, helper, numpy_helper
from onnxruntime.quantization import CalibrationDataReader, quantize_static

logging.disable(logging.WARNING)
random = numpy.random.default_rng(0)

def part(scratched):
    image = random.normal(0, 0.01, (1, 1, 64, 64)) + numpy.linspace(0.2, 0.8, 64)
    image[..., 32, 10:20] += 0.45 * scratched
    return {"in": image.astype(numpy.float32)}

class Calibration(CalibrationDataReader):
    def __init__(self, parts):
        self.left = list(parts)
    def get_next(self):
        return self.left.pop() if self.left else None

spot = numpy.full((1, 1, 3, 3), -2.4 / 8, numpy.float32)
spot[..., 1, 1] = 2.4
ends = [[helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, 1, n, n])] for name, n in (("in", 64), ("map", 62))]
graph = helper.make_graph([helper.make_node("Conv", ["in", "spot"], ["map"])], "net", *ends,
                          [numpy_helper.from_array(spot, "spot")])
onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=9), "float.onnx")
good, scratch = [part(False) for _ in range(30)], part(True)
quantize_static("float.onnx", "good.onnx", Calibration(good), reduce_range=True)
quantize_static("float.onnx", "both.onnx", Calibration(good + [part(True)]), reduce_range=True)
seen = [onnxruntime.InferenceSession(f"{name}.onnx").run(None, scratch)[0].max() for name in ("float", "good", "both")]
print("expected: about the same score for a scratch from all three graphs")
print("seen:     float {:.2f}, calibrated on good parts {:.2f}, and with one bad part as well {:.2f}".format(*seen))
if not seen[1] < 0.2 < 0.8 < min(seen[0], seen[2]):
    sys.exit("the behaviour has changed")
PY
