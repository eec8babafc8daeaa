# Proposed from rows-ambiguous.onnx.
# Recognised as yolov5 or yolox:
# the output is "out" [1,84,8], as [N,A,5+C] with decoded rows for each cell
# the output is "out" [1,84,8], as [N,A,5+C] with raw rows for each cell
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb for yolov5, bgr for yolox
    resize: letterbox # assumed: usual for YOLOv5, or decoded YOLOX, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLOv5, or decoded YOLOX, check
    anchor: UNKNOWN # UNKNOWN: center for yolov5, top-left for yolox
    pad: 114 # assumed: usual for YOLOv5, or decoded YOLOX, check
    scale: UNKNOWN # UNKNOWN: 0.00392156862745098 for yolov5, 1 for yolox
output:
  decoder: UNKNOWN # UNKNOWN: the output is "out" [1,84,8], as [N,A,5+C] with decoded rows for each cell; or the output is "out" [1,84,8], as [N,A,5+C] with raw rows for each cell: state which with --decoder, or here
  tensors: {output: out} # known: from the graph's outputs "out" [1,84,8]
  strides: UNKNOWN # UNKNOWN: [8, 16, 32] for yolox; remove it for yolov5
labels: [scratch, dent, it's] # known: from --labels
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
