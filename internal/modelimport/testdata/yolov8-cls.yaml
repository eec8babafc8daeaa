# Proposed from yolov8-cls.onnx.
# Recognised as Ultralytics classifier:
# the only output has one row of scores for each image, "output0" [1,3]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: classify # known: from metadata task "classify"
description: Ultralytics YOLOv8n-cls model trained on parts.yaml # known: from metadata description
license: AGPL-3.0 License (https://ultralytics.com/license) # known: from metadata license
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for Ultralytics classifier, check
    resize: crop # assumed: usual for Ultralytics classifier, check
    interpolation: antialias # assumed: as Pillow and torchvision, usual for Ultralytics classifier, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for Ultralytics classifier, check
output:
  decoder: classifier # known: the only output has one row of scores for each image, "output0" [1,3]
  tensors: {scores: output0} # known: from the graph's outputs "output0" [1,3]
  activation: none # known: the graph's last step is Softmax
labels: [scratch, dent, it's] # known: from metadata names
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
