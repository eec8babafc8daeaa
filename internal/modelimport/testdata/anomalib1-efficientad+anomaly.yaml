# Proposed from anomalib1-efficientad.onnx.
# Recognised as anomalib 1:
# the outputs are the map "output" [?,1,64,64] and two more, "1234" [?,1,64,64], "1235" [?,1,64,64], as of EfficientAD, whose student and autoencoder have one each; which is which the file does not say, and only the first is read
# WARNING: these outputs are not read, and change no verdict: "1234" [?,1,64,64], "1235" [?,1,64,64]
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
  tensors: {map: output} # known: from the graph's outputs "output" [?,1,64,64]
  normalization: UNKNOWN # UNKNOWN: the values of anomalib's metadata.json: {image_threshold: .., pred_scores.min: .., pred_scores.max: ..}, and with a map pixel_threshold, anomaly_maps.min and anomaly_maps.max
labels: [anomaly] # assumed: what is found has one name; recipes use it, choose your own
batch_sizes: [1, 2, 4, 8] # known: the batch of the graph's input is open; whether outputs follow is tried when the model is loaded
