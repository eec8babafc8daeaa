package worker

import (
	"bytes"
	"testing"

	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// A model of Assay 0.3.0 has no key for the colour, and must get none, because that version would refuse the key.
func TestLearningKeepsTheUseOfColour(t *testing.T) {
	text := taught.Extractor{Size: taught.SizeFor(1, taught.MinSide)}.Manifest(models.DecodeFull, 3, 0, nil)
	for _, want := range []models.ColourUse{"", models.ColourIgnored, models.ColourCompared} {
		manifest, err := models.WithTraining(text, models.Training{Colour: want})
		if err != nil || bytes.Contains(manifest, []byte("colour:")) != (want != "") {
			t.Fatalf("%q: got %v and the manifest\n%s", want, err, manifest)
		}
		task := TrainTask{BaseFiles: map[string][]byte{models.GraphFile: {}, models.ManifestFile: manifest}}
		if req, err := task.request(); err != nil || req.Colour != want {
			t.Errorf("got %q and %v, want %q", req.Colour, err, want)
		}
	}
}
