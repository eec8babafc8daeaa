//go:build gocv_specific_modules && acceptance

package locate

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
)

// TestLocateBars measures how accurately and how fast synthetic parts are located. Each case builds a template from 8
// images, and then locates 12 other parts, both good and defective. It runs as part of `make eval SUITE=locate`.
func TestLocateBars(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	t.Log("| frame | housing, px | worst corner, px | worst angle, degrees | decoding, ms | locating, ms | ratio |",
		"by silhouette, ms |")
	for _, c := range []struct {
		name   string
		scale  float64
		size   image.Point
		colour imaging.Colour
	}{
		{"0.1 MP, grey", 1. / 3, image.Pt(320, 320), imaging.Gray},
		{"5 MP, grey", 2.13, image.Pt(2448, 2048), imaging.Gray},
		{"5 MP, grey", 1, image.Pt(2448, 2048), imaging.Gray},
		{"5 MP, grey", 0.5, image.Pt(2448, 2048), imaging.Gray},
		{"5 MP, colour", 2.13, image.Pt(2448, 2048), imaging.RGB},
	} {
		faults := append(assembly.Faults(), assembly.Good)
		render := func(number int, fault assembly.Fault) (assembly.Part, inspection.Image) {
			p := assembly.New(uint64(number), fault)
			p.Scale = c.scale
			return p, housingJPEG(t, p, c.size, c.colour)
		}
		sample := sampleOf(t)
		for i := range 8 {
			_, im := render(i, assembly.Good)
			if err := sample.Add(im); err != nil {
				t.Fatal(err)
			}
		}
		proposal, err := sample.Propose(t.Context(), false)
		if err != nil {
			t.Fatal(err)
		}
		blob := locatorOf(t, proposeSilhouette(t, sample, true))
		sample.Close()
		cutter := cutterFor(t, proposal.Reference)
		l, err := cutter.locator(TemplateKey)
		if err != nil {
			t.Fatal(err)
		}
		const frames, repeats = 12, 5
		// corners contains two corners of each located part, in template pixels.
		var corners [frames][2]inspection.Point
		var angles [frames]float64
		var decoding, locating, bySilhouette float64
		for i := range frames {
			p, im := render(100+i, faults[i%len(faults)])
			var pose inspection.Pose
			for range repeats {
				start := threadMillis()
				err := cutter.worker.Decode(im, c.colour, cutter.frame)
				decoded := threadMillis()
				if err == nil {
					pose, err = l.Locate(cutter.frame)
				}
				if err != nil {
					t.Fatalf("%+v: %v", p, err)
				}
				locating += (threadMillis() - decoded) / frames / repeats
				decoding += (decoded - start) / frames / repeats
				bySilhouette += millisToLocate(t, blob, cutter, im, c.colour) / frames / repeats
			}
			angles[i] = pose.Angle - p.Angle
			for k, corner := range []inspection.Point{{X: 160, Y: 260}, {X: 800, Y: 700}} {
				corners[i][k] = pose.ToTemplate(p.ToImage(corner))
			}
		}
		// The generated template has an arbitrary origin, so there is no true pose to compare with. Use the largest
		// difference between any two frames instead, which is at most twice the real error.
		var off, turn float64
		for i := range frames {
			for j := range i {
				off = max(off, distance(corners[i][0], corners[j][0]), distance(corners[i][1], corners[j][1]))
				turn = max(turn, math.Abs(math.Remainder(angles[i]-angles[j], 360)))
			}
		}
		t.Logf("| %s | %.0f | %.2f | %.3f | %.1f | %.1f | %.2f | %.1f |",
			c.name, max(l.part.W(), l.part.H()), off, turn, decoding, locating, locating/decoding, bySilhouette)
		if off > 0.5 || turn > 0.3 || c.size.X*c.size.Y > 5e6 && (locating > decoding || bySilhouette > locating) {
			t.Errorf(
				"MISSED: the bars are 0.5 px, 0.3 degrees, and in 5 MP a ratio of 1 and a silhouette as fast as edges",
			)
		}
	}
}

// millisToLocate decodes a frame afresh, so that no locator finds it in the cache, and returns the time of locating.
func millisToLocate(t *testing.T, l *Locator, c *Cutter, im inspection.Image, colour imaging.Colour) float64 {
	if err := c.worker.Decode(im, colour, c.frame); err != nil {
		t.Fatal(err)
	}
	start := threadMillis()
	if _, err := l.Locate(c.frame); err != nil {
		t.Fatal(err)
	}
	return threadMillis() - start
}

// housingJPEG returns a JPEG of the given size with the synthetic part p at its top left. The rest of the image is
// filled with copies of a strip of the conveyor background.
func housingJPEG(t *testing.T, p assembly.Part, size image.Point, colour imaging.Colour) inspection.Image {
	drawn, err := p.Draw()
	if err != nil {
		t.Fatal(err)
	}
	const belt = 16 // belt is the width of the background strip that is repeated, in pixels.
	side := drawn.Rect.Dx()
	grey := image.NewGray(image.Rectangle{Max: size})
	for i := range grey.Pix {
		x := i % size.X
		y := i / size.X
		if x >= side || y >= side {
			x %= belt
			y %= side
		}
		grey.Pix[i] = drawn.Pix[y*side+x]
	}
	var im image.Image = grey
	if colour != imaging.Gray {
		tinted := image.NewRGBA(grey.Rect)
		for i, v := range grey.Pix {
			tinted.SetRGBA(i%size.X, i/size.X, color.RGBA{R: v, G: v - v/8, B: v - v/3, A: 255})
		}
		im = tinted
	}
	var data bytes.Buffer
	if err := jpeg.Encode(&data, im, &jpeg.Options{Quality: 90}); err != nil {
		t.Fatal(err)
	}
	return inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data.Bytes())}
}

// threadMillis returns this thread's CPU time, which is less affected by other load than wall time is.
func threadMillis() float64 {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now)
	return float64(now.Nano()) / 1e6
}
