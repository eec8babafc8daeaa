package openvino

import (
	"errors"
	"runtime"

	"golang.org/x/sys/cpu"

	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// checkOperators returns an error for a graph that OpenVINO 2026.5 is known to compute incorrectly. The model's golden
// set may not catch this, because only some defects are affected: very fine ones (see
// test/upstream/openvino-fine-scratch.sh), those at the image's edge, or those beside a better box.
func checkOperators(graph models.GraphInfo) error {
	switch {
	case graph.File.Antialiases():
		return errors.New("OpenVINO ignores antialias in Resize, which loses fine defects: " +
			"resize in the manifest instead of the graph, or leave it to ONNX Runtime")
	case graph.File.HasPaddedInt8Pool():
		return errors.New(
			"OpenVINO computes the border of a padded 8-bit AveragePool wrongly, which loses defects at " +
				"the edge: leave that node and the one before it out of the quantisation, " +
				"or leave it to ONNX Runtime",
		)
	case graph.File.MaySuppressAtZeroOverlap():
		return errors.New("OpenVINO keeps only one box in a NonMaxSuppression whose iou_threshold is 0, which loses " +
			"defects: export the model with a constant threshold above 0, such as 0.01, " +
			"or leave it to ONNX Runtime")
	}
	return nil
}

// checkForSaturation returns an error if the processor would compute the graph's int8 operators wrongly in OpenVINO,
// which has no exact kernels for x86 without VNNI. Only some images suffer, so a golden set may not notice.
func checkForSaturation(g *session.Graph) error {
	isExact := runtime.GOARCH != "amd64" || cpu.X86.HasAVX512VNNI || cpu.X86.HasAVXVNNI
	if isExact || onnx.HasSevenBitWeights(g.Bytes, g.Info.File) {
		return nil
	}
	return errors.New("weights of 8 bits saturate on a processor without VNNI: quantise them to 7 bits")
}
