# Proposed from rfdetr.onnx.
# Recognised as RF-DETR:
# the outputs are boxes "dets" [1,300,4] and logits "labels" [1,300,4]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for RF-DETR, check
    resize: stretch # assumed: usual for RF-DETR, check
    interpolation: antialias # assumed: as Pillow and torchvision, usual for RF-DETR, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for RF-DETR, check
    mean: [0.485, 0.456, 0.406] # assumed: ImageNet's, usual for RF-DETR, check
    std: [0.229, 0.224, 0.225] # assumed: ImageNet's, usual for RF-DETR, check
output:
  decoder: rfdetr # assumed: the outputs are boxes "dets" [1,300,4] and logits "labels" [1,300,4], check
  tensors: {boxes: dets, scores: labels} # known: from the graph's outputs "dets" [1,300,4], "labels" [1,300,4]
  activation: sigmoid # assumed: as RF-DETR's own code does; Frigate takes softmax, check
labels: [chip, scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
