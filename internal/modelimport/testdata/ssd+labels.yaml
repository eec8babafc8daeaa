# Proposed from ssd.onnx.
# Recognised as SSD with decoded boxes:
# the outputs are scores "scores" [1,20,2] and boxes "boxes" [1,20,4]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [1,3,48,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 48 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb or bgr, as in training
    resize: UNKNOWN # UNKNOWN: stretch, letterbox (with pad and anchor), crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training
    interpolation: antialias # assumed: as Pillow and torchvision, and near to timm's bicubic; linear where training used cv2.resize, check
    scale: UNKNOWN # UNKNOWN: 1 for values of 0..255, 0.00392156862745098 (1/255) for 0..1
    mean: UNKNOWN # UNKNOWN: [0] for none, [0.485, 0.456, 0.406] for ImageNet's after 1/255
    std: UNKNOWN # UNKNOWN: [1] for none, [0.229, 0.224, 0.225] for ImageNet's after 1/255
output:
  decoder: ssd # assumed: the outputs are scores "scores" [1,20,2] and boxes "boxes" [1,20,4], check
  tensors: {scores: scores, boxes: boxes} # known: from the graph's outputs "scores" [1,20,2], "boxes" [1,20,4]
  box_format: UNKNOWN # UNKNOWN: xyxy, yxyx or cxcywh
  box_unit: UNKNOWN # UNKNOWN: normalized (0..1) or pixel
  background: UNKNOWN # UNKNOWN: index, 0 to 1, of the class that means nothing: the one that is found all over a good image, often the first or the last. A wrong one hides a kind of defect, so try it: import again with --force --labels class0,class1, judge an image of a known defect, and see which class that is; remove it if every class is a label
labels: [face] # known: from --labels
nms:
  iou: 0.45 # assumed: the overlap that most YOLO code suppresses at, check
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,48,64] is fixed
