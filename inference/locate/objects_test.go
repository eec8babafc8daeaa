//go:build gocv_specific_modules

package locate

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// wantLocated tries to locate the part in a scene. It expects success if refusal is empty, and otherwise an error that
// contains refusal.
func wantLocated(t *testing.T, name string, c *Cutter, s scene, refusal string) {
	t.Helper()
	_, _, err := c.Crops(s.image(t), "", wholePixels(box(-4, -4, 4, 4).Bounds()))
	refused := errors.Is(err, inspection.ErrNotLocated) && strings.Contains(err.Error(), refusal)
	if refusal == "" && err != nil || refusal != "" && !refused {
		t.Errorf("%s: got %v, want %q", name, err, refusal)
	}
}

// block draws a filled rectangle. The coordinates are in frame pixels.
func block(x1, y1, x2, y2, grey float64) drawing {
	return func(x, y float64) float64 {
		if x < x1 || x > x2 || y < y1 || y > y2 {
			return 0
		}
		return grey
	}
}

func both(a, b drawing) drawing { return func(x, y float64) float64 { return max(a(x, y), b(x, y)) } }

func frameAreas(x1, y1, x2, y2 float64) []inspection.Area {
	return []inspection.Area{inspection.BoxArea(inspection.Box{X1: x1, Y1: y1, X2: x2, Y2: y2})}
}

// besideAPlate returns a scene with a good 120 x 72 px plate on the left.
func besideAPlate(belt drawing) scene {
	return scene{w: 360, h: 180, part: keyed(plate), poses: []inspection.Pose{{X: 90, Y: 90}}, belt: belt}
}

func templateOf(t *testing.T, s scene) map[string]inspection.Template {
	return map[string]inspection.Template{"top": {Format: inspection.FormatPNG, Data: s.image(t).Data.Bytes()}}
}

const further = "further object"

func TestAFurtherObjectRefusesTheFrame(t *testing.T) {
	type spec = inspection.ReferenceSpec
	back := block(200, 50, 320, 122, 180)
	rail := block(0, 0, 360, 30, 200)
	sides := both(block(0, 0, 360, 42, 180), block(0, 138, 360, 180, 180))
	clamp := block(280, 130, 360, 180, 220)
	wholeFrame := func(r *spec) {
		s := besideAPlate(clamp)
		s.poses = []inspection.Pose{{X: middle.X, Y: middle.Y}}
		r.Templates = templateOf(t, s)
		r.Mask = nil
	}
	for _, c := range []struct {
		name   string
		belt   drawing
		change func(*spec)
		want   string
	}{
		{"a part on its back", back, nil, further},
		{"a back that is nearly as dark as the belt", block(200, 50, 320, 122, 65), nil, further},
		{"a quarter of a part", block(200, 50, 260, 86, 180), nil, further},
		{"half out of view", func(x, y float64) float64 { return plate(x-360, y-90) }, nil, further},
		{"touching the good part", block(150, 80, 210, 152, 180), nil, further},
		{"in a row from border to border", block(0, 80, 360, 152, 120), nil, further},
		{"without a mask", back, func(r *spec) { r.Mask = nil }, further},
		{"dirt", both(block(200, 20, 235, 55, 250), block(260, 90, 295, 125, 180)), nil, ""},
		{"a stain", block(200, 40, 270, 100, 65), nil, ""},
		{"glare", func(x, y float64) float64 { return 200 - 2*math.Hypot(x-270, y-90) }, nil, ""},
		{"a rail", rail, nil, ""},
		{"a slanted rail", func(x, y float64) float64 { return rail(x, y-x/40) }, nil, ""},
		{"a part at the rail", both(rail, block(200, 30, 260, 102, 180)), nil, further},
		{"a narrow belt", sides, nil, ""},
		{"a fragment on a narrow belt", both(sides, block(200, 55, 290, 125, 180)), nil, further},
		{"a carrier", block(10, 25, 190, 155, 100), nil, ""},
		{"a fixture", clamp, func(r *spec) { r.Fixtures = frameAreas(280, 130, 360, 180) }, ""},
		{"a fixture that the template shows", clamp, wholeFrame, ""},
		{"a part beside that fixture", both(clamp, back), wholeFrame, further},
		{"outside the window", back, func(r *spec) { r.Window = frameAreas(80, 70, 220, 180) }, ""},
		{"both in the window", back, func(r *spec) { r.Window = frameAreas(80, 80, 280, 100) }, further},
		{"only the bad part in the window", back, func(r *spec) { r.Window = frameAreas(200, 0, 300, 180) }, "in the window"},
	} {
		ref := reference(t, keyed(plate))
		if c.change != nil {
			c.change(&ref)
		}
		wantLocated(t, c.name, cutterFor(t, ref), besideAPlate(c.belt), c.want)
	}
}

func TestABrokenPartOnTheCarrierRefusesTheFrame(t *testing.T) {
	part := func(x, y float64) float64 { return keyed(plate)(x, y) * 100 / 180 }
	tray := block(20, 30, 340, 160, 200)
	ref := reference(t, part)
	at := []inspection.Pose{{X: middle.X, Y: middle.Y}}
	ref.Templates = templateOf(t, scene{w: 144, h: 128, part: part, poses: at, belt: block(-9, -9, 200, 200, 200)})
	cutter := cutterFor(t, ref)
	for _, c := range []struct {
		name   string
		darker drawing
		want   string
	}{
		{"a broken part", block(220, 60, 290, 130, 100), further},
		{"one at the tray's edge", block(270, 60, 340, 130, 100), further},
		{"dirt", block(220, 60, 250, 90, 100), ""},
		{"an empty pocket", block(200, 60, 320, 132, 50), ""},
		{"a hole", block(200, 60, 320, 132, 170), ""},
		{"a wall", func(x, y float64) float64 { return 100 - block(32, 42, 322, 146, 100)(x, y) }, ""},
	} {
		s := scene{w: 480, h: 260, part: part, poses: []inspection.Pose{{X: 110, Y: 94}}}
		s.belt = func(x, y float64) float64 { return max(tray(x, y)-c.darker(x, y), 30) }
		wantLocated(t, c.name, cutter, s, c.want)
	}
}

func TestAShadowIsNoObject(t *testing.T) {
	for _, c := range []struct{ belt, part float64 }{{120, 200}, {220, 60}, {220, 190}} {
		part := func(x, y float64) float64 { return keyed(plate)(x, y) * c.part / 180 }
		ref := reference(t, part)
		plain := func(_, _ float64) float64 { return c.belt }
		at := []inspection.Pose{{X: middle.X, Y: middle.Y}}
		ref.Templates = templateOf(t, scene{w: 144, h: 128, part: part, poses: at, belt: plain})
		cutter := cutterFor(t, ref)
		check := func(name string, darker drawing, want string) {
			s := besideAPlate(func(x, y float64) float64 { return c.belt * (1 - darker(x, y)) })
			s.part = part
			for _, s.gain = range []float64{1, 0.2} {
				wantLocated(t, fmt.Sprint(name, c, s.gain), cutter, s, want)
			}
		}
		check("hard", block(200, 30, 280, 90, 0.4), "")
		check("over most of the belt", block(160, 0, 360, 180, 0.4), "")
		check("soft and deep", func(x, y float64) float64 { return min(max(2-math.Hypot(x-260, y-90)/40, 0), 0.7) }, "")
		check("a fragment", block(200, 30, 280, 90, 1-c.part/c.belt), further)
	}
}

func TestColourTellsAnObjectFromAShadowOfTheSameGrey(t *testing.T) {
	green := [3]uint8{140, 220, 60}
	// paint colours a grey scene. The belt becomes white, the plate becomes green, and the brightest object gets the
	// colour `thing`.
	paint := func(s scene, thing [3]uint8) vision.Raster {
		r := vision.Raster{W: s.w, H: s.h, Channels: 3, RGB: true}
		for _, v := range decoded(t, s.image(t), imaging.Gray).Bytes() {
			colour := [...][3]uint8{{250, 250, 250}, green, thing}[v/120]
			r.Pix = append(r.Pix, colour[:]...)
		}
		return r
	}
	s := besideAPlate(nil)
	l, err := newLocator(paint(s, green), inspection.ReferenceSpec{}, "")
	if err != nil {
		t.Fatal(err)
	}
	s.belt = block(200, 30, 280, 90, 250)
	for colour, object := range map[[3]uint8]bool{green: true, {250, 230, 80}: true, {178, 178, 178}: false} {
		for _, faded := range []float64{0, 0.8} {
			r := paint(s, colour)
			r.Faded = faded
			for i, v := range r.Pix {
				r.Pix[i] = uint8(r.Lowered(float64(v)))
			}
			if err := l.checkAlone(
				l.beltAround(vision.Pyramid{}.Build(r, l.body.level), match{at: l.pivot}),
			); (err != nil) != object {
				t.Errorf("colour %v, faded by %v: got %v", colour, faded, err)
			}
		}
	}
}

func TestAPartOfAnotherSizeIsRefused(t *testing.T) {
	pin := both(block(-130, -7, 130, 7, 180), block(-130, -7, -105, 20, 180))
	long := inspection.ReferenceSpec{
		Templates: templateOf(t, scene{w: 290, h: 80, part: pin, poses: []inspection.Pose{{X: 145, Y: 40}}}),
		Align:     inspection.AlignRigid,
		Search:    inspection.Search{MaxAngleDeg: 30, MinScore: 0.5, Mask: frameAreas(13, 31, 277, 62)},
	}
	byItsHead := long
	byItsHead.Patterns = frameAreas(5, 20, 70, 70)
	for _, c := range []struct {
		name   string
		part   drawing
		ref    inspection.ReferenceSpec
		widens float64
	}{
		{"plate", keyed(plate), reference(t, keyed(plate)), 1},
		{"pin", pin, long, 1},
		{"pin of the right width", pin, long, 0},
		{"pin that is found by its head", pin, byItsHead, 1},
	} {
		cutter := cutterFor(t, c.ref)
		for _, growth := range []float64{-0.1, -0.05, -0.03, -0.02, 0.02, 0.03, 0.05, 0.1, 0.16} {
			want, near := map[float64]string{0.02: "", 0.03: "its size"}[math.Abs(growth)]
			// A part whose size is off by more than 3 % may not match the template at all, so accept any ErrNotLocated.
			if !near {
				want = inspection.ErrNotLocated.Error()
			}
			part := func(x, y float64) float64 { return c.part(x/(1+growth), y/(1+growth*c.widens)) }
			s := scene{w: 340, h: 140, part: part, poses: []inspection.Pose{{X: 170, Y: 70, Angle: 9}}}
			wantLocated(t, fmt.Sprint(c.name, " ", growth), cutter, s, want)
		}
	}
}

func TestAProposalHasAWindowOnlyIfItsImagesShowNeighbours(t *testing.T) {
	if testing.Short() {
		t.Skip("it makes several proposals")
	}
	for _, c := range []struct {
		name string
		// pitches contains the offset of each neighbouring part from the part to be inspected, in pixels.
		pitches  []float64
		every    int // If `every` is n, every nth image shows the neighbouring parts.
		belt     drawing
		fixtures int
	}{
		{"alone", nil, 1, nil, 0},
		{"a clamp", nil, 1, block(20, 0, 100, 50, 220), 1},
		{"whole neighbours", []float64{-160, 160}, 1, nil, 0},
		{"now and then", []float64{160}, 4, nil, 0},
		{"half out of view", []float64{-250}, 1, nil, 0},
	} {
		var scenes []scene
		for i, pose := range randomPoses(14, 7) {
			pose.X = 230 + pose.X/4
			s := scene{w: 520, h: 200, part: keyed(plate), poses: []inspection.Pose{pose}, belt: c.belt}
			for _, pitch := range c.pitches {
				if i%c.every == 0 {
					s.poses = append(s.poses, inspection.Pose{X: pose.X + pitch, Y: pose.Y, Angle: 3 * pose.Angle})
				}
			}
			scenes = append(scenes, s)
		}
		p, err := sampleOf(t, scenes[:10]...).Propose(t.Context(), false)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		ref := throughARecipe(t, p.Reference)
		if len(ref.Window) != min(len(c.pitches), 1) || len(ref.Fixtures) != c.fixtures || p.Clutter > 0.05 {
			t.Errorf("%s: got window %v, fixtures %v and clutter %v", c.name, ref.Window, ref.Fixtures, p.Clutter)
		}
		cutter := cutterFor(t, ref)
		for _, s := range scenes[10:] {
			wantLocated(t, c.name, cutter, s, "")
		}
		broken := scene{w: 520, h: 200, part: keyed(plate), poses: []inspection.Pose{{X: 420, Y: 100}}}
		broken.belt = block(230, 64, 290, 136, 180)
		wantLocated(t, c.name+", broken", cutter, broken, "window")
	}
}

func TestPartsThatLieAnywhereGetNoWindow(t *testing.T) {
	var scenes []scene
	for i, pose := range randomPoses(10, 7) {
		pose.X = 100 + 28*float64(i)
		scenes = append(scenes, scene{w: 520, h: 200, part: keyed(plate), poses: []inspection.Pose{pose}})
	}
	scenes[1].poses = append(scenes[1].poses, inspection.Pose{X: 520, Y: 100})
	p, err := sampleOf(t, scenes...).Propose(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	if !p.Scattered {
		t.Error("the proposal does not say why it has no window")
	}
	cutter := cutterFor(t, throughARecipe(t, p.Reference))
	wantLocated(t, "alone", cutter, scenes[0], "")
	wantLocated(t, "beside a part that is half out of view", cutter, scenes[1], further)
}

// If several parts always lie in the same places, as in a tray, Propose must not suggest a search window. A window
// would select one part and leave the others uninspected.
func TestSeveralPartsThatLieStillGetNoWindow(t *testing.T) {
	var scenes []scene
	for i := range 6 {
		poses := []inspection.Pose{{X: 80 + float64(i)/3, Y: 60}, {X: 240, Y: 60 + float64(i%2)/2}}
		scenes = append(scenes, scene{w: 320, h: 120, part: keyed(plate), poses: poses})
	}
	if _, err := sampleOf(t, scenes...).Propose(t.Context(), false); !errors.Is(err, ErrStill) {
		t.Errorf("got %v, want ErrStill", err)
	}
}

func TestRegularNeighboursKeepTheirWindowOnAWideBelt(t *testing.T) {
	l := Locator{part: inspection.Box{X2: 120, Y2: 72}}
	pitches := []inspection.Point{{X: 160}, {X: -160, Y: 90}, {X: 170, Y: -40}}
	for box, want := range map[inspection.Box]bool{{X2: 20, Y2: 300}: false, {X2: 300, Y2: 300}: true} {
		if got := l.containsTwo(box, pitches, len(pitches)); got != want {
			t.Errorf("%v: got %v, want %v", box, got, want)
		}
	}
}
