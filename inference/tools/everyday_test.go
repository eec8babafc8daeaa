//go:build acceptance

package tools_test

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// The tests in this file set up everyday jobs on real photographs as the editor does. Run them with
// `make eval SUITE=tools`.

// These are the settings from which the editor's cards start.
const (
	firstArea     = "colour_area: {min: 50, max: 100}"
	firstCalipers = "gauge: {unit: px, nominal: 0, tolerance: 0.1, object: dark, grey_outside: [0, 255], measure: "
	firstCircle   = firstCalipers + "diameter, caliper: {pick: first, ring: 0.6}}"
)

func firstEdge(measure string) string {
	return firstCalipers + measure + ", direction_deg: 90, caliper: {pick: first}}"
}

type photo struct {
	tooltest.Frame
	folder, name string
}

func colourPhotos(t *testing.T, pattern string, want int) (all []photo) {
	files, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), pattern))
	if len(files) != want {
		t.Fatalf("$INSPECTION_DATA/%s has %d files, want %d", pattern, len(files), want)
	}
	for _, path := range files {
		im := decodeFile(t, path)
		p := inspection.Pixels{Size: inspection.Size{Width: im.Bounds().Dx(), Height: im.Bounds().Dy()}, Channels: 3}
		for i := range p.Width * p.Height {
			r, g, b, _ := im.At(i%p.Width, i/p.Width).RGBA()
			p.Bytes = append(p.Bytes, uint8(r>>8), uint8(g>>8), uint8(b>>8))
		}
		all = append(all, photo{tooltest.Frame{Pixels: p}, filepath.Base(filepath.Dir(path)), filepath.Base(path)})
	}
	return all
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// proposeBottle returns the recipe that the editor proposes from one bottle. Each side of each box is moved by up to
// slipPx, as by a hand.
func proposeBottle(t *testing.T, template photo, random *rand.Rand, slipPx int) string {
	var regions, tools []string
	for _, c := range []struct {
		name, first string
		box         image.Rectangle
	}{
		{"level", firstEdge("position"), image.Rect(160, 90, 195, 172)},
		{"cap", firstArea, image.Rect(135, 5, 220, 45)},
		{"label", firstArea, image.Rect(125, 190, 230, 275)},
		{"angle", firstEdge("edge_angle"), image.Rect(135, 160, 220, 200)},
	} {
		slip := func(x int) int { return x + random.IntN(2*slipPx+1) - slipPx }
		box := fmt.Sprintf("box: [%d, %d, %d, %d]",
			slip(c.box.Min.X), slip(c.box.Min.Y), slip(c.box.Max.X), slip(c.box.Max.Y))
		tool, err := template.Propose(t, box, c.first)
		if err != nil {
			t.Fatalf("%s of %s: %v", c.name, template.name, err)
		}
		const faults = "faults: {too_low: {code: %[1]s-low}, too_high: {code: %[1]s-high}, not_found: {code: %[1]s-none}}"
		regions = append(regions, fmt.Sprintf("{name: %s, tool: %[1]s, %s}", c.name, box))
		tools = append(tools, fmt.Sprintf("%[1]s: {%[2]s, "+faults+"}", c.name, tool))
	}
	return fmt.Sprintf("{name: cola, budget: 1s, image: {size: [352, 288]}, regions: [%s], tools: {%s}}",
		strings.Join(regions, ", "), strings.Join(tools, ",\n"))
}

// bottleTally adds up the verdicts of several draws.
type bottleTally struct {
	good, stopped, bad, passed float64
	mistakes                   map[string]int
}

func (tally *bottleTally) add(t *testing.T, text string, bottles []photo) {
	named := map[string][]string{
		"BottleCapMissing":  {"cap-low"},
		"BottleUnderfilled": {"level-low", "level-none"},
		"BottleOverfilled":  {"level-high", "level-none"},
	}
	r := parsed(text)
	for _, p := range bottles {
		_, got := p.Inspect(t, r)
		has := func(code string) bool {
			return slices.ContainsFunc(got.Defects, func(d inspection.Defect) bool { return d.Code == code })
		}
		if want := named[p.folder]; want != nil && (got.Verdict != inspection.Fail || !slices.ContainsFunc(want, has)) {
			t.Errorf("%s: got %v (%s), want FAIL with one of %v", p.name, got.Verdict, got.Detail, want)
		}
		tally.count(p, got)
	}
}

func (tally *bottleTally) count(p photo, got inspection.Ruling) {
	if tally.mistakes == nil {
		tally.mistakes = map[string]int{}
	}
	if p.folder != "Normal" {
		if tally.bad++; got.Verdict == inspection.Pass {
			tally.passed++
			tally.mistakes[p.name]++
		}
	} else if tally.good++; got.Verdict != inspection.Pass {
		tally.stopped++
		for _, d := range got.Defects {
			tally.mistakes[cmp.Or(d.Code, d.Class)]++
		}
	}
}

func (tally *bottleTally) report(t *testing.T, title string) (stopped, passed float64) {
	stopped = 100 * tally.stopped / tally.good
	passed = 100 * tally.passed / tally.bad
	t.Logf("%s: %.1f %% of the good bottles are stopped, and %.1f %% of the bad ones pass: %v",
		title, stopped, passed, tally.mistakes)
	return stopped, passed
}

func TestEverydayBottles(t *testing.T) {
	const draws, taught = 20, 10
	good := colourPhotos(t, "photos/cola/Normal/*", 30)
	bad := colourPhotos(t, "photos/cola/[BL]*/*", 81)
	for _, slipPx := range []int{0, 5} {
		t.Run(fmt.Sprintf("boxes off by up to %d px", slipPx), func(t *testing.T) {
			var first, final bottleTally
			random := rand.New(rand.NewPCG(1, 1))
			for draw := range draws {
				random.Shuffle(len(good), func(i, k int) { good[i], good[k] = good[k], good[i] })
				text := proposeBottle(t, good[0], random, slipPx)
				if draw == 0 {
					t.Log(text)
				}
				first.add(t, text, slices.Concat(good[1:], bad))
				text, _ = tooltest.FitRecipe(t, text, framesOf(good[:taught]), nil)
				final.add(t, text, slices.Concat(good[taught:], bad))
			}
			first.report(t, "the first try, from one bottle")
			if stopped, passed := final.report(t, "limits from ten (bars 6 and 2)"); stopped > 6 || passed > 2 {
				t.Error("MISSED")
			}
		})
	}
}

// TestEverydayCastings measures the outer diameter of impellers that are lit from the front. Their size and place vary
// from image to image, so the ring is wide.
func TestEverydayCastings(t *testing.T) {
	const whole = "box: [0, 0, 300, 300]"
	parts := colourPhotos(t, "teach/casting/*/good/*", 80)
	report := func(title, tool string) (measured, elsewhere int) {
		for _, p := range parts {
			for _, circle := range p.Judge(t, whole, tool).Regions[0].Edges {
				if measured++; !liesOnRim(p.Pixels, circle) {
					elsewhere++
				}
			}
		}
		t.Logf("%s: %d of %d have a value, and %d of those lie on another edge", title, measured, len(parts), elsewhere)
		return measured, elsewhere
	}
	for _, template := range parts[:8] {
		report("the first try, from "+template.name, must(template.Propose(t, whole, firstCircle)))
	}
	// If the circle follows the shadow, the guide says to choose the step from the shadow onto the part.
	adjusted := strings.NewReplacer("dark", "bright", "pick: first", "pick: strongest, min_contrast: 20")
	tool := must(parts[0].Propose(t, whole, adjusted.Replace(firstCircle)))
	if measured, elsewhere := report("the first template, from dark to bright", tool); measured-elsewhere < 70 {
		t.Error("MISSED: want at least 70 circles on the rim")
	}
}

// liesOnRim checks a circle without the gauge. An impeller's rim is over 200 px wide, and is sharper than its shadow, so
// the sharpest step near the circle must lie within 2.5 px of the circle, in the median of all directions.
func liesOnRim(p inspection.Pixels, circle inspection.Edge) bool {
	im := vision.Raster{Pix: p.Bytes, W: p.Width, H: p.Height, Channels: p.Channels, RGB: true}
	var offsets []float64
	for turn := 0.0; turn < 2*math.Pi; turn += 0.05 {
		sin, cos := math.Sincos(turn)
		at := func(off float64) float64 {
			return im.At(circle.From.X+(circle.Radius+off)*cos, circle.From.Y+(circle.Radius+off)*sin)
		}
		var sharpest, offset float64
		for off := -20.0; off <= 20; off += 0.5 {
			if step := math.Abs(at(off+1) - at(off-1)); step > sharpest {
				sharpest = step
				offset = off
			}
		}
		offsets = append(offsets, offset)
	}
	return circle.Radius > 100 && math.Abs(vision.Median(offsets)) <= 2.5
}

// TestEverydayWashers measures the scatter of a proposed circle against a coordinate measuring machine.
func TestEverydayWashers(t *testing.T) {
	const pxPerMM = 57.47
	files, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), "gauging/washers/*.png"))
	var washers []tooltest.Frame
	for _, file := range files {
		washers = append(washers, photograph(t, file))
	}
	// The bars are 1.2 times the scatter of the edge finder that Assay 0.4 had beside its calipers.
	for column, bar := range map[string]float64{"outer_mm": 1.2 * 5.0, "inner_mm": 1.2 * 7.3} {
		truth := tooltest.Column(t, "washers/truth.csv", column)
		around := func(f tooltest.Frame) string {
			x := f.Pixels.Width / 2
			y := f.Pixels.Height / 2
			radius := min(int(0.55*truth[0]*pxPerMM), x, y)
			return fmt.Sprintf("box: [%d, %d, %d, %d]", x-radius, y-radius, x+radius, y+radius)
		}
		scatter := func(tool string) float64 {
			var offs []float64
			for i, f := range washers {
				offs = append(offs, 1000*(f.Judge(t, around(f), tool).Number("reading")/pxPerMM-truth[i]))
			}
			return stat.StdDev(offs, nil)
		}
		tool := must(washers[0].Propose(t, around(washers[0]), firstCircle))
		got := scatter(tool)
		t.Logf("%s: sd %.1f um (bar %.1f): %s", column, got, bar, tool)
		if !(got <= bar) {
			t.Error("MISSED")
		}
	}
}
