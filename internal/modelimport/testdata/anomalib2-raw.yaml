# Proposed from anomalib2-raw.onnx.
# Recognised as anomalib 2:
# the outputs have anomalib 2's names, and scores are raw: it was exported without having been validated
# WARNING: these outputs are not read, and change no verdict: "pred_label" [1,1], "pred_mask" [1,1,64,64]
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: anomaly # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [?,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for anomalib 2, which resizes and normalises in the graph, check
    resize: stretch # assumed: usual for anomalib 2, which resizes and normalises in the graph, check
    interpolation: antialias # assumed: as Pillow and torchvision, usual for anomalib 2, which resizes and normalises in the graph, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for anomalib 2, which resizes and normalises in the graph, check
output:
  decoder: anomaly # assumed: the outputs have anomalib 2's names, and scores are raw: it was exported without having been validated, check
  tensors: {map: anomaly_map, score: pred_score} # known: from the graph's outputs "anomaly_map" [1,1,64,64], "pred_score" [1,1]
  normalization: UNKNOWN # UNKNOWN: better run engine.test of anomalib, export it again and import that; else {image_threshold: .., pred_scores.min: .., pred_scores.max: .., pixel_threshold: .., anomaly_maps.min: .., anomaly_maps.max: ..} of images that you know
labels: [anomaly] # assumed: what is found has one name; recipes use it, choose your own
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
