//go:build gocv_specific_modules

package imagefile

import (
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

func TestViewEqualsWhatANodeDecodes(t *testing.T) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	defer worker.Close()
	var decoded imaging.Image
	defer decoded.Close()
	for _, format := range []inspection.PixelFormat{
		inspection.Mono8, inspection.RGB8, inspection.BGR8,
		inspection.BayerRG8, inspection.BayerGR8, inspection.BayerGB8, inspection.BayerBG8,
	} {
		const width, height, stride = 67, 20, 208
		data := make([]byte, stride*height)
		rand.NewChaCha8([32]byte{}).Read(data)
		im := inspection.Image{
			Format:      inspection.FormatRaw,
			PixelFormat: format,
			Width:       width,
			Height:      height,
			Stride:      stride,
			Data:        inspection.NewBuffer(nil, data),
		}
		if err := worker.Decode(im, imaging.BGR, &decoded); err != nil {
			t.Fatal(err)
		}
		view, _ := View(im)
		for i := range width * height {
			c := view.RGBA64At(i%width, i/width)
			n := decoded.Channels()
			want := decoded.Bytes()[n*i:][:n]
			if got := []byte{byte(c.B), byte(c.G), byte(c.R)}[:n]; string(got) != string(want) {
				t.Fatalf("format %#x at %d,%d: got %v, want %v", format, i%width, i/width, got, want)
			}
		}
	}
}
