# A detector for bare board layers that sees the tested picture beside its defect-free template. The model card is
# ../README.md.
task: detect
description: A network of the shape of pcb-pair that never finds anything, for a test of the demo
license: "the training data is for research only: see the model card"

inputs:
  - name: images
    layout: NCHW
    width: 320
    height: 320
    color: gray
    sources: [frame, reference, difference]
    resize: stretch
    interpolation: area # 640x640 shrinks by a whole factor, as in training
    scale: 0.00392156862745098 # 1/255

output:
  decoder: peak-grid
  tensors: {scores: scores, boxes: boxes}
  strides: [4]

labels: [open, short, mousebite, spur, copper, pin-hole]

nms:
  iou: 0.45

batch_sizes: [1, 2, 4, 8]
