# Proposed from anomalib1-padim.onnx.
# Recognised as anomalib 1:
# the only output, "output" [?,?,?,?], may be a map of how anomalous each pixel is
#
# known: the file says it. assumed: check it. UNKNOWN: state it; the manifest is refused until then.

task: anomaly # known: follows from the decoder
inputs:
  - name: input # known: from the graph's input "input" [?,3,64,64]
    layout: NCHW # known: from the 3 channels of the graph's input
    width: 64 # known: from the graph's input
    height: 64 # known: from the graph's input
    color: rgb # assumed: usual for anomalib 1, which resizes and normalises in the graph, check
    resize: stretch # assumed: usual for anomalib 1, which resizes and normalises in the graph, check
    interpolation: antialias # assumed: as Pillow and torchvision, usual for anomalib 1, which resizes and normalises in the graph, check
    scale: 0.00392156862745098 # assumed: values of 0..1, usual for anomalib 1, which resizes and normalises in the graph, check
output:
  decoder: anomaly # known: from --decoder
  tensors: {map: output} # known: from the graph's outputs "output" [?,?,?,?]
  normalization: UNKNOWN # UNKNOWN: the values of anomalib's metadata.json: {image_threshold: .., pred_scores.min: .., pred_scores.max: ..}, and with a map pixel_threshold, anomaly_maps.min and anomaly_maps.max
labels: [anomaly] # assumed: what is found has one name; recipes use it, choose your own
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
