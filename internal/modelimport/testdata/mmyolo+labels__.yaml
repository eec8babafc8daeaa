# Proposed from mmyolo.onnx.
# Recognised as MMYOLO:
# the outputs are "boxes" [1,100,4], "scores" [1,100], "labels" [1,100] and num_dets
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: detect # known: follows from the decoder
inputs:
  - name: images # known: from the graph's input "images" [1,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for MMYOLO, check
    resize: letterbox # assumed: usual for MMYOLO, check
    interpolation: area # assumed: as cv2.resize with INTER_AREA, usual for MMYOLO, check
    anchor: center # assumed: usual for MMYOLO, check
    pad: 114 # assumed: usual for MMYOLO, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for MMYOLO, check
output:
  decoder: detections # assumed: the outputs are "boxes" [1,100,4], "scores" [1,100], "labels" [1,100] and num_dets, check
  tensors: {boxes: boxes, scores: scores, labels: labels, count: num_dets} # known: from the graph's outputs "boxes" [1,100,4], "scores" [1,100], "labels" [1,100], "num_dets" [1,1]
  box_format: xyxy # assumed: usual for MMYOLO, check
  box_unit: pixel # assumed: usual for MMYOLO, check
  label_offset: 0 # assumed: its classes begin with 0, check
labels: [scratch, dent, it's] # known: from --labels
batch_sizes: [1] # known: the batch of the graph's input "images" [1,3,64,64] is fixed
