# Proposed from yolo26-sem.onnx.
# Recognised as Ultralytics semantic segmentation:
# the only output is a class for each pixel, "output0" [1,64,64]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: segment # known: from metadata task "semantic"
description: Ultralytics YOLO26n-sem model trained on parts.yaml # known: from metadata description
license: AGPL-3.0 License (https://ultralytics.com/license) # known: from metadata license
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for Ultralytics semantic segmentation, check
    resize: letterbox # assumed: usual for Ultralytics semantic segmentation, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for Ultralytics semantic segmentation, check
    anchor: center # assumed: usual for Ultralytics semantic segmentation, check
    pad: 114 # assumed: usual for Ultralytics semantic segmentation, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for Ultralytics semantic segmentation, check
output:
  decoder: segmentation # known: the only output is a class for each pixel, "output0" [1,64,64]
  tensors: {labels: output0} # known: from the graph's outputs "output0" [1,64,64]
labels: [scratch, dent, it's] # known: from metadata names
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
