package learn

import (
	"bytes"
	"image"
	"image/png"
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestMedoid(t *testing.T) {
	read := func(file string) ([]byte, error) { // one pixel, as bright as the name's letter
		var out bytes.Buffer
		err := png.Encode(&out, &image.Gray{Pix: []byte{file[0]}, Stride: 1, Rect: image.Rect(0, 0, 1, 1)})
		return out.Bytes()[len(file)-1:], err
	}
	defect := models.TrainingImage{File: "m", Defects: []models.Corners{{0, 0, 1, 1}}}
	images := []models.TrainingImage{{File: "z"}, defect, defect, {File: "damaged"}, {File: "c"}, {File: "a"}}
	if got := medoid(images, read); got != "c" {
		t.Errorf("got %q, want c", got)
	}
	if got := medoid(images[1:4], read); got != "" {
		t.Errorf("without a good image: got %q", got)
	}
}
