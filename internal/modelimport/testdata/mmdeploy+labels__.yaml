# Proposed from mmdeploy.onnx.
# Recognised as MMDeploy or OTX:
# the outputs are "dets" [1,?,5], "labels" [1,?]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb or bgr, as data_preprocessor of the training configuration says; Faster R-CNN and RetinaNet: rgb, scale 1, mean [123.675, 116.28, 103.53], std [58.395, 57.12, 57.375]; RTMDet: bgr and these reversed
    resize: UNKNOWN # UNKNOWN: stretch, letterbox (with pad and anchor), crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for MMDeploy, check
    scale: UNKNOWN # UNKNOWN: 1 for values of 0..255, 0.00392156862745098 (1/255) for 0..1
    mean: UNKNOWN # UNKNOWN: [0] for none, [0.485, 0.456, 0.406] for ImageNet's after 1/255
    std: UNKNOWN # UNKNOWN: [1] for none, [0.229, 0.224, 0.225] for ImageNet's after 1/255
output:
  decoder: mmdeploy # assumed: the outputs are "dets" [1,?,5], "labels" [1,?], check
  tensors: {dets: dets, labels: labels} # known: from the graph's outputs "dets" [1,?,5], "labels" [1,?]
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
