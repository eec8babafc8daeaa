# Proposed from torchvision.onnx.
# Recognised as torchvision:
# the outputs are "boxes" [?,4], "scores" [?], "labels" [?] without a batch axis
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for torchvision, check
    resize: stretch # assumed: usual for torchvision, check
    interpolation: linear # assumed: as torch.nn.functional.interpolate, which leaves pixels out of images more than twice as large: antialias does not; usual for torchvision, check
    scale: 0.00392156862745098 # assumed: values of 0..1: it normalises in the graph, check
output:
  decoder: detections # assumed: the outputs are "boxes" [?,4], "scores" [?], "labels" [?] without a batch axis, check
  tensors: {boxes: boxes, scores: scores, labels: labels} # known: from the graph's outputs "boxes" [?,4], "scores" [?], "labels" [?]
  box_format: xyxy # assumed: usual for torchvision, check
  box_unit: pixel # assumed: usual for torchvision, check
  label_offset: 1 # assumed: its class 0 is the background, check
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "images" [3,64,64] is fixed
