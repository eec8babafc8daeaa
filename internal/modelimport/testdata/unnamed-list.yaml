# Proposed from unnamed-list.onnx.
# no decoder is known to read the outputs "n" [1], "b" [1,100,4], "s" [1,100], "c" [1,100]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: UNKNOWN # UNKNOWN: detect, classify, anomaly or segment
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb or bgr, as in training
    resize: UNKNOWN # UNKNOWN: stretch, letterbox (with pad and anchor), crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training
    interpolation: antialias # assumed: as Pillow and torchvision, and near to timm's bicubic; linear where training used cv2.resize, check
    scale: UNKNOWN # UNKNOWN: 1 for values of 0..255, 0.00392156862745098 (1/255) for 0..1
    mean: UNKNOWN # UNKNOWN: [0] for none, [0.485, 0.456, 0.406] for ImageNet's after 1/255
    std: UNKNOWN # UNKNOWN: [1] for none, [0.229, 0.224, 0.225] for ImageNet's after 1/255
output:
  decoder: UNKNOWN # UNKNOWN: no decoder is known to read the outputs "n" [1], "b" [1,100,4], "s" [1,100], "c" [1,100]
  tensors: UNKNOWN # UNKNOWN: the graph's output for each role of the decoder
labels: UNKNOWN # UNKNOWN: the class names in the order of the graph's classes, as in [scratch, dent]; the outputs do not say how many there are
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
