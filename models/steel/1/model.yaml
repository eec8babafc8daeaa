# Written by models/training/train_steel.py.
task: classify
description: Hot-rolled steel strip, seven kinds of surface defect
license: Apache-2.0

inputs:
  - name: image
    layout: NCHW
    type: uint8 # the normalisation is in the graph
    width: 128
    height: 128
    color: gray
    resize: stretch
    decode: scaled # a JPEG of 256 px or more is decoded smaller: 128 are seen
    interpolation: linear # as in training

output:
  decoder: classifier
  tensors: {scores: scores}
  activation: none # the softmax is in the graph

labels:
  - finishing roll printing
  - iron sheet ash
  - oxide scale of plate system
  - oxide scale of temperature system
  - red iron
  - slag inclusion
  - surface scratch

batch_sizes: [1, 2, 4, 8]

variants:
  - {name: int8, file: model.int8.onnx} # static, per channel; see the model card for what it loses

golden:
  report_at: 0.3
  tolerance: {score: 0.02, box_px: 2, mask_iou: 0.9, heatmap: 0.02}
  images:
    - image: golden/texture-1.png
      expect:
        - {class: 'iron sheet ash', score: 0.9682, box: [0, 0, 256, 256]}
    - image: golden/texture-2.png
      expect:
        - {class: 'slag inclusion', score: 0.9652, box: [0, 0, 256, 256]}
