# Proposed from yolo11-seg-open.onnx.
# Recognised as Ultralytics YOLOv8 or later:
# metadata names lists 3 classes and the output is "output0" [?,?,?] with prototypes "output1" [?,32,?,?], so [N,4+C,A]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: segment # known: from metadata task "segment"
description: Ultralytics YOLO11n-seg model trained on parts.yaml # known: from metadata description
license: AGPL-3.0 License (https://ultralytics.com/license) # known: from metadata license
inputs:
  - name: images # known: from the graph's input "images" [?,3,?,?]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from metadata imgsz; the graph leaves it open
    height: 64 # known: from metadata imgsz; the graph leaves it open
    color: rgb # assumed: usual for Ultralytics YOLOv8 or later, check
    resize: letterbox # assumed: usual for Ultralytics YOLOv8 or later, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for Ultralytics YOLOv8 or later, check
    anchor: center # assumed: usual for Ultralytics YOLOv8 or later, check
    pad: 114 # assumed: usual for Ultralytics YOLOv8 or later, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for Ultralytics YOLOv8 or later, check
output:
  decoder: yolov8 # assumed: metadata names lists 3 classes and the output is "output0" [?,?,?] with prototypes "output1" [?,32,?,?], so [N,4+C,A], check
  tensors: {output: output0, prototypes: output1} # known: from the graph's outputs "output0" [?,?,?], "output1" [?,32,?,?]
labels: [scratch, dent, it's] # known: from metadata names
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
