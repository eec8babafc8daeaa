# Proposed from one-score.onnx.
# Recognised as classifier or anomaly:
# the only output has one row of scores for each image, "score" [1,1]
# the only score, "score" [1,1], may say how anomalous the image is
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: UNKNOWN # UNKNOWN: classify for classifier, anomaly for anomaly
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb or bgr, as in training for classifier, rgb for anomaly
    resize: UNKNOWN # UNKNOWN: stretch, letterbox (with pad and anchor), crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training for classifier, stretch for anomaly
    interpolation: antialias # assumed: as Pillow and torchvision, and near to timm's bicubic; linear where training used cv2.resize, check
    scale: UNKNOWN # UNKNOWN: 1 for values of 0..255, 0.00392156862745098 (1/255) for 0..1 for classifier, 0.00392156862745098 for anomaly
    mean: UNKNOWN # UNKNOWN: [0] for none, [0.485, 0.456, 0.406] for ImageNet's after 1/255 for classifier; remove it for anomaly
    std: UNKNOWN # UNKNOWN: [1] for none, [0.229, 0.224, 0.225] for ImageNet's after 1/255 for classifier; remove it for anomaly
output:
  decoder: UNKNOWN # UNKNOWN: the only output has one row of scores for each image, "score" [1,1]; or the only score, "score" [1,1], may say how anomalous the image is: state which with --decoder, or here
  tensors: UNKNOWN # UNKNOWN: {scores: score} for classifier, {score: score} for anomaly
  normalization: UNKNOWN # UNKNOWN: the values of anomalib's metadata.json: {image_threshold: .., pred_scores.min: .., pred_scores.max: ..}, and with a map pixel_threshold, anomaly_maps.min and anomaly_maps.max for anomaly; remove it for classifier
  activation: UNKNOWN # UNKNOWN: none for classifier; remove it for anomaly
labels: UNKNOWN # UNKNOWN: what a score of 0 means, then what 1 means, as in [defective, good]; two names need output.binary: true for classifier, [anomaly] for anomaly
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
