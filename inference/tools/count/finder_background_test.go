package count

import (
	"fmt"
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// onBelt renders parts on a plain belt. `light` gives the share of the full light at each point.
func onBelt(belt rgb, light shape, parts ...part) tooltest.Frame {
	const width, height = 400, 300
	p := inspection.Pixels{Size: inspection.Size{Width: width, Height: height}, Channels: 3}
	for i := range width * height {
		x, y := float64(i%width)+0.5, float64(i/width)+0.5
		colour := belt
		for _, part := range parts {
			if part.shape(x, y) < 0 {
				colour = part.colour
			}
		}
		for _, v := range colour {
			p.Bytes = append(p.Bytes, uint8(min(v*light(x, y)+float64(i*i%5)-1.5, math.MaxUint8)))
		}
	}
	return tooltest.Frame{Pixels: p}
}

// lit returns a light that has the given share at the centre, and loses the share `vignetting` towards the corners.
func lit(share, vignetting float64) shape {
	return func(x, y float64) float64 { return share * (1 - vignetting*math.Pow(math.Hypot(x-200, y-150)/250, 2)) }
}

func TestFinderDistrustsItsBackground(t *testing.T) {
	for name, belt := range map[string]rgb{"green": green, "dark": {30, 30, 30}, "grey": {120, 120, 120}} {
		t.Run(name, func(t *testing.T) {
			good := []part{{ring(60, 70), cream}, {ring(60, 220), cream}}
			tool := proposeFinder(t, onBelt(belt, lit(1, 0), good...), wholeGreen)
			want := func(what string, f tooltest.Frame, verdict inspection.Verdict) {
				t.Helper()
				got := f.Judge(t, wholeGreen, tool)
				if got.Verdict != verdict || verdict != inspection.Pass && got.Cause.Code != backgroundChanged.Code {
					t.Errorf("%s: got %v (%s), want %v", what, got.Verdict, got.Detail, verdict)
				}
			}
			for _, share := range []float64{0.8, 1, 1.2} {
				want(fmt.Sprint("light ", share), onBelt(belt, lit(share, 0), good...), inspection.Pass)
				want(fmt.Sprint("vignetting at ", share), onBelt(belt, lit(share, 0.3), good...), inspection.Pass)
			}
			want("half the light", onBelt(belt, lit(0.5, 0), good...), inspection.Undetermined)
			want("an empty belt in a dim light", onBelt(belt, lit(0.6, 0)), inspection.Undetermined)
			want("a crumb in a dim light", onBelt(belt, lit(0.6, 0), append(good, part{disc(200, 150, 9), cream})...),
				inspection.Undetermined)
			want("twice the light", onBelt(belt, lit(2, 0), good...), inspection.Undetermined)
			for _, colour := range []rgb{{190, 150, 110}, {235, 235, 235}, {75, 75, 75}} {
				for _, edge := range []float64{130, 188, 212} {
					sheet := part{func(x, _ float64) float64 { return edge - x }, colour}
					f := onBelt(belt, lit(1, 0), append(good, sheet)...)
					want(fmt.Sprint("a sheet of ", colour, " from ", edge), f, inspection.Undetermined)
				}
			}
			// These discs cover 58 % of the belt. With the second offset they also cover most of its border.
			for _, offset := range []float64{0, 50} {
				discs := func(x, y float64) float64 {
					return disc(50, 50, 43)(math.Mod(x+offset, 100), math.Mod(y+offset, 100))
				}
				full := onBelt(belt, lit(0.9, 0), part{discs, cream})
				want(fmt.Sprint("a full belt, shifted by ", offset), full, inspection.Pass)
				full.Judge(t, wholeGreen, tool).WantNear(t, "largest_area", math.Pi*43*43, 200)
			}
		})
	}
}

func TestASheetIsNoticedWithoutAStatedBackground(t *testing.T) {
	sheet := part{func(x, _ float64) float64 { return 200 - x }, rgb{190, 150, 110}}
	onBelt(green, lit(1, 0), part{ring(60, 70), cream}, sheet).Judge(t, wholeGreen, firstFind).
		Want(t, inspection.Undetermined, "the background does not look")
}

func TestAProposedFinderTakesAnyShade(t *testing.T) {
	black, orange := rgb{20, 20, 25}, rgb{240, 140, 30}
	caps := []part{{disc(80, 80, 30), black}, {disc(200, 100, 30), black}}
	tool := proposeFinder(t, onGreen(1, caps...), wholeGreen)
	got := onGreen(1, append(caps, part{disc(300, 200, 30), orange})...).Judge(t, wholeGreen, tool)
	got.Want(t, inspection.Pass, "")
	got.WantNear(t, "count", 3, 0)
}

func TestAFinderForOneShadeReportsTheOthers(t *testing.T) {
	const tool = "count: {find_only: true, object: bright, min_area_px: 1200, grey: [150, 255], min_contrast: 70}"
	black := rgb{35, 25, 20}
	for defect, parts := range map[string][]part{
		otherGrey: {{ring(280, 200), rgb{170, 110, 70}}},
		foreign:   {{ring(280, 200), black}, {ring(278, 80), black}, {disc(280, 200, 12), black}, {ring(400, 200), black}},
	} {
		for _, p := range parts {
			onGreen(1, goodRings(p)...).Judge(t, wholeGreen, tool).Want(t, inspection.Fail, defect)
		}
	}
}

func TestAnObjectsGreyLevelFollowsTheLight(t *testing.T) {
	const tool = "count: {find_only: true, background: [100, 100, 100]}"
	for _, share := range []float64{0.8, 1.2} {
		f := onBelt(rgb{100, 100, 100}, lit(share, 0.3), part{disc(60, 60, 20), rgb{200, 200, 200}})
		r := tooltest.Recipe(t, tool)
		region := inspection.Region{Polygon: inspection.Box{X2: 400, Y2: 300}.Polygon()}
		output, _ := r.Tools["t"].Checker.Run(f.Crop(region))
		if got := handedOn(output); len(got) != 1 || math.Abs(got[0].GreyLevel-200) > 4 {
			t.Errorf("in the light %g: got %+v, want one object with the grey level 200", share, got)
		}
	}
}

func TestAProposedFinderPassesItsTemplateOrIsRefused(t *testing.T) {
	crumbs := []part{{disc(300, 200, 8), cream}, {disc(330, 250, 7), rgb{70, 90, 60}}, {disc(100, 250, 11), cream}}
	for i := range crumbs {
		template := onGreen(1, goodRings(crumbs[:i+1]...)...)
		template.Judge(t, wholeGreen, proposeFinder(t, template, wholeGreen)).Want(t, inspection.Pass, "")
	}
	if tool, err := onBelt(green, lit(1, 0.8), goodRings()...).Propose(t, wholeGreen, firstFind); err == nil {
		t.Errorf("got %s, which would refuse its own dark corners", tool)
	}
}
