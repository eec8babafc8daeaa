"""Writes t.onnx and t.onnx.data as PyTorch 2.13 does by default. Needs torch and onnxscript."""

import onnx
import torch
from torch import nn

torch.manual_seed(0)
net = nn.Sequential(
    nn.Conv2d(3, 12, 3), nn.LeakyReLU(0.2), nn.Conv2d(12, 4, 3), nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(4, 3)
).eval()
torch.onnx.export(net, (torch.ones(1, 3, 32, 32),), "t.onnx")

# The nodes' metadata hold stack traces with local paths.
model = onnx.load("t.onnx", load_external_data=False)
for node in model.graph.node:
    del node.metadata_props[:]
onnx.save(model, "t.onnx")
