//go:build gocv_specific_modules

package imaging

import (
	"bytes"
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
)

func renderedFrame(side, channels int, shade func(at inspection.Point, channel int) float64) *Image {
	pixels := make([]byte, side*side*channels)
	for i := range pixels {
		x, y := i/channels%side, i/channels/side
		pixels[i] = uint8(shade(inspection.Point{X: float64(x) + 0.5, Y: float64(y) + 0.5}, i%channels) + 0.5)
	}
	frame := NewImage()
	frame.borrow(pixels, side, side, channels)
	return frame
}

func binnedCrop(t *testing.T, frame *Image, area image.Rectangle, pose inspection.Pose, b Backdrop, n int) *Image {
	t.Helper()
	crop := NewImage()
	t.Cleanup(crop.Close)
	if err := crop.WarpBinned(frame, area, pose, b, n); err != nil {
		t.Fatal(err)
	}
	return crop
}

// Taught models depend on these factors.
func TestBinningIsStable(t *testing.T) {
	spec := Spec{Width: 448, Height: 144, Resize: Stretch, Binned: true}
	for crop, want := range map[image.Point]int{
		{}: 1, {1791, 576}: 1, {1792, 575}: 1, {1792, 576}: 2, {3135, 1008}: 2, {3136, 1008}: 3, {20000, 6000}: 8,
	} {
		if got := spec.Binning(crop); got != want {
			t.Errorf("a crop of %v: got %d, want %d", crop, got, want)
		}
	}
	if small, large := MaxBinning(image.Pt(998, 800)), MaxBinning(image.Pt(1000, 800)); small != 1 || large != 2 {
		t.Errorf("got %d and %d, want binning to begin at 800,000 px", small, large)
	}
}

func TestABinnedCropCoversItsAreaAndKeepsTheMask(t *testing.T) {
	shade := func(at inspection.Point, channel int) float64 {
		return 128 + 60*math.Sin(at.X/20+float64(channel)) + 60*math.Sin(at.Y/20)
	}
	area := image.Rect(-70, -40, 71, 21)
	keep := image.NewAlpha(image.Rect(-99, -30, 50, 99))
	fillBytes(keep.Pix, math.MaxUint8)
	for n := 2; n <= maxBinning; n++ {
		pose := inspection.Pose{X: 120.3, Y: 119.6, Angle: 53 * float64(n)}
		crop := binnedCrop(t, renderedFrame(240, 1+n%2*2, shade), area, pose, Backdrop{Keep: keep}, n)
		for i, got := range crop.buf {
			column, row := i/crop.c%crop.w, i/crop.c/crop.w
			at := inspection.Point{
				X: float64(area.Min.X) + (float64(column)+0.5)*float64(area.Dx())/float64(crop.w),
				Y: float64(area.Min.Y) + (float64(row)+0.5)*float64(area.Dy())/float64(crop.h),
			}
			want := shade(pose.ToFrame(at), i%crop.c)
			if at.X >= 50 || at.Y < -30 {
				want = 0
			}
			if math.Abs(float64(got)-want) > 1.5+float64(n)/3 {
				t.Fatalf("binning %d: got %d at %v, want %.1f", n, got, at, want)
			}
		}
	}
}

// The areas lie inside the frame, across its border, and beyond it.
func TestAStoredWindowGivesTheSameBinnedCrop(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // test data
	area := image.Rect(-30, -10, 45, 33)
	for i := range 140 {
		frame := renderedFrame(131, 1+i%2*2, func(inspection.Point, int) float64 { return 255 * r.Float64() })
		pose := inspection.Pose{X: 260*r.Float64() - 65, Y: 260*r.Float64() - 65, Angle: 22.5 * float64(r.IntN(16))}
		kept := &reduced.Frame{Facts: inspection.ImageFacts{Width: 131, Height: 131, Pose: &pose}, Channels: frame.c}
		if window := kept.WindowOf(area); !window.Empty() {
			kept.Patches = append(kept.Patches, frame.Window(window))
		}
		crop := binnedCrop(t, frame, area, pose, Backdrop{}, 2+i%7)
		want := bytes.Clone(crop.buf)
		fillBytes(crop.binned, math.MaxUint8) // What an earlier frame has left behind must not matter either.
		t.Cleanup(frame.Close)
		if err := frame.SetWindows(kept); err != nil {
			t.Fatal(err)
		}
		if err := crop.WarpBinned(frame, area, pose, Backdrop{}, 2+i%7); err != nil || !bytes.Equal(crop.buf, want) {
			t.Fatalf("binning %d at %+v: got other pixels, or the error %v", 2+i%7, pose, err)
		}
	}
}

// A scratch of one pixel is moved across the pixels of a model, at the smallest crop that gets each binning.
func TestAThinScratchKeepsItsContrastInABinnedCrop(t *testing.T) {
	const side, places = 9, 16
	var filter separableFilter
	input := NewImage()
	defer input.Close()
	for _, n := range []int{2, 3, 5} {
		pitch := 1 + shrinkPerStep*(n-1)
		area := image.Rect(0, 0, side*pitch+1, side*pitch+1).Sub(image.Pt(side*pitch/2, side*pitch/2))
		for _, angle := range []float64{0, 17, 45, -110} {
			weakest := math.Inf(1)
			total := map[int]float64{}
			for i := range places {
				pose := inspection.Pose{X: 90 + 0.37*float64(i*i%places), Y: 95, Angle: angle}
				frame := renderedFrame(190, 1, func(at inspection.Point, _ int) float64 {
					return 30 + 200*max(1-math.Abs(pose.ToTemplate(at).X-float64(i*pitch)/places), 0)
				})
				for _, binning := range []int{1, n} {
					crop := binnedCrop(t, frame, area, pose, Backdrop{}, binning)
					if err := filter.resize(input, crop, side, side, Area); err != nil {
						t.Fatal(err)
					}
					for row := range slices.Chunk(input.buf, side) {
						contrast := float64(slices.Max(row)) - 30
						weakest = min(weakest, contrast)
						total[binning] += contrast
					}
				}
			}
			// Even exact averaging halves a scratch that lies between two pixels of the model.
			halved := 200.0 * side / float64(area.Dx()) / 2
			mean, least := total[n]/total[1], weakest/halved
			t.Logf("binning %d at %g degrees: mean %.2f, weakest %.2f", n, angle, mean, least)
			if mean < 0.85 || least < 0.85 {
				t.Error("want at least 0.85 of both")
			}
		}
	}
}
