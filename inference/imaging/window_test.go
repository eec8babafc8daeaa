//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestOnlyAPersonSeesTheNeighboursInAWindow(t *testing.T) {
	const side, part, neighbour = 32, 16*32 + 16, 16*32 + 2
	picture := image.NewGray(image.Rect(0, 0, side, side))
	draw.Draw(picture, picture.Rect, image.White, image.Point{}, draw.Src)
	picture.Pix[part] = 10
	picture.Pix[neighbour] = 20
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		t.Fatal(err)
	}
	box := inspection.Box{X1: 8, Y1: 8, X2: 24, Y2: 24}
	marked, _ := inspection.MarkWindow(file.Bytes(), inspection.BeltWindow{Part: box, Cut: true})
	im := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, marked)}
	w, _ := NewWorker(Limits{})
	defer w.Close()
	pixels := NewImage()
	defer pixels.Close()

	if err := w.Decode(im, Gray, pixels); err != nil || pixels.buf[part] != 10 || pixels.buf[neighbour] != 255 {
		t.Errorf("a check sees %v, %v", pixels.buf, err)
	}
	if facts, err := w.MeasureAt(im, pixels, 0); err != nil || !facts.PartIsCut {
		t.Errorf("got the facts %+v, %v, want a cut part", facts, err)
	}
	if err := w.DecodeForDisplay(im, pixels); err != nil || pixels.buf[neighbour] != 20 {
		t.Errorf("a person sees %v, %v", pixels.buf, err)
	}
}
