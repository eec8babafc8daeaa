# Proposed from yolo-nas-plain.onnx.
# Recognised as YOLO-NAS:
# the outputs "pred_boxes" [?,100,4], "pred_scores" [?,100], "pred_classes" [?,100], "num_predictions" [?,1] have the names that SuperGradients gives
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [?,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for YOLO-NAS with the weights of COCO, check
    resize: letterbox # assumed: usual for YOLO-NAS with the weights of COCO, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLO-NAS with the weights of COCO, check
    anchor: center # assumed: usual for YOLO-NAS with the weights of COCO, check; top-left where training had DetectionPaddedRescale
    pad: 114 # assumed: usual for YOLO-NAS with the weights of COCO, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for YOLO-NAS with the weights of COCO, check
output:
  decoder: detections # known: from --decoder
  tensors: {boxes: pred_boxes, scores: pred_scores, labels: pred_classes, count: num_predictions} # known: from the graph's outputs "pred_boxes" [?,100,4], "pred_scores" [?,100], "pred_classes" [?,100], "num_predictions" [?,1]
  box_format: xyxy # assumed: usual for YOLO-NAS, check
  box_unit: pixel # assumed: usual for YOLO-NAS, check
  label_offset: 0 # assumed: its classes begin with 0, check
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
