//go:build gocv_specific_modules

package locate

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

func TestThePoseIsFoundToAFractionOfAPixelInAnyLight(t *testing.T) {
	ref := reference(t, keyed(plate))
	l, err := cutterFor(t, ref).locator("top")
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range randomPoses(18, 1) {
		s := sceneOf(keyed(plate), want)
		s.gain = []float64{1, 0.5, 1.2}[i%3]
		got, err := l.Locate(decoded(t, s.image(t), []imaging.Colour{imaging.Gray, imaging.BGR}[i%2]))
		if err != nil {
			t.Fatalf("pose %v: %v", want, err)
		}
		off := distance(got.ToFrame(middle), inspection.Point{X: want.X, Y: want.Y})
		if turn := math.Remainder(got.Angle-want.Angle, 360); off > 0.2 || math.Abs(turn) > 0.2 {
			t.Errorf("pose %v: off by %.2f px and %.2f degrees", want, off, turn)
		}
	}
}

func TestCropsFollowAShiftAlsoForAFileWithoutAView(t *testing.T) {
	at := func(x, y float64) inspection.Image {
		return sceneOf(keyed(plate), inspection.Pose{X: x, Y: y}).image(t)
	}
	whole, _, err := cutterFor(t, inspection.ReferenceSpec{}).Crops(at(120, 100), "")
	if err != nil {
		t.Fatal(err)
	}
	cutter := cutterFor(t, inspection.ReferenceSpec{
		Align:      inspection.AlignTranslation,
		MaxShiftPx: 10,
		Templates: map[string]inspection.Template{
			"top": {Key: "top", Format: inspection.FormatPNG, Data: whole[0].Data.Bytes()},
		},
	})
	area := image.Rect(80, 70, 160, 130)
	if _, pose, err := cutter.Crops(at(126, 97), "", area); err != nil || pose.X != 6 || pose.Y != -3 {
		t.Errorf("got %v, %v; want a shift by 6, -3", pose, err)
	}
	if _, _, err := cutter.Crops(at(135, 100), "top", area); !errors.Is(err, inspection.ErrNotLocated) {
		t.Errorf("beyond max_shift_px: got %v, want ErrNotLocated", err)
	}
}

func TestAFrameWithoutOneClearPoseIsRefused(t *testing.T) {
	centred := func(angle float64) inspection.Pose { return inspection.Pose{X: 120, Y: 100, Angle: angle} }
	type spec = inspection.ReferenceSpec
	noise := rand.New(rand.NewPCG(3, 4))
	// worn draws a part with its left end missing, so it matches the template less well than a whole part.
	worn := func(x, y float64) float64 {
		if x < -30 {
			return 0
		}
		return keyed(plate)(x, y)
	}
	two := scene{w: 320, h: 160, part: keyed(plate), poses: []inspection.Pose{{X: 80, Y: 80, Angle: 20}}}
	two.belt = func(x, y float64) float64 { return worn(x-240, y-80) }
	for _, c := range []struct {
		name   string
		scene  scene
		change func(*spec)
		want   string // the expected error; empty if the part must be located
	}{
		{"empty belt", sceneOf(plate), nil, "nothing matches"},
		{"clutter", scene{w: 240, h: 200, belt: func(_, _ float64) float64 { return 255 * noise.Float64() }}, nil, "nothing matches"},
		{"a frame of few pixels", scene{w: 3, h: 1}, nil, "nothing matches"},
		{"another part", sceneOf(disc, centred(0)), nil, "nothing matches"},
		{"the key is missing", sceneOf(plate, centred(30)), nil, "nothing matches"},
		{"the key is missing, at a low min_score", sceneOf(plate, centred(30)), func(r *spec) { r.MinScore = 0.4 }, "two poses, 180 degrees"},
		{"flipped", sceneOf(flipped(keyed(plate)), centred(70)), nil, "flipped"},
		{"two parts", two, nil, "as two parts would"},
		{"the second part is beyond the range", scene{w: 480, h: 160, part: two.part, poses: two.poses, belt: two.belt}, func(r *spec) { r.MaxShiftPx = 40 }, ""},
		{"a corner outside the frame", sceneOf(keyed(plate), inspection.Pose{X: 62, Y: 100, Angle: 30}), nil, "partly outside"},
		{"only the margin outside the frame", sceneOf(keyed(plate), inspection.Pose{X: 62, Y: 100}), nil, ""},
		{"without a mask, the template outside the frame", sceneOf(keyed(plate), inspection.Pose{X: 62, Y: 100}), func(r *spec) { r.Mask = nil }, "partly outside"},
		{"just within the angle", sceneOf(keyed(plate), centred(-19.5)), func(r *spec) { r.MaxAngleDeg = 20 }, ""},
		{"just beyond the angle", sceneOf(keyed(plate), centred(-20.5)), func(r *spec) { r.MaxAngleDeg = 20 }, "max_angle_deg is 20"},
		{"the wrong way round", sceneOf(keyed(plate), centred(175)), func(r *spec) { r.MaxAngleDeg, r.MinScore = 20, 0.4 }, "turned by 17"},
		{"beyond the shift", sceneOf(keyed(plate), inspection.Pose{X: 151, Y: 100}), func(r *spec) { r.MaxShiftPx = 30 }, "max_shift_px is 30"},
	} {
		ref := reference(t, keyed(plate))
		if c.change != nil {
			c.change(&ref)
		}
		_, _, err := cutterFor(t, ref).Crops(c.scene.image(t), "top")
		if c.want == "" && err != nil ||
			c.want != "" && !(errors.Is(err, inspection.ErrNotLocated) && strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestAFlippedPartIsNoticedAtAnyAngle(t *testing.T) {
	ref := reference(t, keyed(plate))
	ref.MinScore = 0.4 // Lower the minimum score so far that the part's outline alone is enough for a match.
	cutter := cutterFor(t, ref)
	for _, pose := range randomPoses(12, 6) {
		_, _, err := cutter.Crops(sceneOf(flipped(keyed(plate)), pose).image(t), "top")
		if !errors.Is(err, errFlipped) {
			t.Errorf("pose %v: got %v", pose, err)
		}
	}
}

func TestASymmetricPartNeedsARangeOrItsSymmetry(t *testing.T) {
	frame := func(part drawing) inspection.Image {
		return sceneOf(part, inspection.Pose{X: 110, Y: 95, Angle: 170}).image(t)
	}
	for _, c := range []struct {
		name     string
		part     drawing
		maxAngle float64
		symmetry int
		want     float64 // want is the expected angle in degrees, or NaN if the settings must be refused.
	}{
		{"plate", plate, 180, 0, math.NaN()},
		{"plate within a range", plate, 30, 0, -10},
		{"plate with its symmetry", plate, 180, 2, -10},
		{"plate with another symmetry", plate, 180, 3, math.NaN()},
		{"disc", disc, 180, 0, math.NaN()},
		{"round disc", disc, 180, inspection.Round, 0},
	} {
		ref := reference(t, c.part)
		ref.Search = inspection.Search{MaxAngleDeg: c.maxAngle, MinScore: 0.6, Symmetry: c.symmetry}
		_, pose, err := cutterFor(t, ref).Crops(frame(c.part), "top")
		if math.IsNaN(c.want) {
			if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "two poses") {
				t.Errorf("%s: got %v, want an invalid template", c.name, err)
			}
		} else if at := pose.ToFrame(middle); err != nil || math.Abs(pose.Angle-c.want) > 0.3 ||
			distance(at, inspection.Point{X: 110, Y: 95}) > 0.3 {
			t.Errorf("%s: got %v at %v, %v; want %v degrees", c.name, pose.Angle, at, err, c.want)
		}
	}
}

func TestAGearIsLocatedWithAnyNumberOfTeeth(t *testing.T) {
	for _, teeth := range []int{9, 12, 17, 31, 48, 67, 120} {
		part := gear(teeth, 150)
		at := func(p inspection.Pose) scene { return scene{w: 360, h: 360, part: part, poses: []inspection.Pose{p}} }
		ref := inspection.ReferenceSpec{
			Templates: templateOf(t, at(inspection.Pose{X: 180, Y: 180})),
			Align:     inspection.AlignRigid,
			Search:    inspection.Search{MaxAngleDeg: 180, MinScore: 0.6, Symmetry: teeth},
		}
		if turns := Turns(ref.Search); turns > 64 || teeth%turns != 0 {
			t.Errorf("%d teeth get %d turned copies", teeth, turns)
		}
		cutter := cutterFor(t, ref)
		for _, angle := range []float64{7, 13, 100, 180 / float64(teeth)} {
			frame := at(inspection.Pose{X: 183.3, Y: 178, Angle: angle}).image(t)
			_, pose, err := cutter.Crops(frame, "top", image.Rect(170, 170, 190, 190))
			off := distance(pose.ToFrame(inspection.Point{X: 180, Y: 180}), inspection.Point{X: 183.3, Y: 178})
			turn := math.Remainder(pose.Angle-angle, 360/float64(teeth))
			if err != nil || off > 0.5 || math.Abs(turn) > 0.3 {
				t.Errorf("%d teeth at %.1f degrees: off by %.2f px and %.2f degrees, %v", teeth, angle, off, turn, err)
			}
		}
	}
}

func TestAFaintPartIsLocatedOrItsContrastIsNamed(t *testing.T) {
	cutter := cutterFor(t, reference(t, keyed(plate)))
	for _, pose := range randomPoses(6, 8) {
		s := sceneOf(keyed(plate), pose)
		for _, s.gain = range []float64{0.4, 0.33, 0.3, 0.2, 0.17} {
			_, got, err := cutter.Crops(s.image(t), "top")
			off := distance(got.ToFrame(middle), inspection.Point{X: pose.X, Y: pose.Y})
			if err != nil || off > 0.3 || math.Abs(math.Remainder(got.Angle-pose.Angle, 360)) > 0.3 {
				t.Errorf("contrast %v, pose %v: got %v, %v", s.gain, pose, got, err)
			}
		}
		s.gain = 0.125
		wantLocated(t, "too faint", cutter, s, "its contrast is 1")
		s.gain = 0.058
		wantLocated(t, "barely visible", cutter, s, "its contrast is 5 %")
	}
}

func TestATexturedBeltIsNoFaintPart(t *testing.T) {
	ref := reference(t, keyed(plate))
	ref.MinScore = 0.4
	cutter := cutterFor(t, ref)
	for grain := 1; grain < 12; grain++ {
		s := scene{w: 400, h: 300, belt: func(x, y float64) float64 {
			return 40 + float64(rand.NewPCG(uint64(int(x)/grain), uint64(int(y)/grain)).Uint64()%24)
		}}
		wantLocated(t, fmt.Sprint("grain ", grain), cutter, s, "nothing matches")
	}
}

func TestACropIsUprightAndShowsOnlyWhatIsOnThePart(t *testing.T) {
	ref := reference(t, keyed(plate))
	template := decoded(t, inspection.Image{
		Format: inspection.FormatPNG,
		Data:   inspection.NewBuffer(nil, ref.Templates["top"].Data),
	}, imaging.Gray)
	pose := inspection.Pose{X: 118.3, Y: 101.6, Angle: 127}
	spot := func(at inspection.Point, on drawing) drawing {
		return func(x, y float64) float64 {
			if math.Hypot(x-at.X, y-at.Y) < 4 {
				return 255
			}
			return on(x, y)
		}
	}
	// differing returns the bounding box of the pixels that differ from the template. The coordinates are relative to
	// the part's centre.
	differing := func(s scene) (all image.Rectangle) {
		crops, _, err := cutterFor(t, ref).Crops(s.image(t), "a view that no template is named after")
		if err != nil {
			t.Fatal(err)
		}
		for i, v := range decoded(t, crops[0], imaging.Gray).Bytes() {
			if math.Abs(float64(v)-float64(template.Bytes()[i])) > 60 {
				all = all.Union(image.Rect(0, 0, 1, 1).Add(image.Pt(i%144-int(middle.X), i/144-int(middle.Y))))
			}
		}
		return all
	}
	onBelt := sceneOf(keyed(plate), pose)
	onBelt.belt = spot(pose.ToFrame(inspection.Point{X: 20, Y: 50}), func(_, _ float64) float64 { return 0 })
	if got := differing(onBelt); !got.Empty() {
		t.Errorf("with a spot on the belt, the crop differs from the template in %v", got)
	}
	// The first spot lies on the part. The second sticks out from its edge, like a burr.
	for _, at := range []image.Point{{X: -24, Y: 10}, {X: 10, Y: 38}} {
		got := differing(sceneOf(spot(inspection.Point{X: float64(at.X), Y: float64(at.Y)}, keyed(plate)), pose))
		if got.Dx() < 5 || !got.In(image.Rectangle{Min: at, Max: at}.Inset(-5)) {
			t.Errorf("with a spot at %v, the crop differs in %v", at, got)
		}
	}
}

func TestQuarterTurnsOnlyMovePixels(t *testing.T) {
	im := image.NewNRGBA(image.Rect(0, 0, 6, 6))
	for i := range im.Pix {
		im.Pix[i] = uint8(i * 37)
	}
	once := Turn(im, 1, 4)
	if once.NRGBAAt(5, 0) != im.NRGBAAt(0, 0) || !bytes.Equal(Turn(once, 3, 4).Pix, im.Pix) {
		t.Error("a quarter turn is not clockwise, or three more do not undo it")
	}
}
