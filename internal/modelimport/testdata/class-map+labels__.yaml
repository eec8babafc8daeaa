# Proposed from class-map.onnx.
# Recognised as semantic segmentation:
# the only output is a class for each pixel, "output" [1,64,64]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: segment # known: follows from the decoder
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
  decoder: segmentation # assumed: the only output is a class for each pixel, "output" [1,64,64], check
  tensors: {labels: output} # known: from the graph's outputs "output" [1,64,64]
  background: UNKNOWN # UNKNOWN: index of the class that means nothing: the one that is found all over a good image, often the first or the last; remove it if every class is a label
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
