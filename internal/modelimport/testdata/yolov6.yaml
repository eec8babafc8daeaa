# Proposed from yolov6.onnx.
# Recognised as YOLOv6:
# the input is images, the output "outputs" [1,84,8] has one decoded row for each cell
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for YOLOv6, check
    resize: letterbox # assumed: usual for YOLOv6, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLOv6, check
    anchor: center # assumed: usual for YOLOv6, check
    pad: 114 # assumed: usual for YOLOv6, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for YOLOv6, check
output:
  decoder: yolov5 # assumed: the input is images, the output "outputs" [1,84,8] has one decoded row for each cell, check
  tensors: {output: outputs} # known: from the graph's outputs "outputs" [1,84,8]
labels: UNKNOWN # UNKNOWN: 3 class names in the order of the graph's classes, as in [scratch, dent]
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
