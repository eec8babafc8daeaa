# Proposed from yolox-nano.onnx.
# Recognised as YOLOX, raw:
# the input is images, the output "output" [1,3549,85] has one row for each cell of strides [8, 16, 32], and no Exp is in the graph, so boxes are not decoded
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [1,3,416,416]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 416 # known: from the graph's input
    height: 416 # known: from the graph's input
    color: bgr # assumed: usual for YOLOX from 0.2 on, check
    resize: letterbox # assumed: usual for YOLOX from 0.2 on, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLOX, check
    anchor: top-left # assumed: usual for YOLOX from 0.2 on, check
    pad: 114 # assumed: usual for YOLOX from 0.2 on, check
    scale: 1 # assumed: values of 0..255, usual for YOLOX from 0.2 on, check
output:
  decoder: yolox # assumed: the input is images, the output "output" [1,3549,85] has one row for each cell of strides [8, 16, 32], and no Exp is in the graph, so boxes are not decoded, check
  tensors: {output: output} # known: from the graph's outputs "output" [1,3549,85]
  strides: [8, 16, 32] # known: its cells are the graph's 3549 rows
labels: UNKNOWN # UNKNOWN: 80 class names in the order of the graph's classes, as in [scratch, dent]
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,416,416] is fixed
