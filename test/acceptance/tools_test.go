//go:build acceptance

package acceptance_test

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// TestToolBars checks that the measuring, counting and text tools reach the required accuracy, mostly on real
// photographs. Run it with `make eval SUITE=tools`.
func TestToolBars(t *testing.T) {
	data := filepath.Join(os.Getenv("INSPECTION_DATA"), "gauging")
	for name, isStrict := range map[string]bool{"required keys": false, "proposed keys": true} {
		t.Run(name, func(t *testing.T) { gaugeBars(t, data, isStrict) })
	}
	t.Run("count", func(t *testing.T) { realCounts(t, filepath.Join(data, "count")) })
	t.Run("dots", func(t *testing.T) { dotGrids(t, filepath.Join(data, "dots")) })
	t.Run("text", func(t *testing.T) { printedLines(t, filepath.Join(data, "..", "text")) })
}

// gaugeBars checks the accuracy of gauges. If isStrict is true, the gauges also have the optional keys that the editor
// proposes from the first part.
func gaugeBars(t *testing.T, data string, isStrict bool) {
	t.Run("washers", func(t *testing.T) {
		const scale = "px_per_mm: 57.47"
		outer := knownParts(t, filepath.Join(data, "washers"), "outer_mm")
		sd, worst := diameterErrors(t, scale, "dark", isStrict, outer, outer)
		atMost(t, "outer diameter: sd, um", sd, 6)
		atMost(t, "outer diameter: worst, um", worst, 20)
		bore := knownParts(t, filepath.Join(data, "washers"), "inner_mm")
		sd, worst = diameterErrors(t, scale, "bright", isStrict, bore, bore)
		atMost(t, "bore: sd, um", sd, 9)
		atMost(t, "bore: worst, um", worst, 25)
	})
	t.Run("rings", func(t *testing.T) {
		rings := knownParts(t, filepath.Join(data, "rings"), "outer_mm")
		// Skip ring 9, because the data set's source gives two different sizes for it.
		rings = slices.DeleteFunc(rings, func(p knownPart) bool { return p.file[0] == '9' })
		_, worst := diameterErrors(t, "", "dark", isStrict, []knownPart{rings[0], rings[len(rings)-1]}, rings)
		atMost(t, "rings 1 to 8: worst, um", worst, 20)
	})
	t.Run("located", func(t *testing.T) { locatedGauges(t, isStrict) })
}

// strictKeys returns the keys that the editor proposes for a circle of the part, each followed by a comma.
func (p knownPart) strictKeys(t *testing.T, object string) string {
	size := inspection.Size{Width: p.pixels.Rect.Dx(), Height: p.pixels.Rect.Dy()}
	frame := tooltest.Frame{Pixels: inspection.Pixels{Size: size, Channels: 1, Bytes: p.pixels.Pix}}
	tool, err := frame.Propose(t, fmt.Sprintf("box: [0, 0, %d, %d]", size.Width, size.Height),
		"gauge: {measure: diameter, unit: px, max: 1, max_deviation: 1, grey_outside: [0, 255], "+
			"caliper: {min_contrast: 20}, object: "+object+"}")
	testutil.NoError(t, err)
	keys := regexp.MustCompile(`"(two_point_px|edges|grey_\w+|caliper)":(\d+|\[.*?\]|\{.*?\}),`).FindAllString(tool, -1)
	if t.Log("proposed:", keys); len(keys) != 5 {
		t.Fatalf("got %s, want five keys", tool)
	}
	return strings.Join(keys, " ")
}

// logTwoPointSizes logs how far the two-point sizes lie from the fitted diameters.
func logTwoPointSizes(t *testing.T, all []inspection.Judgement) {
	var sizes, spreads []float64
	for _, j := range all {
		smallest := valueOf(t, j, "smallest_two_point")
		largest := valueOf(t, j, "largest_two_point")
		fitted := valueOf(t, j, "diameter")
		sizes = append(sizes, smallest, largest)
		spreads = append(spreads, 1000*max(largest-fitted, fitted-smallest))
	}
	t.Logf("two-point sizes: %g to %g mm; each part's furthest from its diameter, um: %.0f",
		slices.Min(sizes), slices.Max(sizes), spreads)
}

func atMost(t *testing.T, what string, got, bar float64) {
	t.Helper()
	t.Logf("%s: %.3g (bar %g)", what, got, bar)
	if !(got <= bar) {
		t.Errorf("%s: MISSED", what)
	}
}

type knownPart struct {
	file   string
	mm     float64
	pixels *image.Gray
}

// knownParts reads the images listed in dir/truth.csv, with their true dimensions from the named column. It pads all
// images with white to the same size.
func knownParts(t *testing.T, dir, column string) (parts []knownPart) {
	text, err := os.ReadFile(filepath.Join(dir, "truth.csv"))
	testutil.NoError(t, err)
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	testutil.NoError(t, err)
	for _, row := range rows[1:] {
		p := knownPart{file: row[0], pixels: image.NewGray(image.Rect(0, 0, 2048, 1536))}
		p.mm, err = strconv.ParseFloat(row[slices.Index(rows[0], column)], 64)
		testutil.NoError(t, err)
		im, err := png.Decode(bytes.NewReader(imageCase(t, filepath.Join(dir, p.file)).image.Data.Bytes()))
		testutil.NoError(t, err)
		all := p.pixels.Rect
		p.pixels.Pix = bytes.Repeat([]byte{math.MaxUint8}, len(p.pixels.Pix))
		draw.Draw(p.pixels, all, im, im.Bounds().Max.Sub(all.Max).Div(2), draw.Src)
		parts = append(parts, p)
	}
	return parts
}

// inLight returns the part's image with its brightness multiplied by gain. Values above 255 are clipped, as in a
// camera.
func (p knownPart) inLight(gain float64) inspection.Image {
	lit := image.NewGray(p.pixels.Rect)
	for i, grey := range p.pixels.Pix {
		lit.Pix[i] = uint8(min(int(gain*float64(grey)+0.5), math.MaxUint8))
	}
	return codetest.Raw(lit)
}

// withParticle lists the only measurements that need not pass, because a particle sticks out more than 0.1 mm from the
// edge. For example, "12.png dark" is the dark circle in 12.png.
var withParticle = []string{"12.png dark", "14.png dark", "15.png bright"}

// atTheLimit is a fourth measurement with a particle. That particle is 0.08 to 0.1 mm high, depending on the light, so
// either verdict is right.
const atTheLimit = "07.png bright"

// diameterErrors calibrates a diameter gauge on the parts in `masters`, and then measures `parts`. It returns the
// standard deviation and the maximum of the errors, in micrometres. It also checks each verdict at 0.8, 1 and 1.2 times
// the original brightness.
func diameterErrors(t *testing.T, scale, object string, isStrict bool, masters, parts []knownPart) (sd, worst float64) {
	keys := "caliper: {pick: strongest}, grey_outside: [0, 255],"
	if isStrict {
		keys = parts[0].strictKeys(t, object)
	}
	var list strings.Builder
	measure := func(parts []knownPart, gain float64) []inspection.Judgement {
		var images []inspection.Image
		for _, p := range parts {
			images = append(images, p.inLight(gain))
		}
		return judgeWhole(t, scale, fmt.Sprintf("gauge: {measure: diameter, object: %s, unit: mm, nominal: 15, "+
			"tolerance: 15, max_deviation: 0.1, %s masters: [%s]}", object, keys, &list), images...)
	}
	for i, j := range measure(masters, 1) {
		fmt.Fprintf(&list, "{size: %g, reading: %g},", masters[i].mm, valueOf(t, j, "reading"))
	}
	var sum, squares float64
	usual := measure(parts, 1)
	if isStrict {
		logTwoPointSizes(t, usual)
	}
	for i, j := range usual {
		um := 1000 * (valueOf(t, j, "diameter") - parts[i].mm)
		sum += um
		squares += um * um
		worst = max(worst, math.Abs(um))
		name := parts[i].file + " " + object
		if isGood := !slices.Contains(
			withParticle,
			name,
		); name != atTheLimit &&
			isGood != (j.Verdict == inspection.Pass) {
			t.Errorf("%s is %v (%s), want PASS: %v", parts[i].file, j.Verdict, j.Detail, isGood)
		}
	}
	for _, gain := range []float64{0.8, 1.2} {
		moved := map[string]float64{}
		for i, j := range measure(parts, gain) {
			if j.Verdict != usual[i].Verdict && parts[i].file+" "+object != atTheLimit {
				t.Errorf("%s at %g times the brightness: got %v (%s), want %v",
					parts[i].file, gain, j.Verdict, j.Detail, usual[i].Verdict)
			}
			for _, name := range []string{"diameter", "deviation"} {
				moved[name] = max(moved[name], 1000*math.Abs(valueOf(t, j, name)-valueOf(t, usual[i], name)))
			}
		}
		t.Logf("at %g times the brightness, the diameter moves by up to %.1f um, and the deviation by up to %.1f um",
			gain, moved["diameter"], moved["deviation"])
	}
	n := float64(len(parts))
	return math.Sqrt((squares - sum*sum/n) / (n - 1)), worst
}

// judgeWhole inspects each image with a recipe that applies one tool to the whole image. The argument `more` is
// additional YAML for the recipe.
func judgeWhole(t *testing.T, more, tool string, images ...inspection.Image) []inspection.Judgement {
	const text = "image: {size: [%d, %d]}\nregions: [{name: r, tool: t, box: [0, 0, %[1]d, %d]}]\ntools: {t: {%s}}\n%s"
	return judgeAll(testutil.NewNode(t), fmt.Sprintf(text, images[0].Width, images[0].Height, tool, more), images)
}

func judgeAll(n *testutil.Node, recipe string, images []inspection.Image) (all []inspection.Judgement) {
	n.WriteRecipe("part.yaml", "name: part\nbudget: 1m\n"+recipe)
	n.Start().WaitRecipeReady("part")
	cam := n.NewCamera("gauge")
	for _, im := range images {
		r := n.Result(n.Judge(cam, inspection.Frame{Recipe: "part", Image: im}).Answer.ID)
		all = append(all, r.Judgements[0])
	}
	return all
}

func valueOf(t *testing.T, j inspection.Judgement, name string) float64 {
	t.Helper()
	for _, g := range j.Regions {
		for _, v := range g.Values {
			if v.Name == name {
				return *v.Number
			}
		}
	}
	t.Fatalf("there is no %s: %v, %s", name, j.Verdict, j.Detail)
	return 0
}

// plate renders a plate of 1400 x 800 px in the middle of an image. It has five bores and five slots.
func plate(width, height int, angleDeg, burrPx float64) *image.Gray {
	sin, cos := math.Sincos(angleDeg * math.Pi / 180)
	p := tooltest.Render(width, height, func(x, y float64) float64 {
		x -= float64(width) / 2
		y -= float64(height) / 2
		x, y = cos*x+sin*y, cos*y-sin*x
		column := x - 260*min(max(math.Round(x/260), -2), 2)
		bore := 100 - math.Hypot(column, y+220)
		if math.Abs(x) < 2 && y < -220 {
			bore -= burrPx
		}
		slot := min(40.15-math.Abs(column), 170-math.Abs(y-150))
		return tooltest.Backlit(max(math.Abs(x)-700, math.Abs(y)-400, (x+y-1000)/math.Sqrt2, bore, slot))
	})
	return &image.Gray{Pix: p.Bytes, Stride: width, Rect: image.Rect(0, 0, width, height)}
}

// locatedGauges tests a recipe that locates a plate in a raw 5-megapixel frame, and then takes ten measurements on it.
func locatedGauges(t *testing.T, isStrict bool) {
	n := testutil.NewNode(t)
	var template bytes.Buffer
	testutil.NoError(t, png.Encode(&template, plate(1500, 900, 0, 0)))
	n.WriteRecipe("plate/part.png", template.String())
	recipe := `reference: {folder: plate, align: rigid}
image: {size: [2448, 2048]}
tools:
  bore: {gauge: {measure: diameter, object: bright, unit: px, nominal: 200, tolerance: 1, max_deviation: 2,
                 caliper: {pick: first}, grey_outside: [0, 60]}}
  slot: {gauge: {measure: width, object: bright, unit: px, nominal: 80, tolerance: 1, max_deviation: 2,
                 caliper: {pick: first}, grey_outside: [0, 60]}}
regions:
`
	if isStrict {
		const keys = ", two_point_px: 25, grey_inside: [150, 255]"
		recipe = strings.NewReplacer("diameter", "diameter, edges: 1"+keys, "width", "width, edges: 2"+keys).
			Replace(recipe)
	}
	for x := 230; x < 1400; x += 260 {
		recipe += fmt.Sprintf("  - {name: bore-%d, tool: bore, box: [%d, 110, %d, 350]}\n", x, x-120, x+120)
		recipe += fmt.Sprintf("  - {name: slot-%d, tool: slot, box: [%d, 450, %d, 750]}\n", x, x-60, x+60)
	}
	var images []inspection.Image
	for i := range 16 {
		images = append(images, codetest.Raw(plate(2448, 2048, 23*float64(i), 3*float64(i%2))))
	}
	var widths, costs []float64
	for i, j := range judgeAll(n, recipe, images) {
		if want := []inspection.Verdict{inspection.Pass, inspection.Fail}[i%2]; j.Verdict != want {
			t.Errorf("plate %d: got %v (%s), want %v: every second has a burr of 3 px", i, j.Verdict, j.Detail, want)
		}
		widths = append(widths, valueOf(t, j, "width"))
		costs = append(costs, j.Timings.ComputeInfer.Seconds()/j.Timings.ComputeInput.Seconds())
	}
	atMost(t, "range of a width over 16 angles, px", slices.Max(widths)-slices.Min(widths), 0.1)
	slices.Sort(costs)
	t.Logf("time of ten gauges over that of locating, median: %.2f (bar 1.5, on an idle machine)", costs[len(costs)/2])
}
