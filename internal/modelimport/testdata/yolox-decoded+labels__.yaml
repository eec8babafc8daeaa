# Proposed from yolox-decoded.onnx.
# Recognised as YOLOX, decoded:
# the input is images, the output "output" [1,84,8] has one row for each cell of strides [8, 16, 32], and boxes are decoded in the graph, which has an Exp
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: bgr # assumed: usual for YOLOX from 0.2 on, check
    resize: letterbox # assumed: usual for YOLOX from 0.2 on, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLOX, check
    anchor: top-left # assumed: usual for YOLOX from 0.2 on, check
    pad: 114 # assumed: usual for YOLOX from 0.2 on, check
    scale: 1 # assumed: values of 0..255, usual for YOLOX from 0.2 on, check
output:
  decoder: yolov5 # assumed: the input is images, the output "output" [1,84,8] has one row for each cell of strides [8, 16, 32], and boxes are decoded in the graph, which has an Exp, check
  tensors: {output: output} # known: from the graph's outputs "output" [1,84,8]
labels: [scratch, dent, it's] # known: from --labels
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
