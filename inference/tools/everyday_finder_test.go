//go:build acceptance

package tools_test

import (
	"fmt"
	"slices"
	"testing"

	_ "golang.org/x/image/bmp"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const firstFinder = "count: {find_only: true}"

func wholeImage(p photo) string {
	return fmt.Sprintf("box: [0, 0, %d, %d]", p.Pixels.Width, p.Pixels.Height)
}

// findsCleanly reports whether a finder hands on the wanted number of objects, and reports no defect.
func findsCleanly(t *testing.T, p photo, tool string, want float64) bool {
	got := p.Judge(t, wholeImage(p), tool)
	isRight := got.Verdict == inspection.Pass && got.Number("count") == want
	if !isRight {
		t.Logf("%s: %v objects, want %v; %s", p.name, got.Number("count"), want, got.Detail)
	}
	return isRight
}

func TestEverydayFinderOnGoodParts(t *testing.T) {
	for _, c := range []struct {
		set    string
		images int
		least  int // least is the number of good images in which the part must be found cleanly.
	}{{"fryum", 80, 80}, {"screw", 80, 80}, {"capsule", 59, 59}} {
		t.Run(c.set, func(t *testing.T) {
			template := colourPhotos(t, "teach/"+c.set+"/train/good/000.jpg", 1)[0]
			tool := must(template.Propose(t, wholeImage(template), firstFinder))
			right := 0
			for _, p := range colourPhotos(t, "teach/"+c.set+"/test/good/*", c.images) {
				if findsCleanly(t, p, tool, 1) {
					right++
				}
			}
			t.Logf("%d of %d are found cleanly (bar %d) with %s", right, c.images, c.least, tool)
			if right < c.least {
				t.Error("MISSED")
			}
		})
	}
}

func TestEverydayFinderOnRods(t *testing.T) {
	rods := colourPhotos(t, "photos/rods/*.bmp", 15)
	// The counts of blobs are model-labelled. Rods that touch are one blob.
	blobs := []float64{3, 3, 3, 2, 2, 2, 3, 3, 3, 4, 2, 1, 2, 3, 2}
	// Two images have clusters of iron powder that are fragments unless the template shows them too. One image has a
	// screw that is a fragment unless the template shows it. Template 0 shows neither, 9 the screw, and 13 the powder.
	for template, least := range map[int]int{0: 12, 9: 13, 13: 14} {
		tool := must(rods[template].Propose(t, wholeImage(rods[template]), firstFinder))
		right := 0
		for i, p := range rods {
			if findsCleanly(t, p, tool, blobs[i]) {
				right++
			}
		}
		t.Logf("%s: %d of 15 are right (bar %d) with %s", rods[template].name, right, least, tool)
		if right < least {
			t.Error("MISSED")
		}
	}
}

// recolourWheel returns a copy of a photograph in which each channel of the wheel is multiplied by a factor.
func recolourWheel(p photo, factors [3]float64) tooltest.Frame {
	const redOfWheel = 130
	f := p.Frame
	f.Pixels.Bytes = slices.Clone(f.Pixels.Bytes)
	for pixel := range slices.Chunk(f.Pixels.Bytes, 3) {
		if pixel[0] > redOfWheel {
			for k, factor := range factors {
				pixel[k] = uint8(factor * float64(pixel[k]))
			}
		}
	}
	return f
}

// darkestObject returns the lowest grey level among the objects that a finder hands on, or 255 if there are none.
func darkestObject(t *testing.T, f tooltest.Frame, tool string) float64 {
	checker := tooltest.Recipe(t, tool).Tools["t"].Checker
	whole := inspection.Box{X2: float64(f.Pixels.Width), Y2: float64(f.Pixels.Height)}
	level := 255.0
	for _, o := range checker.(inspection.Finder).Objects(must(checker.Run(f.Crop(inspection.Region{Polygon: whole.Polygon()})))) {
		level = min(level, o.GreyLevel)
	}
	return level
}

// The wheels are real, and their burns are painted. They are darker than the belt, as bright as the belt, or brighter.
// The finder must report each of them, or hand it on with a grey level below the range that teaching would write.
func TestEverydayFinderOnBurntWheels(t *testing.T) {
	template := colourPhotos(t, "teach/fryum/train/good/000.jpg", 1)[0]
	tool := must(template.Propose(t, wholeImage(template), firstFinder))
	lowest := 0.78 * darkestObject(t, template.Frame, tool)
	burns := [][3]float64{{0.1, 0.1, 0.1}, {0.3, 0.3, 0.3}, {0.45, 0.3, 0.2}, {0.5, 0.5, 0.5}, {0.7, 0.5, 0.4}}
	for _, factors := range burns {
		passed := 0
		for _, p := range colourPhotos(t, "teach/fryum/test/good/00*", 10) {
			burnt := recolourWheel(p, factors)
			if burnt.Judge(t, wholeImage(p), tool).Verdict == inspection.Pass &&
				darkestObject(t, burnt, tool) >= lowest {
				t.Logf("%s passes with %v", p.name, burnt.Judge(t, wholeImage(p), tool).Regions[0].Values)
				passed++
			}
		}
		t.Logf("%v: %d of 10 pass", factors, passed)
		if passed > 0 {
			t.Error("MISSED")
		}
	}
}
