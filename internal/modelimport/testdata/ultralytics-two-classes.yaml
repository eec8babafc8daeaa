# Proposed from ultralytics-two-classes.onnx.
# Recognised as yolo-end2end or rtdetr:
# metadata names lists 2 classes and the output is "output0" [1,300,6], so [N,K,6]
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
    color: rgb # assumed: usual for Ultralytics, end to end, check
    resize: UNKNOWN # UNKNOWN: letterbox for yolo-end2end, stretch for rtdetr
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for Ultralytics, end to end, check
    anchor: UNKNOWN # UNKNOWN: center for yolo-end2end; remove it for rtdetr
    pad: UNKNOWN # UNKNOWN: 114 for yolo-end2end; remove it for rtdetr
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for Ultralytics, end to end, check
output:
  decoder: UNKNOWN # UNKNOWN: metadata names lists 2 classes and the output is "output0" [1,300,6], so [N,K,6]; or metadata names lists 2 classes and the output is "output0" [1,300,6], so [N,K,4+C]: state which with --decoder, or here
  tensors: {output: output0} # known: from the graph's outputs "output0" [1,300,6]
labels: [scratch, dent] # known: from metadata names
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
