# Proposed from tf-detection.onnx.
# Recognised as TensorFlow's Object Detection API:
# the outputs have its names
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input_tensor # known: from the graph's input "input_tensor" [1,?,?,3]
    layout: NHWC # known: from the 3 channels of the graph's input
    type: uint8 # known: from the graph's input; it takes pixels as they are
    width: UNKNOWN # UNKNOWN: px; the graph leaves it open: the size it was trained with
    height: UNKNOWN # UNKNOWN: px; the graph leaves it open: the size it was trained with
    color: rgb # assumed: usual for TensorFlow's Object Detection API, check
    resize: stretch # assumed: usual for TensorFlow's Object Detection API, check
    interpolation: linear # assumed: as tf.image.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for TensorFlow's Object Detection API, check
output:
  decoder: detections # assumed: the outputs have its names, check
  tensors: {boxes: detection_boxes, scores: detection_scores, labels: detection_classes, count: num_detections} # known: from the graph's outputs "detection_boxes" [1,100,4], "detection_scores" [1,100], "detection_classes" [1,100], "num_detections" [1]
  box_format: yxyx # assumed: usual for TensorFlow's Object Detection API, check
  box_unit: normalized # assumed: usual for TensorFlow's Object Detection API, check
  label_offset: 1 # assumed: its label maps begin with 1, check
labels: UNKNOWN # UNKNOWN: the class names in the order of the graph's classes, as in [scratch, dent]; the outputs do not say how many there are
batch_sizes: [1] # known: the batch of the graph's input "input_tensor" [1,?,?,3] is fixed
