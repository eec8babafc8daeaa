# Proposed from yolov5.onnx.
# Recognised as YOLOv5:
# metadata names lists 3 classes and the output is "output0" [1,252,8], so [N,A,5+C]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for YOLOv5, check
    resize: letterbox # assumed: usual for YOLOv5, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLOv5, check
    anchor: center # assumed: usual for YOLOv5, check
    pad: 114 # assumed: usual for YOLOv5, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for YOLOv5, check
output:
  decoder: yolov5 # known: metadata names lists 3 classes and the output is "output0" [1,252,8], so [N,A,5+C]
  tensors: {output: output0} # known: from the graph's outputs "output0" [1,252,8]
labels: [scratch, dent, it's] # known: from metadata names
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
