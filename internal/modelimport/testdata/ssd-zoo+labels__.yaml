# Proposed from ssd-zoo.onnx.
# Recognised as a detector with decoded boxes:
# the outputs are "bboxes" [1,?,4], "scores" [1,?], "labels" [1,?]; the SSD of the ONNX model zoo would have rgb, stretch, ImageNet's mean and std, normalized xyxy and label_offset 1
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: image # known: from the graph's input "image" [1,3,96,96]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 96 # known: from the graph's input
    height: 96 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb or bgr, as in training
    resize: UNKNOWN # UNKNOWN: stretch, letterbox (with pad and anchor), crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training
    interpolation: antialias # assumed: as Pillow and torchvision, and near to timm's bicubic; linear where training used cv2.resize, check
    scale: UNKNOWN # UNKNOWN: 1 for values of 0..255, 0.00392156862745098 (1/255) for 0..1
    mean: UNKNOWN # UNKNOWN: [0] for none, [0.485, 0.456, 0.406] for ImageNet's after 1/255
    std: UNKNOWN # UNKNOWN: [1] for none, [0.229, 0.224, 0.225] for ImageNet's after 1/255
output:
  decoder: detections # assumed: the outputs are "bboxes" [1,?,4], "scores" [1,?], "labels" [1,?]; the SSD of the ONNX model zoo would have rgb, stretch, ImageNet's mean and std, normalized xyxy and label_offset 1, check
  tensors: {boxes: bboxes, scores: scores, labels: labels} # known: from the graph's outputs "bboxes" [1,?,4], "scores" [1,?], "labels" [1,?]
  box_format: UNKNOWN # UNKNOWN: xyxy, yxyx or cxcywh
  box_unit: UNKNOWN # UNKNOWN: normalized (0..1) or pixel
  label_offset: UNKNOWN # UNKNOWN: 0, or 1 if the first class is number 1
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "image" [1,3,96,96] is fixed
