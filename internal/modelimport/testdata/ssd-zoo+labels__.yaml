# Proposed from ssd-zoo.onnx.
# Recognised as SSD of the ONNX model zoo:
# the outputs are "bboxes" [1,?,4], "scores" [1,?], "labels" [1,?]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: image # known: from the graph's input "image" [1,3,96,96]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 96 # known: from the graph's input
    height: 96 # known: from the graph's input
    color: rgb # assumed: usual for SSD of the ONNX model zoo, check
    resize: stretch # assumed: usual for SSD of the ONNX model zoo, check
    interpolation: antialias # assumed: as Pillow and torchvision, usual for SSD of the ONNX model zoo, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for SSD of the ONNX model zoo, check
    mean: [0.485, 0.456, 0.406] # assumed: ImageNet's, usual for SSD of the ONNX model zoo, check
    std: [0.229, 0.224, 0.225] # assumed: ImageNet's, usual for SSD of the ONNX model zoo, check
output:
  decoder: detections # assumed: the outputs are "bboxes" [1,?,4], "scores" [1,?], "labels" [1,?], check
  tensors: {boxes: bboxes, scores: scores, labels: labels} # known: from the graph's outputs "bboxes" [1,?,4], "scores" [1,?], "labels" [1,?]
  box_format: xyxy # assumed: usual for SSD of the ONNX model zoo, check
  box_unit: normalized # assumed: usual for SSD of the ONNX model zoo, check
  label_offset: 1 # assumed: its class 0 is the background, check
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "image" [1,3,96,96] is fixed
