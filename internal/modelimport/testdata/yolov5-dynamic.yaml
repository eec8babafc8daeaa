# Proposed from yolov5-dynamic.onnx.
# Recognised as YOLOv5:
# metadata names lists 3 classes and the output is "output0" [?,?,?], so [N,A,5+C]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [?,3,?,?]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: UNKNOWN # UNKNOWN: px; the graph leaves it open: the size it was trained with
    height: UNKNOWN # UNKNOWN: px; the graph leaves it open: the size it was trained with
    color: rgb # assumed: usual for YOLOv5, check
    resize: letterbox # assumed: usual for YOLOv5, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLOv5, check
    anchor: center # assumed: usual for YOLOv5, check
    pad: 114 # assumed: usual for YOLOv5, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for YOLOv5, check
output:
  decoder: yolov5 # assumed: metadata names lists 3 classes and the output is "output0" [?,?,?], so [N,A,5+C], check
  tensors: {output: output0} # known: from the graph's outputs "output0" [?,?,?]
labels: [scratch, dent, it's] # known: from metadata names
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
