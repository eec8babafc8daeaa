//go:build gocv_specific_modules

package locate

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

func TestEachGuardRefusesWithItsOwnCode(t *testing.T) {
	type spec = inspection.ReferenceSpec
	here := inspection.Pose{X: 120, Y: 100}
	part := keyed(plate)
	rigid := reference(t, part)
	with := func(change func(*spec)) spec {
		ref := rigid
		change(&ref)
		return ref
	}
	blob := proposeSilhouette(t, sampleOf(t, varying(pear, nil, 1)...), false)
	pin, longer := staged(t, headedPin, 150, 40, 0)
	faint := sceneOf(part, here)
	faint.gain = 0.1
	atBorder := inspection.Pose{X: 62, Y: 100, Angle: 30}
	for want, c := range map[inspection.ProblemCode]struct {
		ref   spec
		scene scene
	}{
		"":                            {rigid, sceneOf(part, here)},
		inspection.GuardAbsent:        {rigid, sceneOf(part)},
		inspection.GuardFaint:         {rigid, faint},
		inspection.GuardFlipped:       {rigid, sceneOf(flipped(part), here)},
		inspection.GuardTurned:        {with(func(r *spec) { r.MaxAngleDeg = 20 }), sceneOf(part, atBorder)},
		inspection.GuardShifted:       {with(func(r *spec) { r.MaxShiftPx = 20 }), besideAPlate(nil)},
		inspection.GuardOutsideWindow: {with(func(r *spec) { r.Window = frameAreas(0, 0, 9, 9) }), sceneOf(part, here)},
		inspection.GuardCutOff:        {rigid, sceneOf(part, atBorder)},
		inspection.GuardAreaOutside:   {with(func(r *spec) { r.Mask = nil }), sceneOf(part, inspection.Pose{X: 66, Y: 99})},
		inspection.GuardTwoParts:      {rigid, besideAPlate(func(x, y float64) float64 { return part(x-260, y-90) })},
		inspection.GuardAmbiguous:     {with(func(r *spec) { r.MinScore = 0.4 }), sceneOf(plate, here)},
		inspection.GuardScale:         {rigid, sceneOf(resized(part, 1.03, 1.03), here)},
		inspection.GuardFurtherObject: {rigid, besideAPlate(block(200, 50, 260, 100, 180))},
		inspection.GuardTooLong:       {pin, longer(16)},
		inspection.GuardTooShort:      {pin, longer(-20)},
		inspection.GuardArea:          {blob, sceneOf(resized(pear, 1, 0.7), here)},
		inspection.GuardLength:        {blob, sceneOf(resized(pear, 0.88, 1.1), here)},
		inspection.GuardEndsAlike:     {blob, sceneOf(capsule(180, 180), here)},
		inspection.GuardProtrusion:    {rigid, sceneOf(both(part, block(20, 36, 26, 60, 180)), here)},
	} {
		frame := c.scene.image(t)
		_, err := locatorOf(t, c.ref).Locate(decoded(t, frame, imaging.Gray))
		if err == nil {
			_, _, err = cutterFor(t, c.ref).Crops(frame, "")
		}
		keepsPose := strings.HasPrefix(string(want), "SHAPE_")
		if got := inspection.GuardOf(err); got != want || errors.Is(err, ErrLength) != keepsPose {
			t.Errorf("got %q (%v), want %q", got, err, want)
		}
	}
}

func TestAProposalRefusesAFragmentInUnevenLightAndBesideARail(t *testing.T) {
	const grey = 140
	chip := func(x, y float64) float64 { return min(2*disc(2*(x-265), 2*(y-150)), grey) }
	for _, name := range []string{"vignetting of 40 percent", "a slanted rail"} {
		draw := func(shift float64, fragment drawing) inspection.Image {
			return encodedPixels(
				t,
				tooltest.Scenes(0)[name].Apply(tooltest.Render(320, 240, func(x, y float64) float64 {
					return cmp.Or(fragment(x, y), grey*inBox(x-shift, y-shift/2, 100, 100, 180, 150), 200)
				})),
			)
		}
		sample := sampleOf(t)
		for shift := range 3 {
			if err := sample.Add(draw(float64(5*shift), nothing)); err != nil {
				t.Fatal(err)
			}
		}
		rigid, err := sample.Propose(t.Context(), true)
		if err != nil || rigid.Reference.Mask == nil {
			t.Fatalf("%s: got %v and the mask %v", name, err, rigid.Reference.Mask)
		}
		for _, ref := range []inspection.ReferenceSpec{rigid.Reference, proposeSilhouette(t, sample, true)} {
			for want, fragment := range map[string]drawing{"": nothing, further: chip} {
				_, err := locatorOf(t, ref).Locate(decoded(t, draw(7, fragment), imaging.Gray))
				wantRefusal(t, fmt.Sprint(name, ", ", ref.Align), err, want)
			}
		}
	}
}

// A screw lies in its own wide, soft shadow. The lit belt then stands out from the screw's surroundings, and the only
// sharp outlines in it are those of the specks.
func TestSpecksFarFromAPhotographedScrewStopNoPart(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join(testenv.DataDir(t), "teach/screw/test/good/*.jpg"))
	if len(files) < 40 {
		t.Skip("the photographs of screws are not here: set INSPECTION_DATA")
	}
	var l *Locator
	random := rand.New(rand.NewPCG(1, 2))
	for _, file := range files[:40] {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if l == nil {
			l = locatorOf(t, inspection.ReferenceSpec{
				Templates: map[string]inspection.Template{"top": {Format: inspection.FormatJPEG, Data: data}},
				Align:     inspection.AlignSilhouette,
				Search:    inspection.Search{MaxAngleDeg: 180, SilhouetteThreshold: 0.5},
			})
		}
		frame := decoded(
			t,
			inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)},
			imaging.Gray,
		)
		part, err := l.findSilhouette(new(scratch), rasterOf(frame))
		if err != nil {
			t.Fatal(err)
		}
		const side = 13
		for specks := 0; specks < 10; {
			x, y := random.IntN(frame.Width()-side), random.IntN(frame.Height()-side)
			at := inspection.Point{X: float64(x), Y: float64(y)}
			if distance(at, slices.MinFunc(part.outline, byDistanceFrom(at))) > 150 {
				specks++
				for i := range side * side {
					frame.Bytes()[(y+i/side)*frame.Width()+x+i%side] = 65
				}
			}
		}
		if _, err := l.Locate(frame); errors.Is(err, inspection.ErrNotLocated) {
			t.Errorf("%s: %v", filepath.Base(file), err)
		}
	}
}
