//go:build gocv_specific_modules

package train

import (
	"bytes"
	"image"
	"image/png"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func TestOnlyANewModelOfALargeLocatedPartIsBinned(t *testing.T) {
	// The first pixel tells a crop from its binned copy.
	encode := func(side int, first byte) []byte {
		im := image.NewGray(image.Rect(0, 0, side, side))
		copy(im.Pix, bytes.Repeat([]byte{first}, len(im.Pix)/2))
		var file bytes.Buffer
		if err := png.Encode(&file, im); err != nil {
			t.Fatal(err)
		}
		return file.Bytes()
	}
	firstPixel := map[models.Decode]byte{models.DecodeFull: 100, models.DecodeBinned: 200}
	whole := encode(1000, 100)
	located := slices.Concat(whole, encode(500, 200))
	for name, c := range map[string]struct {
		file []byte
		req  Request
		want models.Decode
	}{
		"a new model":      {located, Request{Options: Options{Side: 128}}, models.DecodeBinned},
		"a large input":    {located, Request{Options: Options{Side: 256}}, models.DecodeFull},
		"a whole image":    {whole, Request{Options: Options{Side: 128}}, models.DecodeFull},
		"a reduced defect": {located, Request{Options: Options{Side: 128}, Unbinned: true}, models.DecodeFull},
	} {
		crop := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, c.file)}
		c.req.Good = func(yield func(GoodImage, error) bool) { yield(GoodImage{Image: crop}, nil) }
		var m Model
		if m.chooseInput(must(surveyImages(t.Context(), c.req)), c.req.Side); m.Decode != c.want {
			t.Fatalf("%s: got %s, want %s", name, m.Decode, c.want)
		}
		l := m.newLoader()
		// The size must be the crop's, because the boxes of defects refer to it.
		if im, err := l.load(
			crop,
			"",
		); err != nil || im.resized.Pix[0] != firstPixel[c.want] ||
			im.facts.Width != 1000 {
			t.Errorf("%s: got the wrong copy, a width of %d px, or the error %v", name, im.facts.Width, err)
		}
	}
}
