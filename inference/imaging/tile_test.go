//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"errors"
	"image"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// referenceCrop returns a w x h crop of p with the given top left corner, replicating p's border.
func referenceCrop(t *testing.T, p *Image, from image.Point, w, h int) *Image {
	t.Helper()
	out := newTestImage(t)
	if err := out.allocate(w, h, p.c); err != nil {
		t.Fatal(err)
	}
	out.rgb = p.rgb
	for y := range h {
		for x := range w {
			sx := min(max(from.X+x, 0), p.w-1)
			sy := min(max(from.Y+y, 0), p.h-1)
			copy(out.buf[(y*w+x)*p.c:], p.buf[(sy*p.w+sx)*p.c:][:p.c])
		}
	}
	return out
}

// FillTile must give the same result as Fill on a cropped image, for any input spec and template shift.
func TestFillTileMatchesCroppedImage(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 4))
	w := newTestWorker(t)
	one := func(c Colour) (mean, std []float64) {
		for range c.Components() {
			mean = append(mean, 0.5)
			std = append(std, 2)
		}
		return mean, std
	}
	for i := range 200 {
		colour := Colour(rng.IntN(3))
		spec := Spec{
			Width:        1 + rng.IntN(40),
			Height:       1 + rng.IntN(40),
			Colour:       colour,
			Sources:      []Source{FromFrame, FromReference, FromDifference},
			Resize:       Resize(rng.IntN(int(ResizeNone) + 1)),
			Filter:       Filter(rng.IntN(4)),
			Center:       rng.IntN(2) == 0,
			Pad:          114,
			Scale:        1.0 / 255,
			ChannelsLast: rng.IntN(2) == 0,
		}
		spec.Mean, spec.Std = one(colour)
		if i%4 == 0 {
			spec.Sources = spec.Sources[:1]
		}
		fw := 20 + rng.IntN(60)
		fh := 20 + rng.IntN(60)
		tw := 1 + rng.IntN(fw)
		th := 1 + rng.IntN(fh)
		if spec.Resize == ResizeNone {
			spec.Width = tw
			spec.Height = th
		}
		if _, err := spec.Place(tw, th); err != nil { // the tile is too thin to be centre-cropped
			spec.Resize = Letterbox
		}
		at := image.Pt(rng.IntN(fw-tw+1), rng.IntN(fh-th+1))
		frame := randomImage(t, rng, fw, fh, colour.Components(), colour == RGB)
		full := randomImage(t, rng, fw, fh, colour.Components(), colour == RGB)
		before := bytes.Clone(frame.buf)
		tpl := &Template{full: *full}
		shift := Shift{X: rng.Float64()*20 - 10, Y: rng.Float64()*20 - 10}
		if i%10 == 9 {
			shift = Shift{X: 100, Y: -200} // moves the template completely out of view
		}
		got := make([]byte, spec.SampleBytes())
		place, err := w.FillTile(got, spec, frame, image.Rectangle{Min: at, Max: at.Add(image.Pt(tw, th))}, tpl, shift)
		if err != nil {
			t.Fatal(err)
		}

		moved := image.Pt(int(roundHalfAway(shift.X)), int(roundHalfAway(shift.Y)))
		own := referenceCrop(t, frame, at, tw, th)
		ownRef := referenceCrop(t, full, at.Sub(moved), tw, th)
		fillGapFromFrame(ownRef, frame, at, moved)
		ref := &Template{full: *ownRef}
		if err := w.fitInto(&ref.fitted, &w.fitted, spec, &ref.full); err != nil {
			t.Fatal(err)
		}
		want := make([]byte, spec.SampleBytes())
		wantPlace, err := w.Fill(want, spec, own, ref, Shift{})
		if err != nil {
			t.Fatal(err)
		}
		ref.fitted.Close()
		if place != wantPlace || !bytes.Equal(got, want) {
			t.Fatalf(
				"tile of %d x %d px at %v of %d x %d, shift %v, %+v: placed at %+v, want %+v; the same samples: %v",
				tw, th, at, fw, fh, shift, spec, place, wantPlace, bytes.Equal(got, want),
			)
		}
		if !bytes.Equal(frame.buf, before) {
			t.Fatal("the frame was written to")
		}
	}
}

func roundHalfAway(v float64) float64 {
	if v < 0 {
		return -roundHalfAway(-v)
	}
	return float64(int(v + 0.5))
}

func TestTiledTemplateIsNotResized(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	spec := pairSpec
	spec.Resize = ResizeNone
	data := encodePNG(t, board(spec.Width*2, spec.Height, 1))
	tpl := inspection.Template{Key: "top", Format: inspection.FormatPNG, Data: data}
	if _, err := w.NewTemplate(tpl, spec, false); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("twice the input's size, whole: got %v, want ErrInvalid", err)
	}
	got, err := w.NewTiledTemplate(tpl, spec, false, image.Pt(spec.Width, spec.Height))
	if err != nil {
		t.Fatal(err)
	}
	defer got.Close()
	if err := w.Decode(pngImage(data), Gray, p); err != nil {
		t.Fatal(err)
	}
	slot := make([]byte, spec.SampleBytes())
	_, err = w.FillTile(slot, spec, p, image.Rect(spec.Width, 0, 2*spec.Width, spec.Height), got, Shift{})
	if err != nil {
		t.Error(err)
	}
	small, err := w.NewTiledTemplate(
		inspection.Template{
			Key:    "top",
			Format: inspection.FormatPNG,
			Data:   encodePNG(t, board(spec.Width, spec.Height, 1)),
		},
		spec,
		false,
		image.Pt(spec.Width, spec.Height),
	)
	if err != nil {
		t.Fatal(err)
	}
	defer small.Close()
	if small.fitted.w != spec.Width {
		t.Error("a template that fits into one tile is not ready for Fill")
	}
}

func TestFillTileRejectsInvalidArguments(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	spec := pairSpec
	data := encodePNG(t, board(spec.Width*2, spec.Height, 1))
	if err := w.Decode(pngImage(data), Gray, p); err != nil {
		t.Fatal(err)
	}
	slot := make([]byte, spec.SampleBytes())
	tile := image.Rect(0, 0, spec.Width, spec.Height)
	other, err := w.NewTemplate(
		inspection.Template{
			Key:    "top",
			Format: inspection.FormatPNG,
			Data:   encodePNG(t, board(spec.Width, spec.Height, 1)),
		},
		spec,
		false,
	)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	for _, c := range []struct {
		name string
		tile image.Rectangle
		t    *Template
		want error
	}{
		{"outside", tile.Add(image.Pt(spec.Width+1, 0)), other, inspection.ErrInvalid},
		{"empty", image.Rectangle{}, other, inspection.ErrInvalid},
		{"no template", tile, nil, inspection.ErrInvalid},
		{"a template of another size", tile, other, inspection.ErrImage},
	} {
		if _, err := w.FillTile(slot, spec, p, c.tile, c.t, Shift{}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
	if _, err := w.FillTile(slot[1:], spec, p, tile, other, Shift{}); err == nil {
		t.Error("a slot of another size: got no error")
	}
}
