//go:build gocv_specific_modules

package imaging

import (
	"errors"
	"image"
	"math"
	"testing"
	"unsafe"

	"gocv.io/x/gocv"

	"github.com/assay-vision/assay/inspection"
)

func floats(b []byte) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/4)
}

func TestMeasureAgreesWithOpenCV(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	for _, size := range []image.Point{{640, 480}, {2049, 3}, {4100, 2}, {1, 50}, {50, 1}, {2, 2}, {1, 1}} {
		if err := w.Decode(pngImage(encodePNG(t, scene(size.X, size.Y))), Gray, p); err != nil {
			t.Fatal(err)
		}
		got, err := w.Measure(p)
		if err != nil {
			t.Fatal(err)
		}
		m, err := p.mat()
		if err != nil {
			t.Fatal(err)
		}
		lap := gocv.NewMat()
		mean := gocv.NewMat()
		dev := gocv.NewMat()
		err = errors.Join(gocv.Laplacian(m, &lap, gocv.MatTypeCV64F, 1, 1, 0, gocv.BorderReflect101),
			gocv.MeanStdDev(m, &mean, &dev))
		if err != nil {
			t.Fatal(err)
		}
		wantMean := mean.GetDoubleAt(0, 0)
		wantDev := dev.GetDoubleAt(0, 0)
		if err := gocv.MeanStdDev(lap, &mean, &dev); err != nil {
			t.Fatal(err)
		}
		wantSharp := dev.GetDoubleAt(0, 0) * dev.GetDoubleAt(0, 0)
		if math.Abs(got.Mean-wantMean) > 1e-6 || math.Abs(got.Contrast-wantDev) > 1e-6 ||
			math.Abs(got.Sharpness-wantSharp) > 1e-6*(1+wantSharp) {
			t.Errorf("%v: got mean %v, contrast %v, sharpness %v; want %v, %v, %v",
				size, got.Mean, got.Contrast, got.Sharpness, wantMean, wantDev, wantSharp)
		}
		if got.Width != size.X || got.Height != size.Y {
			t.Errorf("got %d x %d, want %v", got.Width, got.Height, size)
		}
		for _, m := range []*gocv.Mat{&m, &lap, &mean, &dev} {
			_ = m.Close()
		}
	}
}

func TestFillPair(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	tpl, err := w.NewTemplate(
		inspection.Template{Key: "top", Format: inspection.FormatPNG, Data: encodePNG(t, board(640, 640, 1))}, pairSpec,
		false,
	)
	if err != nil {
		t.Fatal(err)
	}
	defer tpl.Close()
	if err := w.Decode(pngImage(encodePNG(t, board(640, 640, 2))), Gray, p); err != nil {
		t.Fatal(err)
	}
	dst := cAlloc(pairSpec.SampleBytes())
	defer cFree(dst)
	for _, shift := range []Shift{{}, {X: 4, Y: -6}} {
		for i := range dst {
			dst[i] = 0xFF // Fill the tensor with NaN, to reveal any value that Fill does not write.
		}
		place, err := w.Fill(dst, pairSpec, p, tpl, shift)
		if err != nil {
			t.Fatal(err)
		}
		if want := (inspection.Placement{ScaleX: 0.5, ScaleY: 0.5, Width: 640, Height: 640}); place != want {
			t.Errorf("got placement %+v, want %+v", place, want)
		}
		got, n := floats(dst), 320*320
		area := func(p *Image, x, y int) float64 {
			sum := 0
			for _, d := range [...]image.Point{{}, {X: 1}, {Y: 1}, {X: 1, Y: 1}} {
				sx := min(max(2*x+d.X, 0), 639)
				sy := min(max(2*y+d.Y, 0), 639)
				sum += int(p.buf[sy*640+sx])
			}
			return float64(sum) / 4 / 255
		}
		for y := 3; y < 317; y++ {
			for x := 3; x < 317; x++ {
				i := y*320 + x
				f := area(p, x, y)
				r := area(&tpl.full, x-int(shift.X)/2, y-int(shift.Y)/2)
				if math.Abs(float64(got[i])-f) > 0.5/255+1e-6 || math.Abs(float64(got[n+i])-r) > 0.5/255+1e-6 ||
					math.Abs(float64(got[2*n+i]-(got[i]-got[n+i]))) > 1e-6 {
					t.Fatalf("shift %v, pixel (%d, %d): got %v, %v, %v; want %v, %v and their difference",
						shift, x, y, got[i], got[n+i], got[2*n+i], f, r)
				}
			}
		}
		for i, v := range got {
			if math.IsNaN(float64(v)) {
				t.Fatalf("value %d was not written", i)
			}
		}
	}
}

func TestFillOrdersChannels(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	// The two pixels have the RGB values (10, 20, 30) and (40, 50, 60).
	raw := inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.RGB8,
		Width:       2,
		Height:      1,
		Stride:      6,
		Data:        inspection.NewBuffer(nil, []byte{10, 20, 30, 40, 50, 60}),
	}
	if err := w.Decode(raw, BGR, p); err != nil {
		t.Fatal(err)
	}
	spec := Spec{
		Width:   2,
		Height:  1,
		Colour:  RGB,
		Sources: []Source{FromFrame},
		Resize:  ResizeNone,
		Scale:   0.5,
		Mean:    []float64{1, 2, 3},
		Std:     []float64{1, 2, 4},
	}
	dst := cAlloc(24)
	defer cFree(dst)
	check := func(name string, spec Spec, want ...float32) {
		t.Helper()
		if _, err := w.Fill(dst[:spec.SampleBytes()], spec, p, nil, Shift{}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for i, v := range want {
			got := float32(dst[i])
			if !spec.Uint8 {
				got = floats(dst)[i]
			}
			if got != v {
				t.Errorf("%s: value %d is %v, want %v", name, i, got, v)
			}
		}
	}
	check("RGB NCHW", spec, 4, 19, 4, 11.5, 3, 6.75)
	spec.ChannelsLast = true
	check("RGB NHWC", spec, 4, 4, 3, 19, 11.5, 6.75)
	spec.Colour = BGR
	spec.Scale = 1
	spec.Mean = []float64{0, 0, 0}
	spec.Std = []float64{1, 1, 1}
	spec.Uint8 = true
	check("BGR bytes NHWC", spec, 30, 20, 10, 60, 50, 40)
	spec.ChannelsLast = false
	check("BGR bytes NCHW", spec, 30, 60, 20, 50, 10, 40)
}

// If the normalisation mean is the same in all channels, padding with the mean must give the same tensor as padding
// with that grey value. The test covers both Fill and FillTile.
func TestFillPadsWithTheMean(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	fill := func(spec Spec) string {
		dst := cAlloc(spec.SampleBytes())
		defer cFree(dst)
		if _, err := w.Fill(dst, spec, p, nil, Shift{}); err != nil {
			t.Fatal(err)
		}
		whole := string(dst)
		if _, err := w.FillTile(dst, spec, p, image.Rect(10, 10, 50, 90), nil, Shift{}); err != nil {
			t.Fatal(err)
		}
		return whole + string(dst)
	}
	for _, width := range []int{50, 200} {
		if err := w.Decode(pngImage(encodePNG(t, scene(width, 100))), RGB, p); err != nil {
			t.Fatal(err)
		}
		for _, channelsLast := range []bool{false, true} {
			spec := Spec{
				Width:        64,
				Height:       48,
				Colour:       RGB,
				Sources:      []Source{FromFrame},
				ChannelsLast: channelsLast,
				Center:       true,
				Pad:          100,
				Scale:        1,
				Mean:         []float64{100, 100, 100},
				Std:          []float64{1, 1, 1},
			}
			want := fill(spec)
			spec.Pad = 0
			spec.PadWithMean = true
			if fill(spec) != want {
				t.Errorf("width %d, channels last %t: the tensors differ", width, channelsLast)
			}
		}
	}
}

func TestFillLetterboxes(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	if err := w.Decode(pngImage(encodePNG(t, scene(200, 100))), Gray, p); err != nil {
		t.Fatal(err)
	}
	for i := range p.buf {
		p.buf[i] = 50
	}
	spec := Spec{
		Width:   64,
		Height:  64,
		Colour:  Gray,
		Sources: []Source{FromFrame},
		Pad:     114,
		Scale:   1,
		Mean:    []float64{0},
		Std:     []float64{1},
	}
	dst := cAlloc(spec.SampleBytes())
	defer cFree(dst)
	for _, center := range []bool{false, true} {
		spec.Center = center
		top := 0
		if center {
			top = 16
		}
		place, err := w.Fill(dst, spec, p, nil, Shift{})
		want := inspection.Placement{
			ScaleX:  0.32,
			ScaleY:  0.32,
			OffsetY: float64(top),
			Width:   200,
			Height:  100,
		}
		if err != nil || place != want {
			t.Fatalf("got %+v, %v; want %+v", place, err, want)
		}
		for i, v := range floats(dst) {
			want := float32(114)
			if y := i / 64; y >= top && y < top+32 {
				want = 50
			}
			if v != want {
				t.Fatalf("center %v, pixel (%d, %d): got %v, want %v", center, i%64, i/64, v, want)
			}
		}
	}
}

// The sizes and offsets of a centre crop must match torchvision's Resize(64) followed by CenterCrop(64).
func TestFillCentreCrops(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	spec := Spec{
		Width:   64,
		Height:  64,
		Colour:  Gray,
		Sources: []Source{FromFrame},
		Resize:  Crop,
		Scale:   1,
		Mean:    []float64{0},
		Std:     []float64{1},
	}
	dst := cAlloc(spec.SampleBytes())
	defer cFree(dst)
	for _, c := range []struct{ w, h, long, at int }{
		{256, 128, 128, 32}, {128, 256, 128, 32}, {64, 64, 64, 0}, {67, 64, 67, 2}, {65, 64, 65, 0}, {200, 100, 128, 32}, {199, 100, 127, 32},
	} {
		if err := w.Decode(pngImage(encodePNG(t, scene(c.w, c.h))), Gray, p); err != nil {
			t.Fatal(err)
		}
		for y := range c.h { // draw a gradient along the longer side
			for x := range c.w {
				p.buf[y*c.w+x] = byte(map[bool]int{true: x, false: y}[c.w >= c.h])
			}
		}
		place, err := w.Fill(dst, spec, p, nil, Shift{})
		scale := float64(c.long) / float64(max(c.w, c.h))
		want := inspection.Placement{
			ScaleX:  scale,
			ScaleY:  64 / float64(c.h),
			OffsetX: -float64(c.at),
			Width:   c.w,
			Height:  c.h,
		}
		if c.h > c.w {
			want.ScaleX = 64 / float64(c.w)
			want.ScaleY = scale
			want.OffsetX = 0
			want.OffsetY = -float64(c.at)
		}
		if err != nil || place.ScaleX != want.ScaleX || place.ScaleY != want.ScaleY || place.OffsetX != want.OffsetX ||
			place.OffsetY != want.OffsetY {
			t.Fatalf("%d x %d: got %+v, %v; want %+v", c.w, c.h, place, err, want)
		}
		for i, v := range floats(dst) {
			along := i % 64
			if c.h > c.w {
				along = i / 64
			}
			// A tolerance of 0.8 allows for OpenCV's truncation, but still catches an off-by-one pixel, which changes
			// the value by 1.6.
			if want := (float64(along+c.at)+0.5)/scale - 0.5; math.Abs(float64(v)-want) > 0.8 {
				t.Fatalf("%d x %d, pixel (%d, %d): got %v, want %v", c.w, c.h, i%64, i/64, v, want)
			}
		}
	}
}

// Before a centre crop, the longer side must be resized to int(size * long / short), as torchvision does.
func TestCropHasTorchvisionsSize(t *testing.T) {
	for _, size := range []int{32, 96, 224, 352, 640} {
		for short := 32; short < 600; short++ {
			for long := short; long < 1600; long++ {
				s := Spec{Width: size, Height: size, Resize: Crop}
				want := size * long / short
				if w, h := s.resizedSize(long, short); w != want || h != size {
					t.Fatalf("%d x %d px for %d: got %d x %d, want %d x %d", long, short, size, w, h, want, size)
				}
				if w, h := s.resizedSize(short, long); h != want || w != size {
					t.Fatalf("%d x %d px for %d: got %d x %d, want %d x %d", short, long, size, w, h, size, want)
				}
			}
		}
	}
	// For a model input that is not square, the image must keep its aspect ratio, and be scaled until it just covers
	// the input.
	for _, c := range [][6]int{
		{200, 100, 400, 100, 400, 100},
		{200, 100, 300, 300, 200, 200},
		{100, 200, 300, 301, 199, 200},
		{100, 200, 100, 500, 100, 500},
	} {
		if w, h := (Spec{Width: c[0], Height: c[1], Resize: Crop}).resizedSize(c[2], c[3]); w != c[4] || h != c[5] {
			t.Errorf("%d x %d px for %d x %d: got %d x %d, want %d x %d", c[2], c[3], c[0], c[1], w, h, c[4], c[5])
		}
	}
}

// A very thin image must be rejected instead of being enlarged to gigabytes.
func TestCropRejectsExtremeAspectRatio(t *testing.T) {
	spec := Spec{
		Width:   64,
		Height:  64,
		Colour:  Gray,
		Sources: []Source{FromFrame},
		Resize:  Crop,
		Scale:   1,
		Mean:    []float64{0},
		Std:     []float64{1},
	}
	for _, c := range []struct {
		w, h    int
		refused bool
	}{{65535, 1, true}, {1, 65535, true}, {17 * 64, 64, true}, {16 * 64, 64, false}, {64, 16 * 64, false}} {
		if _, err := spec.Place(c.w, c.h); errors.Is(err, inspection.ErrImage) != c.refused {
			t.Errorf("%d x %d: got %v, want it refused: %t", c.w, c.h, err, c.refused)
		}
	}
	w := newTestWorker(t)
	p := newTestImage(t)
	if err := w.Decode(pngImage(encodePNG(t, scene(4000, 1))), Gray, p); err != nil {
		t.Fatal(err)
	}
	dst := cAlloc(spec.SampleBytes())
	defer cFree(dst)
	if _, err := w.Fill(dst, spec, p, nil, Shift{}); !errors.Is(err, inspection.ErrImage) {
		t.Errorf("got %v, want ErrImage", err)
	}
}

func TestFillRejectsInvalidArguments(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	if err := w.Decode(pngImage(encodePNG(t, scene(100, 100))), Gray, p); err != nil {
		t.Fatal(err)
	}
	tpl, err := w.NewTemplate(
		inspection.Template{Key: "top", Format: inspection.FormatPNG, Data: encodePNG(t, board(101, 100, 1))}, pairSpec,
		false,
	)
	if err != nil {
		t.Fatal(err)
	}
	defer tpl.Close()
	dst := make([]byte, pairSpec.SampleBytes())
	if _, err := w.Fill(dst, pairSpec, p, tpl, Shift{}); !errors.Is(err, inspection.ErrImage) {
		t.Errorf("a template of another size: got %v, want ErrImage", err)
	}
	if _, err := w.Fill(dst, pairSpec, p, nil, Shift{}); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("no template: got %v, want ErrInvalid", err)
	}
	if _, err := w.Fill(dst[1:], pairSpec, p, tpl, Shift{}); err == nil {
		t.Error("a slot of the wrong size: got no error")
	}
	none := pairSpec
	none.Resize = ResizeNone
	if _, err := w.Fill(dst, none, p, tpl, Shift{}); !errors.Is(err, inspection.ErrImage) {
		t.Errorf("no resizing and another size: got %v, want ErrImage", err)
	}
	_, err = w.NewTemplate(inspection.Template{Key: "bad", Format: inspection.FormatPNG, Data: []byte("no image")},
		pairSpec, true)
	if !errors.Is(err, inspection.ErrInvalid) || errors.Is(err, inspection.ErrImage) {
		t.Errorf("a broken template: got %v, want ErrInvalid and not ErrImage", err)
	}
}

func TestSpecValidate(t *testing.T) {
	if err := pairSpec.Validate(); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*Spec){
		"no width":      func(s *Spec) { s.Width = 0 },
		"no sources":    func(s *Spec) { s.Sources = nil },
		"two means":     func(s *Spec) { s.Mean = []float64{0, 0} },
		"std of zero":   func(s *Spec) { s.Std = []float64{0} },
		"scale of zero": func(s *Spec) { s.Scale = 0 },
		"NaN":           func(s *Spec) { s.Mean = []float64{math.NaN()} },
		"pad":           func(s *Spec) { s.Pad = 256 },
		"scaled bytes": func(s *Spec) {
			s.Uint8 = true
			s.Sources = []Source{FromFrame}
		},
		"byte difference": func(s *Spec) {
			s.Uint8 = true
			s.Scale = 1
		},
	} {
		s := pairSpec
		change(&s)
		if err := s.Validate(); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: got %v, want ErrInvalid", name, err)
		}
	}
}

// A crop share of 0.875 must match torchvision's Resize(64) followed by CenterCrop(56), even for a frame of 56 px.
func TestFillCutsTheRimOnce(t *testing.T) {
	w := newTestWorker(t)
	p := newTestImage(t)
	spec := Spec{
		Width: 56, Height: 56, Colour: Gray, Sources: []Source{FromFrame}, Resize: Crop, CropShare: 0.875,
		Scale: 1, Mean: []float64{0}, Std: []float64{1},
	}
	dst := cAlloc(spec.SampleBytes())
	defer cFree(dst)
	for _, side := range []int{56, 64, 128} {
		if err := w.Decode(pngImage(encodePNG(t, scene(side, side))), Gray, p); err != nil {
			t.Fatal(err)
		}
		for i := range p.buf {
			p.buf[i] = byte(2 * (i % side))
		}
		place, err := w.Fill(dst, spec, p, nil, Shift{})
		scale := 64 / float64(side)
		if err != nil || place.ScaleX != scale || place.OffsetX != -4 || place.OffsetY != -4 {
			t.Fatalf("%d px: got %+v, %v", side, place, err)
		}
		wantRamp := func(what string) {
			for i, v := range floats(dst) {
				if want := 2 * ((float64(i%56+4)+0.5)/scale - 0.5); math.Abs(float64(v)-want) > 0.8 {
					t.Fatalf("%s of %d px, column %d: got %v, want %v", what, side, i%56, v, want)
				}
			}
		}
		wantRamp("a frame")
		p.SetInput(w.LastInput(spec, image.Rect(0, 0, side, side), place))
		if _, err := w.Fill(dst, spec, p, nil, Shift{}); err != nil {
			t.Fatal(err)
		}
		wantRamp("the stored input")
	}
	for share, want := range map[float64]int{0.875: 256, 0.95: 235, 0.9: 248, 0.9655: 232, 1: 224} {
		if _, got := (Spec{Width: 224, Height: 224, Resize: Crop, CropShare: share}).resizedSize(
			640,
			480,
		); got != want {
			t.Errorf("share %v: got a shorter side of %d px, want %d as in timm", share, got, want)
		}
	}
}
