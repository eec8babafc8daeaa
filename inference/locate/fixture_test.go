//go:build gocv_specific_modules

package locate

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// A drawing returns a part's grey value at an offset in pixels from its centre, or 0 outside the part.
type drawing func(x, y float64) float64

// plate draws a rectangular part that looks the same when rotated by 180 degrees.
func plate(x, y float64) float64 {
	switch {
	case math.Abs(x) > 60 || math.Abs(y) > 36:
		return 0
	case math.Hypot(math.Abs(x)-44, math.Abs(y)-22) < 8, math.Abs(x) < 6 && math.Abs(y) < 26:
		return 90
	}
	return 180
}

// disc draws a rotationally symmetric part.
func disc(x, y float64) float64 {
	switch r := math.Hypot(x, y); {
	case r > 56:
		return 0
	case r < 14, r > 38 && r < 46:
		return 90
	}
	return 180
}

func gear(teeth int, radius float64) drawing {
	return func(x, y float64) float64 {
		outline := radius + math.Copysign(radius/float64(teeth), math.Cos(float64(teeth)*math.Atan2(y, x)))
		if r := math.Hypot(x, y); r < radius/4 || r > outline {
			return 0
		}
		return 180
	}
}

// keyed adds a small mark that breaks all rotational and mirror symmetry.
func keyed(d drawing) drawing {
	return func(x, y float64) float64 {
		if x > 16 && x < 28 && y > 4 && y < 16 && (x < 22 || y < 10) {
			return 250
		}
		return d(x, y)
	}
}

func flipped(d drawing) drawing { return func(x, y float64) float64 { return d(-x, y) } }

// scene describes a synthetic camera image of parts on a conveyor belt.
type scene struct {
	w, h  int
	part  drawing
	poses []inspection.Pose // poses contains the centre position and the angle of each part.
	gain  float64           // gain multiplies the image's brightness. The zero value means a gain of 1.
	belt  drawing           // belt draws other objects on the conveyor, in frame coordinates. It may be nil.
}

func sceneOf(part drawing, poses ...inspection.Pose) scene {
	return scene{w: 240, h: 200, part: part, poses: poses}
}

// image renders the scene with 2 x 2 supersampling, and adds noise.
func (s scene) image(t testing.TB) inspection.Image {
	t.Helper()
	r := vision.Raster{Pix: make([]byte, s.w*s.h), W: s.w, H: s.h, Channels: 1}
	noise := rand.New(rand.NewPCG(1, 2))
	var toPart []placement
	for _, p := range s.poses {
		sin, cos := math.Sincos(-p.Angle * math.Pi / 180)
		toPart = append(toPart, placement{from: inspection.Point{X: p.X, Y: p.Y}, sin: sin, cos: cos, flip: 1})
		noise = rand.New(rand.NewPCG(math.Float64bits(p.X), 2))
	}
	for i := range r.Pix {
		sum := 0.0
		for k := range 4 {
			at := edge{x: float64(i%s.w) + 0.25 + 0.5*float64(k%2), y: float64(i/s.w) + 0.25 + 0.5*float64(k/2)}
			grey := 40.0
			if s.belt != nil {
				grey = max(grey, s.belt(at.x, at.y))
			}
			for _, to := range toPart {
				if p := to.apply(at); s.part(p.x, p.y) > 0 {
					grey = s.part(p.x, p.y)
				}
			}
			sum += grey / 4
		}
		if s.gain != 0 {
			sum *= s.gain
		}
		r.Pix[i] = uint8(min(sum+4*noise.Float64(), 255))
	}
	data, err := uncompressedPNG(r)
	if err != nil {
		t.Fatal(err)
	}
	return inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data)}
}

// middle is the position of the part's centre in the test template.
var middle = inspection.Point{X: 72, Y: 64}

func box(x1, y1, x2, y2 float64) inspection.Area {
	return inspection.BoxArea(
		inspection.Box{X1: middle.X + x1, Y1: middle.Y + y1, X2: middle.X + x2, Y2: middle.Y + y2},
	)
}

// reference returns a ReferenceSpec for locating the given part at any angle. Its patterns and mask are sized for
// keyed(plate), a rectangle with an asymmetric mark.
func reference(t testing.TB, part drawing) inspection.ReferenceSpec {
	template := scene{w: 144, h: 128, part: part, poses: []inspection.Pose{{X: middle.X, Y: middle.Y}}}.image(t)
	return inspection.ReferenceSpec{
		Templates: map[string]inspection.Template{"top": {Format: template.Format, Data: template.Data.Bytes()}},
		Align:     inspection.AlignRigid,
		Search: inspection.Search{
			MaxAngleDeg:  180,
			MinScore:     0.6,
			Patterns:     []inspection.Area{box(-64, -60, 64, 60), box(12, 0, 32, 20)},
			Mask:         []inspection.Area{box(-60, -36, 60, 36)},
			MaskMarginPx: 6,
		},
	}
}

func cutterFor(t testing.TB, ref inspection.ReferenceSpec) *Cutter {
	t.Helper()
	c, err := NewCutter(ref)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func decoded(t testing.TB, im inspection.Image, colour imaging.Colour) *imaging.Image {
	t.Helper()
	out := imaging.NewImage()
	t.Cleanup(out.Close)
	if err := cutterFor(t, inspection.ReferenceSpec{}).worker.Decode(im, colour, out); err != nil {
		t.Fatal(err)
	}
	return out
}

// randomPoses returns n random positions and angles. Each keeps the whole part inside the 240 x 200 image that sceneOf
// describes.
func randomPoses(n int, seed uint64) []inspection.Pose {
	r := rand.New(rand.NewPCG(seed, 0))
	poses := make([]inspection.Pose, n)
	for i := range poses {
		poses[i] = inspection.Pose{X: 80 + 80*r.Float64(), Y: 80 + 40*r.Float64(), Angle: 360*r.Float64() - 180}
	}
	return poses
}
