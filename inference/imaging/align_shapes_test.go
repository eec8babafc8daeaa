//go:build gocv_specific_modules

package imaging

import (
	"image"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// denseBoard returns the template of a board that is covered with fine tracks, and a function that photographs the
// board at a shift of up to 64 px.
func denseBoard(t *testing.T, w *Worker, size image.Point) (*Template, func(shift image.Point) *Image) {
	const margin = 64
	whole := &Image{w: size.X + 2*margin, h: size.Y + 2*margin, c: 1}
	whole.buf = make([]byte, whole.w*whole.h)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range len(whole.buf) / 600 {
		track := [...]image.Point{{40, 6}, {6, 40}, {16, 16}}[i%3]
		at := rng.IntN(whole.h-track.Y)*whole.w + rng.IntN(whole.w-track.X)
		for y := range track.Y {
			fillBytes(whole.buf[at+y*whole.w:][:track.X], 235)
		}
	}
	frame := newTestImage(t)
	photograph := func(shift image.Point) *Image {
		if err := cutTile(
			frame,
			whole,
			image.Rectangle{Max: size}.Add(image.Pt(margin, margin).Sub(shift)),
		); err != nil {
			t.Fatal(err)
		}
		return frame
	}
	file := encodePNG(
		t,
		&image.Gray{Pix: photograph(image.Point{}).buf, Stride: size.X, Rect: image.Rectangle{Max: size}},
	)
	template, err := w.NewTemplate(inspection.Template{Format: inspection.FormatPNG, Data: file}, pairSpec, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(template.Close)
	return template, photograph
}

func TestCoarseShiftHasNoBiasAtAnyAspectRatio(t *testing.T) {
	w := newTestWorker(t)
	for side := 16; side <= 256; side += 4 {
		for _, size := range []image.Point{{256, side}, {side, 256}} {
			template, photograph := denseBoard(t, w, size)
			if got, err := w.phaseCorrelate(template, photograph(image.Point{})); err != nil || got != (image.Point{}) {
				t.Errorf("%v: got a shift of %v (%v) between an image and its copy", size, got, err)
			}
		}
	}
}

func TestAlignFindsTheShiftInManyShapes(t *testing.T) {
	if testing.Short() {
		t.Skip("aligns large images")
	}
	w := newTestWorker(t)
	for _, size := range []image.Point{
		{640, 375},
		{1001, 333},
		{1920, 1200},
		{2048, 2000},
		{2448, 2048},
		{4096, 2304},
		{4096, 2400},
		{2400, 4096},
		{4096, 2592},
		{4096, 1440},
		{4096, 800},
		{5472, 3648},
		{8192, 256},
		{300, 4096},
		{8192, 1728},
		{16000, 600},
	} {
		t.Run(size.String(), func(t *testing.T) {
			template, photograph := denseBoard(t, w, size)
			rng := rand.New(rand.NewPCG(3, 4))
			for range 10 {
				want := image.Pt(rng.IntN(81)-40, rng.IntN(81)-40)
				got, ok, err := w.Align(template, photograph(want))
				if err != nil || !ok || math.Hypot(got.X-float64(want.X), got.Y-float64(want.Y)) > 0.5 {
					t.Errorf("got %+v, %t, %v; want %v", got, ok, err, want)
				}
			}
		})
	}
}

func TestGapOfShiftedTemplateShowsTheFrame(t *testing.T) {
	frame := &Image{w: 9, h: 7, c: 3, rgb: true, buf: make([]byte, 9*7*3)}
	for i := range frame.buf {
		frame.buf[i] = byte(1 + i)
	}
	origin := image.Pt(2, 1)
	for _, shift := range []image.Point{{}, {4, -2}, {-3, 3}, {20, 0}, {-20, -20}} {
		tile := &Image{w: 7, h: 6, c: 3, buf: make([]byte, 7*6*3)} // in BGR order, unlike the frame
		fillGapFromFrame(tile, frame, origin, shift)
		for i, got := range tile.buf {
			at := origin.Add(image.Pt(i/3%tile.w, i/3/tile.w))
			want := frame.buf[(at.Y*frame.w+at.X)*3+2-i%3]
			if at.Sub(shift).In(image.Rect(0, 0, frame.w, frame.h)) {
				want = 0
			}
			if got != want {
				t.Fatalf("shifted by %v: got %d at %v, want %d", shift, got, at, want)
			}
		}
	}
}
