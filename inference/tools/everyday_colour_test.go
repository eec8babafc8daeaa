//go:build acceptance

package tools_test

import (
	"fmt"
	"image/color"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func framesIn(t *testing.T, pattern string) (all []tooltest.Frame) {
	files, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), pattern))
	for _, p := range colourPhotos(t, pattern, max(len(files), 1)) {
		all = append(all, p.Frame)
	}
	return all
}

// inLight returns copies of the frames whose grey levels are multiplied by the gain.
func inLight(gain float64, frames ...tooltest.Frame) (all []tooltest.Frame) {
	for _, f := range frames {
		f.Pixels.Bytes = slices.Clone(f.Pixels.Bytes)
		for i, v := range f.Pixels.Bytes {
			f.Pixels.Bytes[i] = uint8(min(gain*float64(v)+0.5, math.MaxUint8))
		}
		all = append(all, f)
	}
	return all
}

// rate counts how often something has happened.
type rate struct{ times, of int }

func (r *rate) add(happened bool) {
	if r.of++; happened {
		r.times++
	}
}

func (r rate) String() string   { return fmt.Sprintf("%d of %d", r.times, r.of) }
func (r rate) percent() float64 { return 100 * float64(r.times) / float64(r.of) }

// TestEverydayColours clicks a colour on each of five templates, and fits the check to ten good and two bad images.
func TestEverydayColours(t *testing.T) {
	cola := framesIn(t, "photos/cola/Normal/*")
	noCap := framesIn(t, "photos/cola/Bottle*Missing/*")
	banana := framesIn(t, "classes/juice/banana/*")
	cherry := framesIn(t, "classes/juice/cherry/*")
	orange := framesIn(t, "classes/juice/orange/*")
	const capBox, juiceBox = "box: [135, 5, 220, 45]", "box: [85, 340, 170, 385]"
	for _, job := range []struct {
		name, box, click string
		good, bad        []tooltest.Frame
	}{
		{"red cap", capBox, "177,25", cola, noCap},
		{"red cap in an eighth of the light", capBox, "177,25", inLight(0.125, cola...), inLight(0.125, noCap...)},
		{"cola", "box: [140, 140, 215, 175]", "", cola, framesIn(t, "photos/cola/BottleUnderfilled/*")},
		{"banana juice", juiceBox, "128,362", banana, slices.Concat(orange, cherry)},
		{"cherry juice", juiceBox, "128,362", cherry, slices.Concat(banana, orange)},
		{"cherry juice in a third of the light", juiceBox, "128,362", inLight(0.33, cherry...), inLight(0.33, banana...)},
		{"orange juice", juiceBox, "128,362", orange, slices.Concat(banana, cherry)},
	} {
		unseen := job.good[10:]
		inOtherLight := slices.Concat(inLight(0.8, unseen...), inLight(1.2, unseen...))
		var stopped, stoppedInOtherLight, passed [2]rate
		for _, template := range job.good[:5] {
			template.Interview = &inspection.Interview{Answers: map[string]string{"colour": job.click}}
			first, err := template.Propose(t, job.box, firstArea)
			if err != nil {
				t.Fatalf("%s: %v", job.name, err)
			}
			for step, tool := range []string{first, tooltest.Fit(t, job.box, first, job.good[:10], job.bad[:2])} {
				passes := func(f tooltest.Frame) bool { return f.Judge(t, job.box, tool).Verdict == inspection.Pass }
				for _, f := range unseen {
					stopped[step].add(!passes(f))
				}
				for _, f := range inOtherLight {
					stoppedInOtherLight[step].add(!passes(f))
				}
				for _, f := range job.bad[2:] {
					passed[step].add(passes(f))
				}
			}
		}
		for step, title := range []string{"the first proposal", "fitted"} {
			t.Logf("%s, %s: %v good ones are stopped, %v in 20 %% more or less light, and %v bad ones pass",
				job.name, title, stopped[step], stoppedInOtherLight[step], passed[step])
		}
		if stopped[1].percent() > 6 || passed[1].percent() > 2 {
			t.Errorf("MISSED: %s (bars 6 and 2 %%, as for the bottles)", job.name)
		}
	}
}

// factsInLight measures a frame whose grey levels are multiplied by the gain. It takes every 31st pixel.
func factsInLight(f tooltest.Frame, gain float64) *inspection.ImageFacts {
	var greys []float64
	lit := func(v uint8) uint8 { return uint8(min(gain*float64(v)+0.5, math.MaxUint8)) }
	for i := 0; i < f.Pixels.Width*f.Pixels.Height; i += 31 {
		r, g, b := f.Pixels.RGB(i%f.Pixels.Width, i/f.Pixels.Width)
		grey, _, _ := color.RGBToYCbCr(lit(r), lit(g), lit(b))
		greys = append(greys, float64(grey))
	}
	facts := &inspection.ImageFacts{Width: f.Pixels.Width, Height: f.Pixels.Height}
	facts.Mean, facts.Contrast = stat.MeanStdDev(greys, nil)
	return facts
}

// imageLimitsFrom returns the limits of brightness that a gauge gets from the good frames.
func imageLimitsFrom(good []*inspection.ImageFacts) inspection.ImageLimits {
	var facts []inspection.ImageFacts
	for _, f := range good {
		facts = append(facts, *f)
	}
	return inspection.LimitsFor(facts, inspection.ImageNeeds{})
}

// TestEverydayImageLimits takes image limits from each of the first ten good images, and from all ten. It tries them on
// the other images. The products with steady light must meet the bars.
func TestEverydayImageLimits(t *testing.T) {
	for _, product := range []struct {
		good, bad string
		isSteady  bool
	}{
		{"photos/cola/Normal/*", "photos/cola/[BLM]*/*", true},
		{"classes/juice/orange/*", "classes/juice/banana/*", true},
		{"teach/casting/test/good/*", "teach/casting/test/defect/*", true},
		{"teach/commutator/test/good/*", "teach/commutator/test/defect/*", false},
		{"teach/cookies/test/good/*", "teach/cookies/test/defect/*", true},
		{"teach/solar_mono/test/good/*", "teach/solar_mono/test/defect/*", false},
	} {
		measured := map[float64][]*inspection.ImageFacts{}
		for _, f := range framesIn(t, product.good) {
			for _, gain := range []float64{0.5, 0.8, 1, 1.2} {
				measured[gain] = append(measured[gain], factsInLight(f, gain))
			}
		}
		var bad []*inspection.ImageFacts
		for _, f := range framesIn(t, product.bad) {
			bad = append(bad, factsInLight(f, 1))
		}
		taught := measured[1][:10]
		for n, draws := range map[int][][]*inspection.ImageFacts{1: slices.Collect(slices.Chunk(taught, 1)), 10: {taught}} {
			refused := func(images ...[]*inspection.ImageFacts) (r rate) {
				for _, draw := range draws {
					limits := imageLimitsFrom(draw)
					for _, f := range slices.Concat(images...) {
						r.add(limits.Violation(*f) != "")
					}
				}
				return r
			}
			half := refused(measured[0.5][10:])
			other := refused(measured[0.8][10:], measured[1.2][10:])
			t.Logf("%s, from %d: refused are %v good images, %v in 20 %% more or less light, %v in half the light, "+
				"and %v bad parts", product.good, n, refused(measured[1][10:]), other, half, refused(bad))
			if product.isSteady && (other.times > 0 || half.times < half.of) {
				t.Error("MISSED")
			}
		}
	}
}
