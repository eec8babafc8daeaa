# Proposed from yolo-nas.onnx.
# Recognised as YOLO-NAS:
# the outputs "graph2_pred_boxes" [1,100,4], "graph2_pred_scores" [1,100], "graph2_pred_classes" [1,100], "graph2_num_predictions" [1,1] have the names that SuperGradients gives
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    type: uint8 # known: from the graph's input; it takes pixels as they are
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for YOLO-NAS with the weights of COCO, check
    resize: letterbox # assumed: usual for YOLO-NAS with the weights of COCO, check
    interpolation: linear # assumed: as cv2.resize, which leaves pixels out of images more than twice as large: antialias does not; usual for YOLO-NAS with the weights of COCO, check
    anchor: center # assumed: usual for YOLO-NAS with the weights of COCO, check; top-left where training had DetectionPaddedRescale
    pad: 114 # assumed: usual for YOLO-NAS with the weights of COCO, check
output:
  decoder: detections # assumed: the outputs "graph2_pred_boxes" [1,100,4], "graph2_pred_scores" [1,100], "graph2_pred_classes" [1,100], "graph2_num_predictions" [1,1] have the names that SuperGradients gives, check
  # known: from the graph's outputs "graph2_pred_boxes" [1,100,4], "graph2_pred_scores" [1,100], "graph2_pred_classes" [1,100], "graph2_num_predictions" [1,1]
  tensors: {boxes: graph2_pred_boxes, scores: graph2_pred_scores, labels: graph2_pred_classes, count: graph2_num_predictions}
  box_format: xyxy # assumed: usual for YOLO-NAS, check
  box_unit: pixel # assumed: usual for YOLO-NAS, check
  label_offset: 0 # assumed: its classes begin with 0, check
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "input" [1,3,64,64] is fixed
