package benchmarks

import (
	"testing"

	"github.com/assay-vision/assay/models"
)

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
	row.addRatios()
	if len(row.Ratios) != 1 || row.Ratios[0].Figure != 0.75 {
		t.Errorf("got %v, want only the ratio to the host alone, which is 0.75", row.Ratios)
	}
}
