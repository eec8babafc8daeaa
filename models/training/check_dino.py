#!/usr/bin/env python3
"""Compare the file of `make fine` with Hugging Face transformers, and check that batch mates do not matter.

    pip install torch transformers==5.27.1 onnxruntime && models/training/check_dino.py my-models/dinov2-small.onnx

The image processor of transformers is not used: it crops.
"""

import sys

import numpy as np
import onnxruntime
import torch
import transformers

options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
session = onnxruntime.InferenceSession(sys.argv[1], options)
images = np.random.default_rng(1).standard_normal((2, *session.get_inputs()[0].shape[1:]), dtype=np.float32)
images[1] *= 2  # a mate with another range
model = transformers.Dinov2Model.from_pretrained("facebook/dinov2-small")
with torch.no_grad():
    want = model.layernorm(model(torch.from_numpy(images), output_hidden_states=True).hidden_states[10])[:, 1:].numpy()
got, alone = (session.run(None, {"image": batch})[0] for batch in (images, images[:1]))
error, mates = np.abs(got - want).max(), np.abs(got[:1] - alone).max()
print(
    f"features up to {np.abs(want).max():.1f}; largest difference from transformers {transformers.__version__}: "
    f"{error:.2g}; with and without a batch mate: {mates:.2g}"
)
sys.exit(0 if error < 2e-3 and mates < 1e-4 else 1)
