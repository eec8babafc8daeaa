# Proposed from one-map.onnx.
# Recognised as segmentation or anomaly:
# the only output has scores for each pixel, "output" [1,1,64,64]
# the only output, "output" [1,1,64,64], may be a map of how anomalous each pixel is
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: UNKNOWN # UNKNOWN: segment for segmentation, anomaly for anomaly
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: UNKNOWN # UNKNOWN: rgb or bgr, as in training for segmentation, rgb for anomaly
    resize: UNKNOWN # UNKNOWN: stretch, letterbox (with pad and anchor), crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training for segmentation, stretch for anomaly
    interpolation: antialias # assumed: as Pillow and torchvision, and near to timm's bicubic; linear where training used cv2.resize, check
    scale: UNKNOWN # UNKNOWN: 1 for values of 0..255, 0.00392156862745098 (1/255) for 0..1 for segmentation, 0.00392156862745098 for anomaly
    mean: UNKNOWN # UNKNOWN: [0] for none, [0.485, 0.456, 0.406] for ImageNet's after 1/255 for segmentation; remove it for anomaly
    std: UNKNOWN # UNKNOWN: [1] for none, [0.229, 0.224, 0.225] for ImageNet's after 1/255 for segmentation; remove it for anomaly
output:
  decoder: UNKNOWN # UNKNOWN: the only output has scores for each pixel, "output" [1,1,64,64]; or the only output, "output" [1,1,64,64], may be a map of how anomalous each pixel is: state which with --decoder, or here
  tensors: UNKNOWN # UNKNOWN: {scores: output} for segmentation, {map: output} for anomaly
  normalization: UNKNOWN # UNKNOWN: the values of anomalib's metadata.json: {image_threshold: .., pred_scores.min: .., pred_scores.max: ..}, and with a map pixel_threshold, anomaly_maps.min and anomaly_maps.max for anomaly; remove it for segmentation
  activation: UNKNOWN # UNKNOWN: softmax if one class of many is right, sigmoid if each is decided alone, none if scores lie in 0..1; the graph's last step is Expand for segmentation; remove it for anomaly
labels: UNKNOWN # UNKNOWN: the name of the one class, as in [scratch] for segmentation, [anomaly] for anomaly
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
