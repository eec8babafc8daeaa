package proof

import (
	"bytes"
	"encoding/binary"
	"image/color"
	"image/png"
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestSampleBecomesTheImagesThatGaveIt(t *testing.T) {
	in := models.Input{
		Width: 1, Height: 1, Color: models.BGR, Layout: models.NCHW, Type: models.Float32,
		Sources: []models.Source{models.SourceFrame, models.SourceDifference},
		Scale:   0.01, Mean: []float64{0.5, 0, 0}, Std: []float64{1, 1, 2},
	}
	tensor, _ := binary.Append(nil, binary.NativeEndian, []float32{0.5, 0.2, 1, 0.1, -0.1, 0.5})
	frame, template, err := encodeSample([]models.Input{in}, [][]byte{tensor})
	if err != nil {
		t.Fatal(err)
	}
	for want, file := range map[color.RGBA][]byte{{200, 20, 100, 255}: frame, {100, 30, 90, 255}: template} {
		picture, err := png.Decode(bytes.NewReader(file))
		if err != nil || picture.At(0, 0) != want {
			t.Errorf("got %v, %v; want %v", picture, err, want)
		}
	}
}
