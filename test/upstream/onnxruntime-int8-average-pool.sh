#!/usr/bin/env bash
# version:  onnxruntime 1.32.0
# expected: an AveragePool gives the same averages in 8 bits as in floating point, apart from rounding
# seen:     with ceil_mode and count_include_pad, the last row is halved where its window overhangs the input
# follows:  a quantised model scores a defect at the lower or right edge too low. Turn either attribute off.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

python3 -m pip install -q --root-user-action=ignore --disable-pip-version-check --no-warn-conflicts --no-compile \
  --target=py onnxruntime==1.32.0 onnx==1.24.0 numpy==2.4.6
ORT_DISABLE_TELEMETRY=1 PYTHONPATH=py python3 - <<'PY'
import logging, sys
import numpy, onnx, onnxruntime
from onnx import TensorProto, helper, numpy_helper
from onnxruntime.quantization import CalibrationDataReader, QuantFormat, QuantType, quantize_static

logging.disable(logging.WARNING)
ones = {"in": numpy.ones((1, 1, 5, 4), numpy.float32)}

class Calibration(CalibrationDataReader):
    def __init__(self):
        self.left = [ones]
    def get_next(self):
        return self.left.pop() if self.left else None

def last_row(count_include_pad, form=None):
    nodes = [helper.make_node("Conv", ["in", "one"], ["features"]),
             helper.make_node("AveragePool", ["features"], ["out"], kernel_shape=[2, 2], strides=[2, 2],
                              ceil_mode=1, count_include_pad=count_include_pad)]
    graph = helper.make_graph(nodes, "net", [helper.make_tensor_value_info("in", TensorProto.FLOAT, [1, 1, 5, 4])],
                              [helper.make_tensor_value_info("out", TensorProto.FLOAT, [1, 1, 3, 2])],
                              [numpy_helper.from_array(numpy.ones((1, 1, 1, 1), numpy.float32), "one")])
    onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 19)], ir_version=9), "net.onnx")
    if form is not None:
        quantize_static("net.onnx", "net.onnx", Calibration(), quant_format=form, activation_type=QuantType.QUInt8)
    return round(float(onnxruntime.InferenceSession("net.onnx").run(None, ones)[0][0, 0, -1, 0]), 1)

seen = [last_row(1), last_row(1, QuantFormat.QDQ), last_row(1, QuantFormat.QOperator), last_row(0, QuantFormat.QDQ)]
print("expected: the average of ones is 1 in the last row")
print("seen:     float {}, QDQ {}, QOperator {}, and QDQ without count_include_pad {}".format(*seen))
if seen != [1, 0.5, 0.5, 1]:
    sys.exit("the behaviour has changed")
PY
