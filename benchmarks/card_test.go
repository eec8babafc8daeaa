package benchmarks

import (
	"bytes"
	"testing"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// A Cast within the network would cost the card a pass over a tensor, and so understate the gain of float16.
func TestFloat16NetworksCastOnlyAtTheirEnds(t *testing.T) {
	for name, build := range map[string]networkBuilder{"ResNet-50": resNet50, "YOLOv8n": yolov8n} {
		file, err := build(networkOptions{dynamicBatch: true, findsNothingInBlack: true})
		if err != nil {
			t.Fatal(err)
		}
		m, err := onnx.Read(file)
		if err == nil {
			file, err = onnx.ToFloat16(file, m)
		}
		const castOperator = "\x22\x04Cast" // This is the field op_type of an encoded node.
		if casts := bytes.Count(file, []byte(castOperator)); err != nil || casts != 2 {
			t.Errorf("%s: got %d Cast nodes and %v, want two", name, casts, err)
		}
	}
}

// A node exceeds the manifest's batch sizes only if the golden set has a clear defect.
func TestIntegrationCardNetworksHaveAClearDefect(t *testing.T) {
	photos := &peerWorkload{config: PeersConfig{Source: ".."}}
	if err := photos.drawOwnFrames(1); err != nil {
		t.Fatal(err)
	}
	for _, c := range cardCases()[:2] {
		files, err := c.writeModel(t.TempDir(), "own", photos.frames[0])
		if err != nil {
			t.Fatal(err)
		}
		manifest, err := models.ParseManifest(models.ManifestFile, files[models.ManifestFile])
		if err != nil || !manifest.CanProveVariants() {
			t.Errorf("%s: got %v and no clear defect in:\n%s", c.name, err, files[models.ManifestFile])
		}
	}
}

func TestCardRatiosLeaveOutAContenderThatFailed(t *testing.T) {
	row := CardRow{Columns: []CardColumn{
		{Name: floatNode, Rate: 900, NetworkRate: 2000},
		{Name: floatMosec, Rate: 10, Problem: "of 20 frames 10 answered wrong"},
		{Name: hostAlone, Rate: 1200},
	}}
	row.addRatios(true)
	if len(row.Ratios) != 1 || row.Ratios[0].Figure != 0.75 || row.Ratios[0].State != GoalMissed {
		t.Errorf("got %v, want only the ratio to the host alone, which misses its bar with 0.75", row.Ratios)
	}
}
