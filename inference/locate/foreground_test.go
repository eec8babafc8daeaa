//go:build gocv_specific_modules

package locate

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// paintedPears returns a function that cuts a pear of 300 px out of a scene, with and without a painted background.
// That function draws `extra` over the pear, in px from the pear's centre.
func paintedPears(t *testing.T) func(extra drawing, at inspection.Pose, gain float64) (painted, plain drawing) {
	part := resized(pear, 2.5, 2.5)
	template := scene{w: 360, h: 220, part: part, poses: []inspection.Pose{{X: 180, Y: 110}}}.image(t)
	ref := inspection.ReferenceSpec{
		Templates: proposedTemplates(template.Data.Bytes()),
		Align:     inspection.AlignSilhouette,
		Search:    inspection.Search{MaxAngleDeg: 180, SilhouetteThreshold: 0.5, PaintBackground: true},
	}
	cutter := cutterFor(t, throughARecipe(t, ref))
	return func(extra drawing, at inspection.Pose, gain float64) (painted, plain drawing) {
		both := func(x, y float64) float64 {
			if grey := extra(x, y); grey > 0 {
				return grey
			}
			return part(x, y)
		}
		frame := scene{w: 420, h: 360, part: both, poses: []inspection.Pose{at}, gain: gain}.image(t)
		cut := func(isPainted bool) drawing {
			crops, pose, err := cutter.SurfaceCrops(frame, "", isPainted)
			if err != nil {
				t.Fatal(err)
			}
			crop := rasterOf(decoded(t, crops[0], imaging.Gray))
			return func(x, y float64) float64 {
				p := pose.ToTemplate(at.ToFrame(inspection.Point{X: x, Y: y}))
				return crop.At(p.X, p.Y)
			}
		}
		return cut(true), cut(false)
	}
}

func TestPaintingKeepsWhatTouchesThePartAndHidesDirt(t *testing.T) {
	const belt = 41.5
	cut := paintedPears(t)
	clearPiece := func(x, y float64) float64 {
		return max(block(-20, 48, -18, 80, 60)(x, y), block(18, 44, 20, 80, 60)(x, y), block(-20, 78, 20, 80, 60)(x, y))
	}
	stain := func(x, y float64) float64 {
		return max(pear(x/2.5, y/2.5), 40+25*math.Exp(-(x*x+(y-75)*(y-75))/900))
	}
	// The pear's lower rim is at (0, 50). Each case is compared along x = 0, from its first row to y = 79.
	for name, c := range map[string]struct {
		extra  drawing
		from   float64
		isKept bool
	}{
		"pale flash":    {block(-20, 45, 20, 80, 52), -50, true},
		"dark flash":    {block(-20, 45, 20, 80, 28), -50, true},
		"a thread":      {block(-0.5, 45, 0.5, 90, 70), -50, true},
		"a clear piece": {clearPiece, -50, true},
		"a chip":        {block(-4, 62, 4, 70, 180), 62, false},
		"a wear line":   {block(-400, 72, 400, 74, 80), 62, false},
	} {
		for _, angle := range []float64{0, 35, -160} {
			painted, plain := cut(c.extra, inspection.Pose{X: 210, Y: 180, Angle: angle}, 1)
			var changed, visible float64
			for y := c.from; y < 80; y++ {
				changed = max(changed, math.Abs(painted(0, y)-plain(0, y)))
				visible = max(visible, math.Abs(painted(0, y)-belt))
			}
			if c.isKept && changed > 0 || !c.isKept && (visible > 2 || changed < 20) {
				t.Errorf(
					"%s at %g degrees: changed by %.0f, and differs from the belt by %.0f",
					name,
					angle,
					changed,
					visible,
				)
			}
		}
	}

	centre := inspection.Pose{X: 210, Y: 180}
	// The margin cuts through this stain as it would through a shadow. The stain must fade out without an edge.
	stained, _ := cut(stain, centre, 1)
	for y := 56.0; y < 80; y++ {
		if slope := stained(0, y) - stained(0, y+2); slope > 4 || y >= 75 && stained(0, y) > belt+10 {
			t.Errorf("a stain has the grey %.0f at y = %g, and then falls by %.0f", stained(0, y), y, slope)
		}
	}
	if painted, plain := cut(block(-50, -25, 10, 25, 55), centre, 1); painted(-20, 0) != plain(-20, 0) {
		t.Error("a hole was painted over")
	}
	if painted, _ := cut(block(-20, 20, 20, 60, 40), centre, 1); painted(0, 24) > 45 || painted(0, 16) < 175 {
		t.Error("a missing piece has not changed the outline")
	}
}

func TestPixelsBeyondTheFrameGetThisFramesBackground(t *testing.T) {
	painted, plain := paintedPears(t)(block(0, 0, 0, 0, 0), inspection.Pose{X: 210, Y: 62}, 0.7)
	for y := -100.0; y < -59; y++ {
		if math.Abs(painted(-60, y)-29.5) > 3 {
			t.Fatalf("got %.0f at y = %g, want the belt in less light", painted(-60, y), y)
		}
	}
	if plain(0, -100) < 40 {
		t.Errorf("got %.0f without painting, want the template's background as before", plain(0, -100))
	}
}

func TestPaintHasTheChannelOrderOfTheCrop(t *testing.T) {
	f := Foreground{pitch: 2}
	for k, v := range []byte{200, 100, 0} {
		f.fill[k] = vision.Raster{Pix: []byte{v}, W: 1, H: 1, Channels: 1}
	}
	f.alpha = vision.Raster{Pix: []byte{0}, W: 1, H: 1, Channels: 1}
	for want, crop := range map[byte]vision.Raster{200: {Channels: 3}, 0: {Channels: 3, RGB: true}, 118: {Channels: 1}} {
		crop.W = 3
		crop.H = 3
		crop.Pix = make([]byte, 9*crop.Channels)
		if f.paint(crop, inspection.Pose{}, crop.Bounds().Add(f.origin)); crop.Pix[len(crop.Pix)-1] != want {
			t.Errorf("got %+v, want %d as the last byte", crop, want)
		}
	}
}

func TestRibsCountAsTextureWhereverThePartLies(t *testing.T) {
	const side, period = 151, 10
	for phase := range period {
		frame := vision.Raster{Pix: make([]byte, side*side), W: side, H: side, Channels: 1}
		for i := range frame.Pix {
			frame.Pix[i] = uint8(60 + 10*math.Cos(2*math.Pi*float64(i/side+phase)/period))
		}
		s := foregroundSearch{Foreground: Foreground{pitch: 1}, frame: &frame, w: side, h: side}
		s.nearness = make([]uint16, side*side)
		s.colours = make([]cellColour, side*side)
		if texture := s.measureBackground(); texture < 6 {
			t.Errorf("phase %d: got a texture of %.1f, so the ribs would be kept like threads", phase, texture)
		}
	}
}

func TestKnotOfAWeaveIsPaintedOverButFlashIsKept(t *testing.T) {
	const side, texture = 40, 8
	// edgesOf returns the kept edges of a square that touches the part. The part fills the ten top rows.
	edgesOf := func(size int, contrast byte) []int {
		frame := vision.Raster{Pix: make([]byte, side*side), W: side, H: side, Channels: 1}
		part := vision.NewBitmap(side, side)
		for i := range frame.Pix {
			x, y := i%side-10, i/side-13
			part.Set[i] = i/side < 10
			if min(x, y) >= 0 && max(x, y) < size {
				frame.Pix[i] = contrast
			}
		}
		s := foregroundSearch{Foreground: Foreground{pitch: 1}, frame: &frame, w: side, h: side, cellSize: 45}
		s.nearness = make([]uint16, side*side)
		s.colours = make([]cellColour, side*side)
		s.addMargin(part)
		return s.attachedEdges(texture)
	}
	if edges := edgesOf(5, 3*texture); len(edges) > 0 {
		t.Errorf("%d cells of a knot are kept", len(edges))
	}
	if len(edgesOf(15, 3*texture)) == 0 || len(edgesOf(5, 6*texture)) == 0 {
		t.Error("flash that is larger or brighter than a knot is painted over")
	}
}
