//go:build gocv_specific_modules

package locate

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// pear draws an oblong part that is 120 px long, and thicker at its left end.
func pear(x, y float64) float64 {
	if math.Abs(x) < 60 && math.Hypot(x/60, y/(20-x/5)) < 1 {
		return 180
	}
	return 0
}

// capsule draws an ellipse whose halves have the given grey values.
func capsule(left, right float64) drawing {
	return func(x, y float64) float64 {
		switch {
		case x*x/3600+y*y/484 > 1:
			return 0
		case x < 0:
			return left
		}
		return right
	}
}

func resized(d drawing, along, across float64) drawing {
	return func(x, y float64) float64 { return d(x/along, y/across) }
}

// varying returns scenes of parts at any angle whose widths differ.
func varying(part, belt drawing, seed uint64) (scenes []scene) {
	for i, pose := range randomPoses(6, seed) {
		s := sceneOf(resized(part, 1, 0.95+0.02*float64(i)), pose)
		s.belt = belt
		scenes = append(scenes, s)
	}
	return scenes
}

var noImages = slices.Values([]inspection.Image{})

func proposeSilhouette(t *testing.T, s *Sample, always bool) inspection.ReferenceSpec {
	t.Helper()
	p, err := s.ProposeSilhouette(t.Context(), noImages, always)
	if err != nil {
		t.Fatal(err)
	}
	return throughARecipe(t, p.Reference)
}

func locatorOf(t *testing.T, ref inspection.ReferenceSpec) *Locator {
	t.Helper()
	l, err := cutterFor(t, ref).locator(ref.KeyFor(""))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func wantRefusal(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

func imageOf(t testing.TB, r vision.Raster) inspection.Image {
	t.Helper()
	data, err := uncompressedPNG(r)
	if err != nil {
		t.Fatal(err)
	}
	return inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data)}
}

func TestASilhouetteGivesThePositionTheAngleAndTheEnd(t *testing.T) {
	vignette := func(x, y float64) float64 { return 230 - ((x-120)*(x-120)+(y-100)*(y-100))/250 }
	for name, c := range map[string]struct {
		part, belt drawing
		symmetry   int
	}{
		"ends of two shapes, on ribs":       {pear, func(x, y float64) float64 { return 60 + 15*math.Sin(x+y/3) }, 0},
		"ends of two shades, in a vignette": {capsule(20, 100), vignette, 0},
		"one pale half":                     {capsule(240, 85), nil, 0},
		"equal ends":                        {capsule(180, 180), nil, 2},
		"round":                             {disc, nil, inspection.Round},
	} {
		t.Run(name, func(t *testing.T) {
			ref := proposeSilhouette(t, sampleOf(t, varying(c.part, c.belt, 1)...), false)
			if ref.Symmetry != c.symmetry || ref.LengthPx[1] < 115 {
				t.Fatalf("got %+v, want symmetry %d and the whole length", ref.Search, c.symmetry)
			}
			l := locatorOf(t, ref)
			var marks []inspection.Point
			for i, s := range varying(c.part, c.belt, 2) {
				s.gain = 0.6 + 0.09*float64(i)
				pose, err := l.Locate(decoded(t, s.image(t), imaging.RGB))
				mark := inspection.Point{}
				if c.symmetry == 0 {
					mark.X = 50
				}
				marks = append(marks, pose.ToTemplate(s.poses[0].ToFrame(mark)))
				if err != nil || distance(marks[0], marks[i]) > 2 {
					t.Errorf("pose %v: got %v, and one point of the part at %v", s.poses, err, marks)
				}
			}
		})
	}
}

func TestTheGuardsHoldForASilhouette(t *testing.T) {
	ref := proposeSilhouette(t, sampleOf(t, varying(pear, nil, 1)...), false)
	here := inspection.Pose{X: 100, Y: 60}
	there := inspection.Pose{X: 110, Y: 150}
	beside := func(belt drawing) scene {
		s := sceneOf(pear, here)
		s.belt = belt
		return s
	}
	window := frameAreas(60, 30, 140, 90)
	stop := block(158, 50, 200, 70, 180)
	for name, c := range map[string]struct {
		scene            scene
		window, fixtures []inspection.Area
		want             string
	}{
		"an empty belt":            {scene: sceneOf(pear), want: "not located: nothing"},
		"a frame of one pixel":     {scene: scene{w: 1, h: 1}, want: "not located: nothing"},
		"a part that is cut off":   {scene: sceneOf(pear, inspection.Pose{X: 58, Y: 60}), want: "outside the frame"},
		"a crop that is cut off":   {scene: sceneOf(pear, inspection.Pose{X: 63, Y: 60})},
		"two parts":                {scene: sceneOf(pear, here, there), want: "a further object"},
		"two parts that touch":     {scene: sceneOf(pear, here, inspection.Pose{X: 100, Y: 100}), want: "area_px"},
		"a fragment":               {scene: beside(block(150, 130, 190, 165, 110)), want: "a further object"},
		"a crumb":                  {scene: beside(block(150, 130, 160, 140, 180))},
		"a neighbour":              {scene: sceneOf(pear, here, there), window: window},
		"only a neighbour":         {scene: sceneOf(pear, there), window: window, want: "in the window"},
		"a stop":                   {scene: beside(stop), want: "length or shape"},
		"a stop that is a fixture": {scene: beside(stop), fixtures: frameAreas(158, 48, 202, 72)},
		"a rail":                   {scene: beside(block(0, 81, 240, 101, 180))},
		"a carrier":                {scene: beside(block(20, 20, 180, 100, 75))},
		"a thin part":              {scene: sceneOf(resized(pear, 1, 0.7), here), want: "area_px"},
		"a short part":             {scene: sceneOf(resized(pear, 0.88, 1.1), here), want: "length_px"},
		"equal ends":               {scene: sceneOf(capsule(180, 180), here), want: "cannot be told apart"},
	} {
		ref.Window = c.window
		ref.Fixtures = c.fixtures
		_, err := locatorOf(t, ref).Locate(decoded(t, c.scene.image(t), imaging.Gray))
		if err == nil {
			_, _, err = cutterFor(t, ref).Crops(c.scene.image(t), "")
		}
		wantRefusal(t, name, err, c.want)
	}
}

func TestPartsAsBrightAsTheBeltAreFoundByTheirColour(t *testing.T) {
	redOnGreen := func(s scene) inspection.Image {
		r := vision.Raster{W: s.w, H: s.h, Channels: 3, RGB: true}
		for _, v := range decoded(t, s.image(t), imaging.Gray).Bytes() {
			r.Pix = append(r.Pix, v, 160-v/2, 60)
		}
		return imageOf(t, r)
	}
	sample := sampleOf(t)
	for _, s := range varying(pear, nil, 1) {
		if err := sample.Add(redOnGreen(s)); err != nil {
			t.Fatal(err)
		}
	}
	two := redOnGreen(sceneOf(pear, inspection.Pose{X: 100, Y: 60}, inspection.Pose{X: 110, Y: 150}))
	_, _, err := cutterFor(t, proposeSilhouette(t, sample, false)).Crops(two, "")
	wantRefusal(t, "two parts", err, "a further object")
}

func TestNoSilhouetteIsProposedIfACropWouldGainLittleOrHideSomething(t *testing.T) {
	centre := inspection.Pose{X: 120, Y: 100}
	for want, s := range map[string]scene{
		"":                   sceneOf(pear, centre),
		"does not stand out": sceneOf(resized(pear, 2.2, 1), centre),
		"leave out little":   sceneOf(resized(plate, 1.8, 2.3), centre),
		"beside the part":    sceneOf(pear, centre, inspection.Pose{X: 120, Y: 160}),
	} {
		_, err := sampleOf(t, s, s, s).ProposeSilhouette(t.Context(), noImages, false)
		wantRefusal(t, "a still part", err, want)
	}
}

func TestTheCropHoldsGoodPartsBeyondTheSample(t *testing.T) {
	long := sceneOf(resized(pear, 1.25, 1), inspection.Pose{X: 120, Y: 100}).image(t)
	more := slices.Values([]inspection.Image{long})
	p, err := sampleOf(t, varying(pear, nil, 1)...).ProposeSilhouette(t.Context(), more, false)
	if err == nil {
		_, err = locatorOf(t, p.Reference).Locate(decoded(t, long, imaging.Gray))
	}
	wantRefusal(t, "the longest good part", err, "")
}

func TestASoftShadowOfARigidPartMayLeaveTheFrame(t *testing.T) {
	shadowed := func(x, y float64) float64 {
		if grey := keyed(plate)(x, y); grey > 0 {
			return grey / 3
		}
		return min(170+2*math.Hypot(max(math.Abs(x)-60, 0), max(math.Abs(y)-36, 0)), 220)
	}
	var scenes []scene
	for _, x := range []float64{120, 69, 171, 70, 170} {
		scenes = append(scenes, sceneOf(shadowed, inspection.Pose{X: x, Y: 100}))
	}
	if p, err := sampleOf(t, scenes...).Propose(t.Context(), true); err != nil || p.Reference.Mask == nil {
		t.Errorf("got %v and the mask %v", err, p.Reference.Mask)
	}
}
