# Proposed from rtdetr.onnx.
# Recognised as RT-DETR or D-FINE, official export:
# the outputs are "boxes" [?,300,4], "scores" [?,300], "labels" [?,300] and an input is orig_target_sizes
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [?,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for RT-DETR or D-FINE, official export, check
    resize: stretch # assumed: usual for RT-DETR or D-FINE, official export, check
    interpolation: antialias # assumed: as Pillow and torchvision, usual for RT-DETR or D-FINE, official export, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for RT-DETR or D-FINE, official export, check
constants:
  - {name: orig_target_sizes, type: int64, values: [64, 64]} # assumed: width and height of the input, in which boxes then are, check
output:
  decoder: detections # assumed: the outputs are "boxes" [?,300,4], "scores" [?,300], "labels" [?,300] and an input is orig_target_sizes, check
  tensors: {boxes: boxes, scores: scores, labels: labels} # known: from the graph's outputs "boxes" [?,300,4], "scores" [?,300], "labels" [?,300]
  box_format: xyxy # assumed: usual for RT-DETR or D-FINE, official export, check
  box_unit: pixel # assumed: usual for it, in px of the size given as orig_target_sizes, check
  label_offset: UNKNOWN # UNKNOWN: 0 where the category ids of its training data begin with 0, 1 where they begin with 1: a wrong one gives defects the name of their neighbour
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
