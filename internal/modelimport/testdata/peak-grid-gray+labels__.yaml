# Proposed from peak-grid-gray.onnx.
# Recognised as Assay's own peak grid:
# the outputs are "scores" [?,3,16,16], "boxes" [?,4,16,16] on one grid
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [?,1,64,64]
    layout: NCHW # known: from the 1 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: gray # known: from the one channel of the graph's input
    resize: stretch # assumed: usual for models that models/training makes, check
    interpolation: area # assumed: as cv2.resize with INTER_AREA, usual for models that models/training makes, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for models that models/training makes, check
output:
  decoder: peak-grid # assumed: the outputs are "scores" [?,3,16,16], "boxes" [?,4,16,16] on one grid, check
  tensors: {scores: scores, boxes: boxes} # known: from the graph's outputs "scores" [?,3,16,16], "boxes" [?,4,16,16]
  strides: [4] # known: 64 px of input for 16 cells
labels: [scratch, dent, it's] # known: from --labels
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
