# Proposed from ultralytics-two-classes.onnx.
# Recognised as Ultralytics RT-DETR:
# metadata names lists 2 classes and the output is "output0" [1,300,6], so [N,K,4+C]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: from metadata task "detect"
description: Ultralytics best model trained on parts.yaml # known: from metadata description
license: AGPL-3.0 License (https://ultralytics.com/license) # known: from metadata license
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for Ultralytics RT-DETR, check
    resize: stretch # assumed: usual for Ultralytics RT-DETR, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for Ultralytics RT-DETR, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for Ultralytics RT-DETR, check
output:
  decoder: rtdetr # known: from --decoder
  tensors: {output: output0} # known: from the graph's outputs "output0" [1,300,6]
labels: [scratch, dent] # known: from metadata names
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
